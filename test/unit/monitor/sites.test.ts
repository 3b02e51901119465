import { expect, test } from 'vitest';
import { promotableStandbys } from '../../../src/client/members/roles.ts';
import type { ClusterView, MemberData } from '../../../src/core/model/cluster.ts';
import { siteReport } from '../../../src/features/health/conditions/sites.ts';
import type { EtcdHealth } from '../../../src/features/health/etcd/etcd-health.ts';
import { diagnose } from '../../../src/features/monitor/doctor/diagnose.ts';
import { snapshotFor, verdictFor } from '../../support/alert-builders.ts';
import { at, configKey, leaderKey, member, syncOf, view } from '../../support/core-builders.ts';

const CONFIG = {
  synchronous_mode: true,
  synchronous_cross_site: 'prefer_remote',
  kornak: { etcd_sites: { north: ['w', 'w2'] } },
};
const config = (more: object) => ({ config: configKey({ ...CONFIG, ...more }) });
const sync = (voters: string[], quorum = 0) => ({ sync: { value: syncOf('a', voters, quorum), revision: 7 } });

function members(more: Readonly<Record<string, Partial<MemberData>>> = {}) {
  const sites = Object.entries({ a: 'east', b: 'east', c: 'west' });
  return {
    members: sites.map(([name, site]) =>
      member(name, { site, timeline: 1, xlogLocation: at(1000), apiUrl: `http://${name}:8008`, ...more[name] }),
    ),
  };
}

function cluster(more: Partial<ClusterView> = {}): ClusterView {
  return view({ leader: leaderKey('a'), ...members(), ...config({}), ...sync(['c']), ...more });
}

function etcdOn(hosts: string): EtcdHealth {
  const sizes = { size_bytes: null, in_use_bytes: null, quota_bytes: null, revision: null, compact_revision: null };
  const endpoints = hosts.split(' ').map((host): EtcdHealth['endpoints'][number] => ({
    url: `https://${host}:2379`,
    state: host === 'down' ? 'unreachable' : 'healthy',
    member_id: host,
    error: null,
    version: null,
    latency_ms: 1,
    ...sizes,
  }));
  return { has_quorum: true, member_count: 3, alarms: [], endpoints };
}

test.each<[string, Partial<ClusterView>, string | null, boolean]>([
  ['a remote standby', {}, 'c', false],
  ['a local standby', sync(['b']), null, true],
  ['any one of both', sync(['b', 'c'], 1), null, true],
  ['both', sync(['b', 'c']), 'c', false],
  ['asynchronous replication', { sync: { value: syncOf(undefined), revision: 0 } }, 'c', true],
  ['synchronous_commit off', members({ a: { kornak: { protocol: 1, can: [], synchronousCommit: 'off' } } }), 'c', true],
  ['a nofailover standby', members({ c: { tags: { nofailover: true } } }), null, false],
  ['a stopped standby', members({ c: { state: 'stopped' } }), null, false],
  ['maintenance mode', config({ pause: true }), null, false],
])("the loss of the primary's site with %s", (_, more, primary, mayLose) => {
  const [east] = siteReport({ view: cluster(more), etcd: etcdOn('a c w') });
  expect(east).toMatchObject({ site: 'east', primary, may_lose_commits: mayLose });
});

test.each([
  ['a c w', [true, true, true], []],
  ['a b c', [false, true], ['site-loss']],
  ['a c down', [false, false], ['site-loss', 'site-loss']],
  ['a c elsewhere', [null, null], ['site-unknown']],
  ['proxy', [null, null], ['site-unknown']],
])('etcd on %s keeps its majority: %j', (hosts, keeps, ids) => {
  const evidence = { cluster: 'shop', view: cluster(), etcd: etcdOn(hosts) };
  expect(siteReport(evidence).map((loss) => loss.etcd_keeps_majority)).toEqual(keeps);
  expect(
    diagnose(snapshotFor(evidence))
      .findings.map(({ id }) => id)
      .filter((id) => id.startsWith('site-')),
  ).toEqual(ids);
});

test.each([
  [{ synchronous_mode_strict: true }, 'a c w', ['east']],
  [{ synchronous_mode_strict: true, synchronous_cross_site: 'remote_only' }, 'a c w', ['east', 'west']],
  [{ failsafe_mode: false }, 'a w w2', ['north']],
  [{ failsafe_mode: true }, 'a w w2', []],
])('with %j and etcd on %s, writes need the sites %j', (more, hosts, needed) => {
  const losses = siteReport({ view: cluster(config(more)), etcd: etcdOn(hosts) });
  expect(losses.filter((loss) => !loss.accepts_writes).map(({ site }) => site)).toEqual(needed);
});

test.each<[string, Partial<ClusterView>, boolean]>([
  ['a remote standby', {}, false],
  ['a local standby', sync(['b']), true],
  ['a quorum that one site can form', sync(['b', 'c'], 1), true],
  ['the default policy', { ...sync(['b']), ...config({ synchronous_cross_site: 'any' }) }, false],
  ['a leader without a site', { members: [member('a'), member('c')] }, true],
])('sync_not_remote with %s', (_, more, fires) => {
  expect(verdictFor({ view: cluster(more) }).findings.some(({ alert }) => alert === 'sync_not_remote')).toBe(fires);
});

test('a rolling restart does not wait for a standby that the policy excludes', () => {
  expect(promotableStandbys(cluster(config({ synchronous_cross_site: 'local_only' })))).toMatchObject([{ name: 'b' }]);
});
