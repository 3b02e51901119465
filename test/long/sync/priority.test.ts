// Priority-based synchronous replication in a real cluster: scenarios B1 to B5, B8 and S1 to S3.
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { ownCluster, shareCluster, startWriter } from '../../support/cluster-fixtures.ts';
import { prepareCluster, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { answers, historyText, patchConfig, retag, settled, syncKey, waitsFor } from '../../support/sync-cluster.ts';

const PLACEHOLDER = '__patroni_strict_sync_replica_placeholder__';

const OPTIONS = { members: ['pg0', 'pg1', 'pg2'], dcs: { synchronous_mode: true, loop_wait: 2 } };

let cluster: TestCluster;
let zero: TestMember;
let one: TestMember;
let two: TestMember;

/** Starts pg0 alone, so that it becomes the leader. */
async function startLeader(created: TestCluster): Promise<void> {
  cluster = created;
  [zero, one, two] = cluster.members as [TestMember, TestMember, TestMember];
  zero.start();
  await cluster.primary();
}

async function startReplicas(): Promise<void> {
  for (const member of [one, two]) member.start();
  await cluster.streaming();
}

/**
 * Waits until the choice of the synchronous standby can no longer change, and the chosen member knows of it. Members reload
 * their tags one after the other, and the leader may choose differently in between.
 */
async function stableStandby(): Promise<TestMember> {
  return await until('the synchronous standby is stable', async () => {
    const { text } = await zero.api('/cluster');
    const name = (await syncKey(cluster))?.sync_standby ?? '';
    if (/nosync|sync_priority/.test(text) || (await waitsFor(zero)) !== name) return undefined;
    const standby = cluster.member(name);
    return (await standby.api('/sync')).status === 200 && standby;
  });
}

describe('synchronous replication by priority, as members join', () => {
  // These tests build on each other.
  beforeAll(async () => startLeader(await prepareCluster(OPTIONS)));
  afterAll(() => cluster.stop());

  test('B1: a single leader is in /sync without standbys, and strict mode sets the placeholder', async () => {
    await settled(cluster, zero, { voters: [], quorum: 0, names: '' });
    await patchConfig(zero, { synchronous_mode_strict: true });
    await settled(cluster, zero, { voters: [], quorum: 0, names: PLACEHOLDER });
    await patchConfig(zero, { synchronous_mode_strict: null });
    await settled(cluster, zero, { voters: [], quorum: 0, names: '' });
  });

  test('S1: a member of priority 0 is never a synchronous standby', async () => {
    await retag(one, { sync_priority: 0 });
    one.start();
    await cluster.streaming(1);
    await until('it follows', async () => (await one.api('/async')).status === 200);
    await settled(cluster, zero, { voters: [], quorum: 0, names: '' });
  });

  test('S2: the standby with the higher priority is chosen', async () => {
    await retag(one, { sync_priority: 1 });
    await settled(cluster, zero, { voters: ['pg1'], quorum: 0, names: 'pg1' });
    await retag(two, { sync_priority: 2 });
    two.start();
    await settled(cluster, zero, { voters: ['pg2'], quorum: 0, names: 'pg2' });
    await answers(two, '/sync', 200);
    await answers(one, '/sync', 503);
    await answers(one, '/async', 200);
    await answers(one, '/read-only-sync', 503);
    await answers(two, '/read-only-sync', 200);
    expect((await cluster.ctl('list')).stdout).toContain('Sync Standby');
  });
});

describe('synchronous replication by priority, with a stable leader', () => {
  shareCluster(OPTIONS, async (created) => {
    await startLeader(created);
    await startReplicas();
  });
  beforeEach(async () => {
    await stableStandby();
  });

  test('S3: nosync overrides sync_priority in both directions', async () => {
    await retag(two, { nosync: true, sync_priority: 2 });
    await settled(cluster, zero, { voters: ['pg1'], quorum: 0, names: 'pg1' });
    await retag(two, { nosync: false, sync_priority: 0 });
    await retag(one, { nosync: true });
    await settled(cluster, zero, { voters: ['pg2'], quorum: 0, names: 'pg2' });
    await retag(one, {});
    await retag(two, {});
  });

  test('B2: a stopping synchronous standby first leaves /sync, and the other replaces it', async () => {
    const stopped = await stableStandby();
    stopped.signal('SIGTERM');
    await stopped.exited();
    expect(await stopped.log()).toContain('waiting to be removed from /sync');
    const other = stopped === one ? two : one;
    await settled(cluster, zero, { voters: [other.name], quorum: 0, names: other.name });
    stopped.start();
    await cluster.streaming();
    await settled(cluster, zero, { voters: [other.name], quorum: 0, names: other.name });
  });

  test('B4: synchronous_node_count decides how many standbys are in /sync', async () => {
    await patchConfig(zero, { synchronous_node_count: 2 });
    await settled(cluster, zero, { voters: ['pg1', 'pg2'], quorum: 0, names: '2 (pg1,pg2)' });
    const refused = await zero.api('/config', { method: 'PATCH', body: { synchronous_node_count: 0 } });
    expect([refused.status, refused.text]).toEqual([400, expect.stringContaining('synchronous_node_count: 0')]);
    await patchConfig(zero, { synchronous_node_count: 1 });
    await until('one is left', async () => ['pg1', 'pg2'].includes(await waitsFor(zero)));
  });

  test('B3: a standby with paused replay is replaced when it lags too far', async () => {
    const stuck = await stableStandby();
    const other = stuck === one ? two : one;
    await patchConfig(zero, {
      maximum_lag_on_syncnode: 65_536,
      postgresql: { parameters: { synchronous_commit: 'remote_apply' } },
    });
    await until('remote_apply is in effect', async () => {
      const rows = await zero.sql('show synchronous_commit');
      return rows[0]?.['synchronous_commit'] === 'remote_apply';
    });
    // Outside maintenance mode the agent would resume replay.
    await patchConfig(zero, { pause: true });
    await until('the pause is in effect', async () => (await stuck.api('/patroni')).json['pause'] === true);
    await stuck.sql('select pg_wal_replay_pause()');
    await zero.sql(
      'set synchronous_commit = local; create table wide as select g, md5(g::text) from generate_series(1, 5000) g',
    );
    await settled(cluster, zero, { voters: [other.name], quorum: 0, names: other.name });
    await stuck.sql('select pg_wal_replay_resume()');
    await patchConfig(zero, {
      pause: null,
      maximum_lag_on_syncnode: null,
      postgresql: { parameters: { synchronous_commit: null } },
    });
  });

  test('a frozen standby does not block commits for a minute', async () => {
    await until('synchronous_commit is on', async () => {
      const rows = await zero.sql('show synchronous_commit');
      return rows[0]?.['synchronous_commit'] === 'on';
    });
    const victim = await stableStandby();
    const other = victim === one ? two : one;
    await victim.freeze();
    const commit = zero.sql('create table after_the_freeze (n int)');
    commit.catch(() => undefined);
    await settled(cluster, zero, { voters: [other.name], quorum: 0, names: other.name });
    await commit;
    await victim.thaw();
    await cluster.streaming();
  });
});

describe('synchronous replication by priority, when the leader changes', () => {
  test('B5, B8: the synchronous standby follows a leader that dies; strict mode keeps the dead leader’s name', async () => {
    await startLeader(await ownCluster(OPTIONS));
    await startReplicas();
    await patchConfig(zero, { synchronous_mode_strict: true, synchronous_node_count: 1 });
    const winner = await stableStandby();
    const other = winner === one ? two : one;
    await retag(other, { nosync: true });
    await until('the change is visible', async () => (await zero.api('/cluster')).text.includes('"nosync": true'));
    await zero.killNode();
    await cluster.primary(40_000, zero);
    expect(await syncKey(cluster)).toEqual({ leader: winner.name, quorum: 0, sync_standby: 'pg0' });
    await settled(cluster, winner, { voters: ['pg0'], quorum: 0, names: 'pg0' });
    await until('the log warns', async () =>
      (await winner.log()).includes(
        'No active replication connections from Patroni members and synchronous_mode_strict is requested',
      ),
    );
    await until('/history has the entry', async () =>
      (await historyText(cluster)).includes('no recovery target specified'),
    );
    zero.start();
    await cluster.streaming();
    await settled(cluster, winner, { voters: ['pg0'], quorum: 0, names: 'pg0' });
  });

  test('a manual failover to an asynchronous member waits until it has all WAL', async () => {
    await startLeader(await ownCluster(OPTIONS));
    await retag(two, { nosync: true });
    await startReplicas();
    const leader = zero;
    const named = two;
    await settled(cluster, leader, { voters: ['pg1'], quorum: 0, names: 'pg1' });
    await answers(named, '/async', 200);
    const writer = await startWriter(cluster);
    const asked = { leader: leader.name, candidate: named.name };
    expect(await leader.api('/switchover', { method: 'POST', body: asked })).toMatchObject({ status: 412 });
    const { code, stdout } = await cluster.ctl('failover', cluster.scope, '--candidate', named.name, '--force');
    expect([code, stdout]).toEqual([0, expect.stringContaining(`Successfully failed over to "${named.name}"`)]);
    await writer.acknowledges();
    await writer.stop();
    expect(await cluster.streaming()).toBe(named);
    expect(await writer.lost()).toEqual([]);
    expect((await syncKey(cluster))?.leader).toBe(named.name);
  });
});
