// Restores from pg_basebackup and a `cp` archive, which need no pgBackRest.
import {
  existsSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { expect, test } from 'vitest';
import { decides } from '../../support/decisions.ts';
import { Doctor } from '../../support/doctor.ts';
import { TestMember, until } from '../../support/kornak-cluster.ts';
import {
  ctl,
  expectStateAt,
  failOverAndDrop,
  now,
  orderCount,
  refusal,
  restore,
  withBaseBackup,
} from '../../support/restores.ts';

test('restores to the moment before a DROP TABLE across a failover, and can be undone', async () => {
  const backedUp = await withBaseBackup({ dcs: { synchronous_mode: true } });
  const { cluster, source } = backedUp;
  const accident = await failOverAndDrop(backedUp);
  const { primary, target } = accident;

  const { result } = await restore(primary, '--to-time', target, ...source);

  expect(await cluster.healthy()).toBe(primary);
  for (const member of cluster.members) await expectStateAt(member, accident);
  expect(existsSync(`${result.kept}/PG_VERSION`)).toBe(true);

  await restore(primary, '--undo');

  await cluster.healthy();
  for (const member of cluster.members) expect(await orderCount(member)).toBe('no table');
});

test('an inspection stops at each kind of target, leaves the cluster alone, and is reported by doctor', async () => {
  const { leader, source, dir } = await withBaseBackup({ members: ['a'] });
  const one = async (statement: string): Promise<string> => String((await leader.sql(statement))[0]?.['value']);
  await leader.sql('delete from orders where id > 900');
  await leader.sql("select pg_create_restore_point('it''s 100%')");
  const xid = await one('with gone as (delete from orders where id > 800) select txid_current() as value');
  await leader.sql('delete from orders where id > 700');
  const lsn = await one('select pg_current_wal_insert_lsn() as value');
  await leader.sql('delete from orders where id > 600');
  const time = await now(leader);
  await leader.sql('drop table orders');
  const started = await one('select pg_postmaster_start_time()::text as value');

  for (const [count, ...target] of [
    [900, '--to-name', "it's 100%"],
    [800, '--to-xid', xid],
    [900, '--to-xid', xid, '--exclusive'],
    [700, '--to-lsn', lsn],
    [600, '--to-time', time],
    ['no table', '--latest'],
  ] as const) {
    const { port } = (await restore(leader, '--inspect', ...target, ...source)).result;
    const copy = new TestMember({ name: 'copy', dir, port, apiPort: 0 });
    expect(await orderCount(copy), target.join(' ')).toBe(count);
    await expect(copy.sql('begin read write; create table t ()')).rejects.toThrow(/recovery/);
    await ctl(leader, 'restore', '--end-inspection');
  }

  expect(await one('select pg_postmaster_start_time()::text as value')).toBe(started);
  expect(readdirSync(`${dir}/archive`).filter((name) => !name.startsWith('00000001'))).toEqual([]);
  expect(readdirSync(leader.dir).filter((name) => name.includes('inspect'))).toEqual([]);

  await expectDoctorRemovesCopy(leader, source);
});

/** doctor reports a forgotten inspection copy, and its fix deletes the copy. */
async function expectDoctorRemovesCopy(leader: TestMember, source: readonly string[]): Promise<void> {
  const doctor = new Doctor(leader.file);
  const { data_dir: dir } = (await restore(leader, '--inspect', '--latest', ...source)).result;

  const finding = await doctor.finds('inspection-copy');
  expect(finding).toMatchObject({ severity: 'notice', member: 'a', evidence: [expect.stringContaining(dir)] });
  await doctor.follow(finding);

  await doctor.findsNo('inspection-copy');
  expect(existsSync(dir)).toBe(false);
}

test('bad input is refused, and leaves the cluster running on its data', async () => {
  const { cluster, leader, source, dir } = await withBaseBackup({ members: ['a'] });
  const nextSegment = (): Promise<unknown> => leader.sql('insert into orders values (0); select pg_switch_wal()');
  for (let count = 0; count < 3; count += 1) await nextSegment();
  const state = (): Promise<unknown> => leader.sql('select pg_postmaster_start_time(), count(*) from orders');
  const before = await state();

  expect(await refusal(leader, '--to-time', '2001-01-01 00:00:00', ...source)).toBe('KN0211');
  expect(await refusal(leader, '--to-time', '2999-01-01 00:00:00', ...source)).toBe('KN0212');
  expect(await refusal(leader, '--to-lsn', 'FF/0', ...source)).toBe('KN0212');
  expect(await refusal(leader, '--to-name', 'never created', ...source)).toBe('KN0231');
  expect(await refusal(leader, '--latest', '--from-basebackup', dir, '--wal-archive', dir)).toBe('KN0215');
  expect(await refusal(leader, '--latest', '--from-basebackup', `${dir}/base`, '--wal-archive', dir)).toBe('KN0216');
  expect(await refusal(leader, '--resume')).toBe('KN0236');
  expect(await refusal(leader, '--undo')).toBe('KN0236');
  expect((await leader.ctl('restore', '--latest', ...source)).code).not.toBe(0);
  expect(await ctl(leader, 'restore', '--latest', '--dry-run', ...source)).toContain('complete');

  const segmentAt = (index: number): string =>
    readdirSync(`${dir}/archive`)
      .filter((name) => name.length === 24)
      .at(index) ?? '';
  const middle = segmentAt(-3);
  for (const place of [`${dir}/archive`, `${leader.dataDir}/pg_wal`])
    renameSync(`${place}/${middle}`, `${place}/hidden`);
  expect(await refusal(leader, '--latest', ...source)).toBe('KN0213');
  for (const place of [`${dir}/archive`, `${leader.dataDir}/pg_wal`])
    renameSync(`${place}/hidden`, `${place}/${middle}`);

  const withDamage = async (name: string, offset: number): Promise<string> => {
    const path = `${dir}/archive/${name}`;
    const intact = readFileSync(path);
    writeFileSync(path, Buffer.from(intact).fill(7, offset, offset + 8));
    return refusal(leader, '--latest', ...source).finally(() => writeFileSync(path, intact));
  };
  expect(await withDamage(middle, 48)).toBe('KN0231');
  expect(await withDamage(segmentAt(-1), 24)).toBe('KN0214');

  truncateSync(`${dir}/base/base.tar.gz`, statSync(`${dir}/base/base.tar.gz`).size >> 1);
  expect(await refusal(leader, '--latest', ...source)).toBe('KN0230');

  expect(await state()).toEqual(before);
  expect(await cluster.storeValue('kornak/restore')).toBeUndefined();
  expect(readdirSync(leader.dir).filter((name) => name.includes('restore'))).toEqual([]);
});

test('a replica that was down during the restore never leads, and is repaired when a leader returns', async () => {
  const { cluster, leader, source } = await withBaseBackup({ dcs: { primary_start_timeout: 0 } });
  const [absent = leader] = cluster.others(leader);
  const target = await now(leader);
  await leader.sql('drop table orders');
  await until('the replica has dropped the table', async () => (await orderCount(absent)) === 'no table');
  absent.signal('SIGTERM');
  await absent.exited();
  await restore(leader, '--to-time', target, ...source);
  leader.signal('SIGTERM');
  await leader.exited();

  absent.start();

  await decides(absent, 'V37');
  expect((await absent.ctl('recover', '--plan')).stdout).toContain('No safe candidate');
  leader.start();
  expect(await cluster.healthy()).toBe(leader);
  expect(await orderCount(absent)).toBe(1000);
});

test('keeps tablespaces apart, and uses the current passwords', async () => {
  const { leader, dir, source } = await withBaseBackup(
    { members: ['a'] },
    "create tablespace space location 'DIR/space'",
    'alter table orders set tablespace space',
  );
  await leader.sql("alter role rewinder password 'an earlier one'");
  const password = async () => (await leader.sql("select rolpassword from pg_authid where rolname = 'rewinder'"))[0];
  const earlier = await password();
  const target = await now(leader);
  await leader.sql('delete from orders where id > 10');
  const location = (): string =>
    readlinkSync(`${leader.dataDir}/pg_tblspc/${readdirSync(`${leader.dataDir}/pg_tblspc`)[0]}`);

  await restore(leader, '--to-time', target, ...source);
  expect([await orderCount(leader), location()]).toEqual([1000, `${dir}/space`]);
  expect(await password()).not.toEqual(earlier);

  await restore(leader, '--undo');
  expect([await orderCount(leader), location()]).toEqual([10, `${dir}/space`]);

  await leader.sql(`create tablespace later location '${dir}/later'`);
  await leader.sql('alter table orders set tablespace later');
  await restore(leader, '--latest', ...source);
  expect(await orderCount(leader)).toBe(10);
  const [later] = await leader.sql(
    "select pg_tablespace_location(oid) as path from pg_tablespace where spcname = 'later'",
  );
  expect(later).toEqual({ path: `${dir}/later` });
});
