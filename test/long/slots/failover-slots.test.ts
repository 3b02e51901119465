// Logical slots that PostgreSQL 17 synchronizes itself: scenarios I2 and I3 in test/tables/scenarios.md.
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
