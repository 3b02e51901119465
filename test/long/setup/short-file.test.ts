// A cluster file that names neither a passphrase nor a firewall. The tests build on each other.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { addressOf, type Client, clusterFile, installCluster, type SetupLab } from '../../support/setup-lab.ts';
import { LOST_COMMIT } from '../../support/violations.ts';
import { archiveNow } from '../disasters/application.ts';

const FILE = clusterFile([1], 'backup: {repository: {path: /mnt/backups}}');

describe.skipIf(machinesMissing())('a short cluster file', { timeout: 600_000 }, () => {
  let lab: SetupLab;
  let client: Client;
  let output: string;

  beforeAll(async () => void ({ lab, client, output } = await installCluster(FILE, 1)), 600_000);
  afterAll(() => lab.remove());

  it('gets a firewall that admits only the clients', async () => {
    await client.sql('CREATE TABLE orders AS SELECT generate_series(1, 1000) AS n');
    expect(await lab.operator.try(`timeout 2 bash -c ': </dev/tcp/${addressOf(1)}/8008'`)).toMatchObject({ code: 124 });
    expect(output).toContain('firewall.admins');
  });

  it('gets encrypted backups, and has nothing left to change', async () => {
    expect(output).toContain('generated-backup-passphrase');
    await lab.node(1).run('kornakctl backup create');
    await archiveNow(lab, 1);
    expect(await lab.node(1).run('head -c 8 /mnt/backups/backup/shop/backup.info')).toBe('Salted__');
    expect((await lab.plan(FILE)).stdout).toBe('Nothing to change.\n');
  });

  it('does not create an empty cluster on that repository, but is rebuilt from it', async () => {
    await lab.node(1).wipe();
    expect((await lab.tryApply(FILE)).stderr).toContain('KN2724');
    await lab.apply(FILE, '--from-backup --take-over-archive --force');
    expect(await client.sql('SELECT count(*) FROM orders'), LOST_COMMIT).toBe('1000');
    expect((await lab.plan(FILE)).stdout).toBe('Nothing to change.\n');
  });
});
