// Quorum commit in a real cluster: scenarios Q1 to Q6. The member names need quotes in synchronous_standby_names.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { prepareCluster, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { answers, patchConfig, retag, settled, syncKey, waitsFor } from '../../support/sync-cluster.ts';

const PLACEHOLDER = 'ANY 1 (__patroni_strict_sync_replica_placeholder__)';

describe('quorum commit', () => {
  let cluster: TestCluster;
  let zero: TestMember;
  let one: TestMember;
  let two: TestMember;
  beforeAll(async () => {
    cluster = await prepareCluster({
      members: ['postgres-0', 'postgres-1', 'postgres-2'],
      dcs: { synchronous_mode: 'quorum', loop_wait: 2 },
    });
    [zero, one, two] = cluster.members as [TestMember, TestMember, TestMember];
  });
  afterAll(() => cluster.stop());

  test('Q1: a single leader is in /sync without voters, and strict mode sets the placeholder (known failure 49) (known failure 57)', async () => {
    zero.start();
    await cluster.primary();
    await settled(cluster, zero, { voters: [], quorum: 0, names: '' });
    await patchConfig(zero, { synchronous_mode_strict: true });
    await settled(cluster, zero, { voters: [], quorum: 0, names: PLACEHOLDER });
    // The agent's own statements must not wait for a standby (known failure 57).
    await answers(zero, '/primary', 200);
    await zero.killAgent();
    zero.start();
    await settled(cluster, zero, { voters: [], quorum: 0, names: PLACEHOLDER });
    // A backend would keep waiting for the missing standby even after the agent had disconnected.
    const waiting = await zero.sql("SELECT application_name, query FROM pg_stat_activity WHERE wait_event = 'SyncRep'");
    expect(waiting).toEqual([]);
  });

  test('Q2: strict mode keeps the former leader among the voters and in the setting after a failover (known failure 86)', async () => {
    one.start();
    await settled(cluster, zero, { voters: ['postgres-1'], quorum: 0, names: 'ANY 1 ("postgres-1")' });
    await zero.killNode();
    await cluster.primary(40_000, zero);
    await settled(cluster, one, { voters: ['postgres-0'], quorum: 0, names: 'ANY 1 ("postgres-0")' });
    await until('the log says that commits wait', async () =>
      (await one.log()).includes(
        'No active replication connections from Patroni members and synchronous_mode_strict is requested',
      ),
    );
    zero.start();
    await cluster.streaming(1);
    await settled(cluster, one, { voters: ['postgres-0'], quorum: 0, names: 'ANY 1 ("postgres-0")' });
  });

  test('Q3: with three members the quorum is 1, and synchronous_node_count 2 makes it 0', async () => {
    await patchConfig(one, { synchronous_mode_strict: null });
    two.start();
    const voters = ['postgres-0', 'postgres-2'];
    await settled(cluster, one, { voters, quorum: 1, names: 'ANY 1 ("postgres-0","postgres-2")' });
    await patchConfig(one, { synchronous_node_count: 2 });
    await settled(cluster, one, { voters, quorum: 0, names: 'ANY 2 ("postgres-0","postgres-2")' });
  });

  test('the quorum is not lowered while one walsender may still release commits by a former count', async () => {
    const voters = ['postgres-0', 'postgres-2'];
    await patchConfig(one, { synchronous_node_count: 1 });
    await settled(cluster, one, { voters, quorum: 1, names: 'ANY 1 ("postgres-0","postgres-2")' });
    const rows = await one.sql("SELECT pid FROM pg_stat_replication WHERE application_name = 'postgres-0'");
    const walsender = Number(rows[0]?.['pid']);
    process.kill(walsender, 'SIGSTOP');
    try {
      await patchConfig(one, { synchronous_node_count: 2 });
      await until('the log says who is waited for', async () =>
        (await one.log()).includes('waiting for the walsender of postgres-0 to load synchronous_standby_names = ANY 2'),
      );
      expect(await waitsFor(one)).toBe('ANY 2 ("postgres-0","postgres-2")');
      expect(await syncKey(cluster)).toMatchObject({ quorum: 1 });
    } finally {
      process.kill(walsender, 'SIGCONT');
    }
    await settled(cluster, one, { voters, quorum: 0, names: 'ANY 2 ("postgres-0","postgres-2")' });
  });

  test('Q4: the cluster switches between quorum and priority mode', async () => {
    await patchConfig(one, { synchronous_mode: true });
    const voters = ['postgres-0', 'postgres-2'];
    await settled(cluster, one, { voters, quorum: 0, names: '2 ("postgres-0","postgres-2")' });
    await patchConfig(one, { synchronous_mode: 'quorum', synchronous_node_count: 1 });
    await settled(cluster, one, { voters, quorum: 1, names: 'ANY 1 ("postgres-0","postgres-2")' });
  });

  test('Q5: the REST API and list show the quorum standbys', async () => {
    await answers(two, '/quorum', 200);
    await answers(two, '/sync', 503);
    await answers(two, '/async', 503);
    await answers(two, '/read-only-quorum', 200);
    await answers(two, '/read-only-sync', 503);
    await answers(one, '/quorum', 503);
    await answers(one, '/read-only-quorum', 200);
    expect((await cluster.ctl('list')).stdout).toContain('Quorum Standby');
  });

  test('Q6: one tagged nosync leaves the voters and the setting', async () => {
    await retag(two, { nosync: true });
    await settled(cluster, one, { voters: ['postgres-0'], quorum: 0, names: 'ANY 1 ("postgres-0")' });
    await answers(two, '/quorum', 503);
    await answers(two, '/async', 200);
    await retag(two, {});
    await settled(cluster, one, {
      voters: ['postgres-0', 'postgres-2'],
      quorum: 1,
      names: 'ANY 1 ("postgres-0","postgres-2")',
    });
  });
});
