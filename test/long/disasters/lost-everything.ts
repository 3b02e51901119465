// All machines, the cluster file and the secrets are lost. The repository and its passphrase remain.
import { beforeAll, expect, it } from 'vitest';
import { until } from '../../../src/local/wait.ts';
import { missingRows } from '../../../src/local/writer/missing-rows.ts';
import type { Client, Installation, SetupLab } from '../../support/setup-lab.ts';
import { archiveNow, asSuperuser, PORTS } from './application.ts';
import { runSection } from './page.ts';

const NODES = [1, 2, 3];
const BACKUP_INFO = 'md5sum /mnt/backups/backup/shop/backup.info';

export function lostEverythingCases(installed: () => Installation): void {
  let lab: SetupLab;
  let client: Client;
  let archived: readonly string[];
  let output: string;

  beforeAll(async () => {
    ({ lab, client } = installed());
    // The earlier cases have stopped the application, and emptied the first repository.
    await client.sql('DROP TABLE counted');
    await client.startWriting();
    await lab.node(1).run('kornakctl backup create --repo first --start-over');
    const before = await lab.operator.run(BACKUP_INFO);
    await lab.node(1).run('kornakctl edit-config --force --pg work_mem=77MB --pg shop.api_key=hunter2');
    await until('the settings are saved', async () => (await lab.operator.run(BACKUP_INFO)) !== before, 30_000);
    archived = (await lab.operator.run('cat acknowledged')).split('\n');
    await archiveNow(lab, await lab.leader(1));
    await Promise.all(NODES.map((node) => lab.node(node).wipe()));
    await lab.operator.run('rm -r cluster.yml shop.secrets; ln -sf ~/shop.secrets/ca.crt /etc/shop');
  });

  it('serves every archived row to the old password on every port, and never an empty database', async () => {
    output = await runSection(lab.room, 'Everything is lost but the repository');
    await client.acknowledges();
    expect(missingRows(archived, (await client.sql('SELECT n FROM counted')).split('\n'))).toEqual([]);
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
    expect(output).toContain('the other repository (it may have newer WAL)');
    expect(output).toMatch(/contained secrets.*shop\.api_key/);
    expect(output).not.toContain('hunter2');
    expect(await lab.operator.run('kornakctl setup plan cluster.yml')).toContain('Nothing to change.');
  });
}
