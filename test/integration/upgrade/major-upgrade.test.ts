// One upgrade from 15 to 17 of a cluster with Debian's layout, another install user, and an index that the new version may read differently.
import { existsSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { NEXT_POSTGRES } from '../../../lab/debian/postgresql.ts';
import { AS_POSTGRES } from '../../../src/local/process/postgres-account.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { START_MS_MAX } from '../../support/cluster-fixtures.ts';
import { PASSWORDS } from '../../support/kornak-cluster.ts';
import { valueAt } from '../../support/lone-server.ts';
import {
  clusterOn,
  debianAgent,
  debianDir,
  debianTool,
  includedSettings,
  lacksVersion,
  startUpgrade,
  upgrade,
  useDebianLayout,
  versionOf,
} from '../../support/major-upgrade.ts';
import { binDirOf } from '../../support/postgres-versions.ts';

const { major, prefix } = NEXT_POSTGRES;
const IS_MISSING = lacksVersion(15) || !existsSync(prefix);
const FOUNDER = 'select rolname, rolpassword from pg_authid where oid = 10';
const CREATE = `"$0/initdb" -N -k -E UTF8 --locale=C -U 'the founder' -D "$1" && "$0/postgres" --single -F -D "$1" postgres <<END
create role postgres superuser login password '${PASSWORDS.superuser}'
create role replicator replication login password '${PASSWORDS.replication}'
alter role current_user password 'forgotten'
create database shop template template0 locale_provider icu icu_locale 'en'
alter database shop set enable_seqscan = off
END`;

test.skipIf(IS_MISSING)('the data and the answers survive an upgrade and the usual clean-up', async () => {
  const cluster = await clusterOn(15, {
    members: ['a', 'b'],
    command: debianAgent(),
    dcs: { synchronous_mode: true, loop_wait: 2 },
  });
  const primary = cluster.member('a');
  const replica = cluster.member('b');
  for (const member of cluster.members) await useDebianLayout(member, 15);
  await runChecked([...AS_POSTGRES, 'sh', '-c', CREATE, binDirOf(15) ?? '', primary.dataDir]);
  primary.start();
  // An agent that finds existing data and no leader first waits for one whole lease.
  await cluster.primary(START_MS_MAX);
  await valueAt(
    { ...primary.target, database: 'shop' },
    `create table towns as select 'Αθήνα' as name; create index by_name on towns (normalize(name))`,
  );
  replica.start();
  await cluster.synchronous();
  await cluster.healthy();
  const founder = await primary.sql(FOUNDER);
  expect(await debianTool(primary, 'pg_lsclusters')).toContain(primary.dataDir);

  const { problem, result } = await (await startUpgrade(primary, major, { bin_dir: `${prefix}/bin` }))();
  expect(problem).toBeUndefined();
  expect(result).toMatchObject({ members: [{ action: 'upgrade' }, { action: 'link' }], notes: ['Rebuilt 1 index.'] });
  expect(await primary.log()).toMatch(/rebuilt index public\.by_name[^]*starting the new version/);
  expect((await upgrade(primary, '--finish')).notes).toEqual(['Removed the old files on a, b.']);
  for (const member of cluster.members) {
    expect(await debianTool(member, 'pg_dropcluster', '--stop', '15', 'kornak-test')).toContain('does not exist');
    rmSync(dirname(debianDir(member, 15)), { recursive: true });
  }
  replica.signal('SIGTERM');
  await replica.exited();
  replica.start();

  expect(await versionOf(cluster)).toBe(major);
  const search = "select count(*) as value from towns where normalize(name) = 'Αθήνα'";
  for (const member of cluster.members) {
    expect(await valueAt({ ...member.target, database: 'shop' }, search)).toBe('1');
    expect(
      await member.sql('select from pg_database where datcollversion <> pg_database_collation_actual_version(oid)'),
    ).toEqual([]);
    expect(await includedSettings(member)).toBe('7MB,9MB,11MB');
    expect(await member.show('hba_file')).toBe(`${member.dataDir}.pgconf/pg_hba.conf`);
    expect(await member.sql(FOUNDER)).toEqual(founder);
  }
});
