import { describe, expect, test } from 'vitest';
import { verdictOf } from '../../../src/features/health/verdict.ts';
import { syncOf } from '../../support/core-builders.ts';
import { CAUSES, type Change, DEAD_MACHINE, snapshotAfter } from '../../support/health-cases.ts';

const config = { kornak: { require_standby: true } };
const key = { kornak: { protocol: 1, can: ['require-standby'] } };
const alone: Change = { config, a: { key, status: { replication: [] } } };

function finding(change: Change, condition: string) {
  return verdictOf(snapshotAfter(change)).findings.find((each) => each.alert === condition);
}

test.each([
  ['no standby is connected', alone],
  [
    'dead standbys still look connected',
    { config, a: { ...CAUSES.commits_blocked.a, key }, b: DEAD_MACHINE, c: DEAD_MACHINE },
  ],
])('if %s, the alert offers continue-alone', (_, change) => {
  expect(finding(change, 'commits_blocked')?.hint).toContain('kornakctl continue-alone shop');
});

test('the alert names the stopped replicas, and gives the safe step first', () => {
  const stopped = { key: { state: 'stopped' }, status: { state: 'stopped' } };
  const { summary, hint } = finding({ ...alone, b: stopped, c: DEAD_MACHINE }, 'commits_blocked');
  expect(summary).toContain('(b: stopped; c: not registered in etcd)');
  expect(hint).toMatch(/^Bring back b or c: .*"systemctl start kornak".*continue-alone shop" as root on a\./);
});

test('a reading from before continue-alone no longer counts once the primary commits alone', () => {
  const permitted = { alone: { value: { member: 'a', reason: 'operator' }, revision: 9 } } as const;
  const sync = { value: syncOf('a', [], 0), revision: 10 };
  const change = { config, a: { ...CAUSES.commits_blocked.a, key }, b: DEAD_MACHINE, c: DEAD_MACHINE };
  const verdict = verdictOf(snapshotAfter({ ...change, view: { ...permitted, sync } }), ['commits_blocked']);
  expect([verdict.findings, verdict.covers({ alert: 'commits_blocked', member: '' })]).toEqual([[], true]);
  expect(finding({ ...change, view: permitted }, 'commits_blocked')).toBeDefined();
});

test('in strict mode, it does not offer that command', () => {
  const strict = { ...alone, config: { ...config, synchronous_mode_strict: true } };
  expect(finding(strict, 'commits_blocked')?.hint).toContain('kornakctl list shop');
});

test.each([
  ['has a permission', { ...alone, view: { alone: { value: { member: 'a', reason: 'operator' }, revision: 9 } } }],
  ['ignores the setting', { ...CAUSES.no_sync_standby, config }],
])('a leader that %s is reported as alone, and not as blocked', (_, change) => {
  expect(finding(change, 'commits_blocked')).toBeUndefined();
  expect(finding(change, 'no_sync_standby')?.summary).toContain('stored only on the primary');
});

function findingsOfOneMember(roster) {
  const gone = { isGone: true } as const;
  const snapshot = snapshotAfter({ ...CAUSES.no_sync_standby, b: gone, c: gone });
  const members = snapshot.members.filter(({ name }) => name === 'a');
  const view = { ...snapshot.view, status: { ...snapshot.view.status, retainSlots: [] } };
  return verdictOf({ ...snapshot, view, members, roster }).findings;
}

test.each([[[{ name: 'a' }]], [undefined]])(
  'with the roster %j, a single member gets a warning and advice',
  (roster) => {
    const findings = findingsOfOneMember(roster);
    expect(findings.map(({ alert }) => alert)).not.toContain('no_sync_standby');
    expect(findings.find(({ alert }) => alert === 'sync_degraded')?.hint).toContain('synchronous_mode=false');
  },
);

test('the last member of a larger cluster is critical', () => {
  const findings = findingsOfOneMember([{ name: 'a' }, { name: 'b' }]);
  expect(findings.map(({ alert }) => alert)).toContain('no_sync_standby');
});

describe('the advice to use quorum mode', () => {
  const advice = (change: Change) => verdictOf(snapshotAfter(change), ['one_named_standby']).findings[0]?.hint;
  const named: Change = CAUSES.one_named_standby;
  const third = (more: object): Change => ({ ...named, c: { key: { ...named.c?.key, ...more } } });

  test('gives the step and its price, through the cluster file if setup made the cluster', () => {
    expect(advice(named)).toMatch(/not promoted automatically.*synchronous_mode=quorum/s);
    expect(advice({ ...named, more: { isFromSetup: true } })).toContain('setup apply');
  });

  test.each<[string, Change]>([
    ['in quorum mode', { ...named, config: { ...config, synchronous_mode: 'quorum' } }],
    ['if the primary may commit alone', { ...named, config: {} }],
    ['if commits wait for both replicas', { ...named, config: { ...config, synchronous_node_count: 2 } }],
    ['while a member is gone', { ...named, c: { isGone: true } }],
    ['with a nosync member', third({ tags: { nosync: true } })],
    ['with a nofailover member', third({ tags: { nofailover: true } })],
    ['with a cascading replica', third({ tags: { replicatefrom: 'b' } })],
    ['with a second site', third({ site: 'west' })],
    ['beside Patroni', third({ kornak: undefined })],
  ])('is not given %s', (_, change) => {
    expect(advice(change)).toBeUndefined();
  });
});
