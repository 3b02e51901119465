// Logical slots that PostgreSQL 17 synchronizes itself: scenarios I2, I3 and M1 to M6 in test/tables/scenarios.md.
import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { PASSWORDS, prepareCluster, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { binDirOf } from '../../support/postgres-versions.ts';
import { slotsOf } from '../../support/slots-of.ts';

const binDir = binDirOf(17);
const title = `failover slots of PostgreSQL 17${binDir === undefined ? ' (skipped: it is not installed)' : ''}`;
const PARAMETERS = { wal_level: 'logical', hot_standby_feedback: 'on', sync_replication_slots: 'on' };

describe.skipIf(binDir === undefined)(title, () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    const dcs = { loop_wait: 2, kornak: { leader_ttl: 10 }, postgresql: { parameters: PARAMETERS } };
    cluster = await prepareCluster({ members: ['a', 'b'], dcs });
    for (const member of cluster.members) await member.edit({ postgresql: { bin_dir: binDir } });
    cluster.startAll();
  });
  afterAll(() => cluster.stop());

  /** A copy becomes persistent only after the primary's slot has been consumed up to the standby's position. */
  async function isSyncedTo(primary: TestMember): Promise<void> {
    const [standby] = cluster.others(primary);
    const synced = "select from pg_replication_slots where slot_name = 'feed' and synced and not temporary";
    const isThere = async (): Promise<boolean> => {
      await primary.sql('select pg_log_standby_snapshot()');
      await primary.sql("select from pg_logical_slot_get_changes('feed', null, null)");
      // The slot sync worker sleeps for up to 30 s, or until a reload.
      await standby?.sql('select pg_reload_conf()');
      return (await standby?.sql(synced))?.length === 1;
    };
    await until('the standby has its copy', isThere, 60_000);
  }

  test('I2: an unconfigured failover slot survives a restart, while an ordinary slot is dropped', async () => {
    const primary = await cluster.streaming();
    await primary.sql("select pg_create_logical_replication_slot('feed', 'test_decoding', failover => true)");
    expect((await primary.api('/restart', { method: 'POST', body: {} })).status).toBe(200);
    await primary.sql("select pg_create_logical_replication_slot('stray', 'test_decoding')");
    await until('the ordinary one is dropped', async () => !(await slotsOf(primary)).has('stray'));
    expect((await slotsOf(primary)).has('feed')).toBe(true);
  });

  test('I3: after a switchover the new leader has the slot, and the old leader has a synchronized copy', async () => {
    const first = await cluster.streaming();
    await isSyncedTo(first);
    expect((await first.api('/switchover', { method: 'POST', body: { leader: first.name } })).status).toBe(200);
    const second = await cluster.streaming();
    expect(second).not.toBe(first);
    await isSyncedTo(second);
  });

  test('the copy of a permanent one that became a failover slot is dropped, and the original stays', async () => {
    const primary = await cluster.streaming();
    const standby = cluster.others(primary)[0] ?? primary;
    const configure = (deco: object | null) => primary.api('/config', { method: 'PATCH', body: { slots: { deco } } });
    const has = async (member: TestMember, kind: string): Promise<boolean> =>
      (await member.sql(`select from pg_replication_slots where slot_name = 'deco' and ${kind}`)).length === 1;
    await configure({ type: 'logical', database: 'postgres', plugin: 'test_decoding' });
    await until('it is copied', () => has(standby, 'not failover'), 60_000);
    const [{ port } = {}] = await primary.sql('show port');
    const dsn = `host=127.0.0.1 port=${String(port)} user=postgres dbname=postgres replication=database`;
    execFileSync(`${binDir}/psql`, ['-X', dsn, '-c', 'ALTER_REPLICATION_SLOT deco (FAILOVER true)'], {
      env: { PGPASSWORD: PASSWORDS.superuser },
    });
    await until('the copy is dropped', async () => !(await has(standby, 'not failover')));
    await until('PostgreSQL synchronizes it', async () => {
      await standby.sql('select pg_reload_conf()');
      return has(standby, 'synced');
    });
    await configure(null);
    expect(await has(primary, 'failover')).toBe(true);
  });
});

describe.skipIf(binDir === undefined)('manage_synchronized_standby_slots', () => {
  let cluster: TestCluster;
  let primary: TestMember;
  beforeAll(async () => {
    const sync = { synchronous_mode: true, synchronous_mode_strict: true, manage_synchronized_standby_slots: true };
    const dcs = { ...sync, loop_wait: 2, postgresql: { parameters: { wal_level: 'logical' } } };
    cluster = await prepareCluster({ members: ['a', 'b', 'c'], dcs });
    for (const member of cluster.members) await member.edit({ postgresql: { bin_dir: binDir } });
    primary = cluster.member('a');
    primary.start();
    await cluster.primary(60_000);
  });
  afterAll(() => cluster.stop());

  const lists = (slots: string): Promise<unknown> =>
    until(`the slots are "${slots}"`, async () => (await primary.show('synchronized_standby_slots')) === slots, 60_000);
  const patch = async (body: object): Promise<void> =>
    expect((await primary.api('/config', { method: 'PATCH', body })).status).toBe(200);

  test('M1: the placeholder gives way to the slot of the first synchronous standby', async () => {
    await lists('__patroni_strict_sync_replica_placeholder__');
    cluster.member('b').start();
    await lists('b');
    expect((await slotsOf(primary)).has('b')).toBe(true);
  });

  test("M3: the user's value applies only while the setting is off", async () => {
    const parameters = { synchronized_standby_slots: 'own' };
    await patch({ manage_synchronized_standby_slots: false, postgresql: { parameters } });
    await lists('own');
    await patch({ manage_synchronized_standby_slots: true });
    await lists('b');
  });

  test('a value from ALTER SYSTEM is removed, each time', async () => {
    const altered = "select from pg_file_settings where setting = 'altered'";
    for (const time of ['first', 'second']) {
      await primary.sql("alter system set synchronized_standby_slots = 'altered'");
      await primary.sql('select pg_reload_conf()');
      await until(`it is removed the ${time} time`, async () => (await primary.sql(altered)).length === 0, 60_000);
      await lists('b');
    }
  });

  test('M2: the slots follow the synchronous standbys', async () => {
    cluster.member('c').start();
    await patch({ synchronous_node_count: 2 });
    await lists('b,c');
    await cluster.member('c').killNode();
    await lists('b');
  });

  test('M5, M6: in quorum mode every voter is listed', async () => {
    await patch({ synchronous_mode: 'quorum', synchronous_node_count: 1 });
    cluster.member('c').start();
    await lists('b,c');
    await cluster.synchronous(2, 60_000);
  });

  test('M4: after a failover the new primary lists its own standbys', async () => {
    const former = primary;
    await former.killNode();
    primary = await cluster.primary(60_000, former);
    await lists(primary.name === 'b' ? 'c' : 'b');
  });
});
