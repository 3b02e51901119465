// A standby cluster that starts from a backup and an archive, without a connection to its source.
import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { ownCluster } from '../../support/cluster-fixtures.ts';
import { PASSWORDS, until } from '../../support/kornak-cluster.ts';
import { patchConfig } from '../../support/sync-cluster.ts';

const archive = await mkdtemp(join(tmpdir(), 'kornak-archive-'));
afterAll(() => rm(archive, { recursive: true, force: true }));

test('a no_leader method creates it, and it later streams under the configured application_name', async () => {
  await chmod(archive, 0o777);
  const parameters = {
    archive_mode: 'on',
    archive_command: `cp %p ${archive}/%f.tmp && mv ${archive}/%f.tmp ${archive}/%f`,
  };
  const far = await ownCluster({ members: ['f'], scope: 'far', dcs: { loop_wait: 2, postgresql: { parameters } } });
  far.startAll();
  const source = await far.primary();

  const section = { restore_command: `cp ${archive}/%f %p`, create_replica_methods: ['restore'] };
  const near = await ownCluster({ members: ['n'], scope: 'near', dcs: { loop_wait: 2, standby_cluster: section } });
  const standby = near.member('n');
  const command = join(archive, 'restore');
  const from = `host=127.0.0.1 port=${source.port} user=replicator password=${PASSWORDS.replication}`;
  await writeFile(command, `#!/bin/sh\nexec pg_basebackup -c fast -d '${from}' -D ${standby.dataDir}\n`, {
    mode: 0o755,
  });
  await standby.edit({ postgresql: { restore: { command, no_leader: true, no_params: true } } });
  standby.start();
  await until('it is the standby leader', async () => (await standby.api('/standby-leader')).status === 200, 60_000);
  await source.sql('create table archived as select 1 as n');
  await source.sql('select pg_switch_wal()');
  await until('the table arrives', async () => (await standby.sql('select from archived')).length === 1);

  const connectedAs = (name: string): Promise<boolean> =>
    until(`it streams as ${name}`, async () => {
      return (await source.sql('select from pg_stat_replication where application_name = $1', [name])).length === 1;
    });
  await patchConfig(standby, { standby_cluster: { host: '127.0.0.1', port: source.port } });
  expect(await connectedAs('near/n')).toBe(true);
  await patchConfig(standby, { kornak: { standby_application_name: 'member' } });
  expect(await connectedAs('n')).toBe(true);
});
