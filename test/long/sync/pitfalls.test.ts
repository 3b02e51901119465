// Known failures of synchronous replication, in a real cluster whose member names need quotes or contain capitals.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { prepareCluster, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { patchConfig, retag, settled, syncKey, waitsFor } from '../../support/sync-cluster.ts';

describe('pitfalls of synchronous replication', () => {
  let cluster: TestCluster;
  let first: TestMember;
  let keyword: TestMember;
  let capital: TestMember;
  beforeAll(async () => {
    const dcs = { synchronous_mode: true, loop_wait: 2, kornak: { leader_ttl: 10 } };
    cluster = await prepareCluster({ members: ['one', 'any', 'Node-B'], dcs });
    [first, keyword, capital] = cluster.members as [TestMember, TestMember, TestMember];
    first.start();
    await cluster.primary();
  });
  afterAll(() => cluster.stop());

  const states = async (): Promise<Record<string, unknown>> => {
    const rows = await first.sql(
      "select application_name, sync_state from pg_stat_replication where state = 'streaming'",
    );
    return Object.fromEntries(rows.map((row) => [String(row['application_name']), row['sync_state']]));
  };

  test('a standby named like a keyword is waited for by PostgreSQL (known failure 35)', async () => {
    keyword.start();
    await settled(cluster, first, { voters: ['any'], quorum: 0, names: '"any"' });
    expect(await states()).toEqual({ any: 'sync' });
  });

  test('a nofailover member is replaced as the only synchronous standby by one that can be promoted (known failure 71)', async () => {
    await retag(keyword, { nofailover: true });
    capital.start();
    await settled(cluster, first, { voters: ['Node-B'], quorum: 0, names: '"Node-B"' });
    await retag(keyword, {});
    await until('its tag is gone', async () => !(await first.api('/cluster')).text.includes('nofailover'));
  });

  test('a manual change of synchronous_standby_names is reverted, and /sync stays correct (known failure 46)', async () => {
    await retag(capital, { sync_priority: 2 });
    await until('its priority is published', async () => (await first.api('/cluster')).text.includes('sync_priority'));
    await first.sql(`alter system set synchronous_standby_names = '"any"'`);
    await first.sql('select pg_reload_conf()');
    const byHand =
      "select from pg_file_settings where name = 'synchronous_standby_names' and sourcefile like '%.auto.conf'";
    await until('it is taken back', async () => (await first.sql(byHand)).length === 0);
    await settled(cluster, first, { voters: ['Node-B'], quorum: 0, names: '"Node-B"' });
  });

  test('a switchover without a candidate chooses the synchronous standby, even with capitals in its name (known failures 61, 78)', async () => {
    await retag(keyword, { nosync: true, failover_priority: 9 });
    await until('its priority is published', async () =>
      (await first.api('/cluster')).text.includes('failover_priority'),
    );
    const answer = await first.api('/switchover', { method: 'POST', body: { leader: first.name } });
    expect(answer.text).toBe('Successfully switched over to "Node-B"');
    expect(await cluster.streaming()).toBe(capital);
  });

  test("with synchronous_mode off, the user's synchronous_standby_names is left alone (known failure 39)", async () => {
    const parameters = { synchronous_standby_names: 'ANY 1 (*)' };
    await patchConfig(capital, { synchronous_mode: false, postgresql: { parameters } });
    await until('their setting is in effect', async () => (await waitsFor(capital)) === 'ANY 1 (*)');
    await patchConfig(capital, { postgresql: { parameters: { work_mem: '7MB' } } });
    await until('a later change is in effect', async () => (await capital.show('work_mem')) === '7MB');
    expect([await waitsFor(capital), await syncKey(cluster)]).toEqual(['ANY 1 (*)', undefined]);
  });
});
