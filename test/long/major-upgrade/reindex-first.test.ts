// A rebuild before the start outlasts the time after which the replicas would elect a leader, and its agent is then killed.
import { expect, test } from 'vitest';
import { startMembers } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';
import {
  clusterOn,
  debianAgent,
  debianTool,
  includedSettings,
  lacksVersion,
  startUpgrade,
  useDebianLayout,
  versionOf,
  watchPhases,
} from '../../support/major-upgrade.ts';

const ELECTION_MS = 65_000;
const SCHEMA = `create function words(text) returns tsvector immutable language sql as $$
    select pg_sleep(600) where current_setting('cluster_name') = 'kornak-upgrade'; select to_tsvector('english', $1) $$;
  create table notes as select 'added' as body; create index on notes using gin (words(body));
  alter database postgres set enable_seqscan = off`;

test.skipIf(lacksVersion(17, 18))(
  'the cluster waits, and then rebuilds concurrently',
  { timeout: 400_000 },
  async () => {
    const cluster = await clusterOn(17, { command: debianAgent() });
    for (const member of cluster.members) await useDebianLayout(member, 17);
    const [primary, cloned = primary] = await startMembers(cluster);
    await primary.sql(SCHEMA);
    await cloned.edit({ postgresql: { recovery_conf: { recovery_min_apply_delay: '1ms' } } });
    cloned.signal('SIGHUP');
    await until('the replica is delayed', async () => (await cloned.show('recovery_min_apply_delay')) === '1ms');
    const reached = await watchPhases(primary);
    await startUpgrade(primary, 18);
    await reached('rebuilding the indexes before the start');
    await expect(cluster.primary(ELECTION_MS)).rejects.toThrow('one member accepts writes');

    await primary.killAgent();
    primary.start();
    const leader = await cluster.primary(90_000);
    await until('the index is rebuilt', async () => (await leader.log()).includes('Rebuilt 1 index'), 90_000);
    expect(await versionOf(cluster)).toBe(18);
    for (const member of cluster.members) {
      await expect
        .poll(() => member.sql("select from notes where words(body) @@ to_tsquery('english', 'added')"))
        .toHaveLength(1);
      expect(await includedSettings(member)).toBe('7MB,9MB,11MB');
      expect(await debianTool(member, 'pg_lsclusters')).not.toContain('kornak-test');
    }
  },
);
