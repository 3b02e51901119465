// All machines, the cluster file and the secrets are lost. The repository and its passphrase remain.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { until } from '../../../src/local/wait.ts';
import { type Client, clusterFile, SetupLab } from '../../support/setup-lab.ts';
import { archiveNow, asSuperuser, installShop, PORTS, SHOP } from './application.ts';
import { runSection } from './page.ts';

const NODES = [1, 2, 3];
const MORE = `  retention: {full: 7}
firewall: true
alerts: {channels: [{webhook: {url: {secret: hook}}}]}
`;
const BACKUP_INFO = 'md5sum /mnt/backups/backup/shop/backup.info';

describe.skipIf(machinesMissing())('everything is lost but the repository', { timeout: 600_000 }, () => {
  let lab: SetupLab;
  let client: Client;
  let archived: ReadonlySet<string>;
  let output: string;

  beforeAll(async () => {
    lab = await SetupLab.create(3);
    await lab.operator.run('mkdir shop.secrets; echo http://127.0.0.1:9/hook > shop.secrets/hook');
    client = await installShop(lab, clusterFile(NODES, SHOP + MORE));
    await lab.node(1).run('kornakctl backup create');
    const before = await lab.operator.run(BACKUP_INFO);
    await lab.node(1).run('kornakctl edit-config --force --pg work_mem=77MB --pg shop.api_key=hunter2');
    await until('the settings are saved', async () => (await lab.operator.run(BACKUP_INFO)) !== before, 30_000);
    archived = new Set((await lab.operator.run('cat acknowledged')).split('\n'));
    await archiveNow(lab, await lab.leader(1));
    await Promise.all(NODES.map((node) => lab.node(node).wipe()));
    await lab.operator.run('rm -r cluster.yml shop.secrets; ln -sf ~/shop.secrets/ca.crt /etc/shop');
  }, 600_000);
  afterAll(() => lab.remove());

  it('serves every archived row to the old password on every port, and never an empty database', async () => {
    output = await runSection(lab.room, 'Everything is lost but the repository');
    await client.acknowledges();
    expect((await client.lost()).filter((row) => archived.has(row))).toEqual([]);
    for (const port of PORTS) expect(await client.onPort(port).sql('SELECT count(*) > 0 FROM counted')).toBe('t');
    expect(await lab.operator.run('cat writer.log')).not.toContain('does not exist');
    for (const node of NODES)
      expect(await lab.node(node).run('ls /var/lib/postgresql/*; cat /var/log/kornak/*')).not.toMatch(
        /before-restore|initdb/,
      );
  });

  it('has the settings, also those that changed after the backup, and names those that were secret', async () => {
    expect(await asSuperuser(lab, 1, 'SHOW work_mem')).toBe('77MB');
    expect(await lab.node(2).run('systemctl is-active kornak-firewall; cat /etc/kornak/kornak.yml')).toContain(
      'full: 7',
    );
    expect(output).toContain('alerts (it needs the secret hook)');
    expect(output).toMatch(/contained secrets.*shop\.api_key/);
    expect(output).not.toContain('hunter2');
    expect(await lab.operator.run('kornakctl setup plan cluster.yml')).toContain('Nothing to change.');
  });
});
