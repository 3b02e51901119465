// The operator's machine is lost with the cluster file and the secrets, while an application writes.
import { beforeAll, expect, it } from 'vitest';
import { until } from '../../../src/local/wait.ts';
import { type Client, clusterFile, type Installation, type SetupLab } from '../../support/setup-lab.ts';
import { LOCAL_APPLICATION, PASSPHRASE, PORTS } from './application.ts';
import { runSection } from './page.ts';

export function lostSecretsCases(installed: () => Installation, file: string): void {
  let lab: SetupLab;
  let client: Client;

  beforeAll(async () => {
    ({ lab, client } = installed());
    await lab.operator.run('rm -r shop.secrets');
  });

  it('plans with only the file', async () => {
    const { stdout, stderr } = await lab.plan(file);
    expect(stdout, stderr).toContain('Nothing to change.');
    expect(stdout).toContain('setup replace-ca');
  });

  it('takes the cluster over without a failed commit or a changed password', async () => {
    await lab.operator.run('rm cluster.yml');
    await runSection(lab.room, 'The cluster file and the secrets are lost', LOCAL_APPLICATION);
    expect(await lab.operator.run('cat cluster.yml shop.secrets/backup-passphrase')).toBe(file + PASSPHRASE);
    await lab.operator.run(
      'test ! -e shop.secrets/users; cp shop.secrets/ca.crt /etc/shop/new; mv /etc/shop/{new,ca.crt}',
    );
    for (const port of PORTS) expect(await client.onPort(port).sql('SELECT 1')).toBe('1');
    expect(await client.lost()).toEqual([]);
    expect(await lab.operator.run('cat failures writer.log')).toBe('');
    const key = await lab.operator.run('sed -n 3p shop.secrets/ca.key');
    expect((await lab.node(1).try('grep -rFf - /etc/kornak', key)).code).toBe(1);
  });

  it("sums up what a colleague's older file would do", async () => {
    await lab.node(1).run('kornakctl edit-config --force --pg max_files_per_process=900');
    await until(
      'a restart is pending',
      async () => (await lab.node(1).run('kornakctl list')).includes('max_files'),
      60_000,
    );
    const older = clusterFile([1, 2, 3], 'databases: {shop: {owner: shop}}');
    const plan = await lab.operator.run('mkdir other; cd other; cat > old.yml; kornakctl setup plan old.yml', older);
    const summary = plan.slice(plan.indexOf('Summary:'));
    expect(summary).toMatch(/cannot tell whether .* builds on the file applied .*on \d{4}-/);
    expect(summary).toContain('Removes: BACKUPS AND WAL ARCHIVING, alerts, the firewall');
    expect(summary).toMatch(/already pending on .*, for max_files_per_process/);
  });
}
