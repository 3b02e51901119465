import { expect, test } from 'vitest';
import { type Hold, holdFor, HOLDS } from '../../../src/core/operations/holds.ts';
import type { OperationRecord } from '../../../src/core/operations/record.ts';
import { checkResult } from '../../../src/features/alerts/cli/check-result.ts';
import { withHold } from '../../../src/features/alerts/holds.ts';
import type { Incident } from '../../../src/features/alerts/ledger/ledger.ts';
import { type Change, isDue, pendingChanges } from '../../../src/features/alerts/ledger/transitions.ts';
import { ALERT_NAMES, type ConditionName, CONDITIONS } from '../../../src/features/health/catalog.ts';
import { alertSettings, healthyView, incident, ledger, located, probe } from '../../support/alert-builders.ts';

const SETTINGS = alertSettings();
const SWITCHOVER = holdFor('switchover', { members: ['a'] });
const RESTART = holdFor('member restart', { members: ['b'], estimateMs: 90_000 });

function operation(hold: Hold | undefined, state: OperationRecord['state'] = 'running'): OperationRecord {
  const record = { version: 1, id: '1', kind: 'switchover', member: 'a', state, hold } as const;
  return { ...record, started_at: '', requested_by: 'alice', excludes: [] };
}

/** The second in which the alert of a lasting problem fires. */
function firesAt(alert: ConditionName, member: string, recordAt: (second: number) => OperationRecord): number {
  const verdict = { findings: [{ alert, member, summary: '' }], covers: () => true };
  let pending: readonly Change[] = [];
  for (let second = 0; second < 4_000; second += 1) {
    const nowMs = second * 1_000;
    pending = pendingChanges(ledger(), verdict, pending, nowMs).map((each) =>
      withHold(each, [recordAt(second)], nowMs),
    );
    if (pending.some((change) => isDue(change, SETTINGS, nowMs))) return second;
  }
  return Infinity;
}

test.each<[string, ConditionName, string, number, OperationRecord]>([
  ['a switchover', 'no_primary', '', 30, operation(SWITCHOVER)],
  ['a restart of b', 'member_down', 'b', 90, operation(RESTART)],
  ['a restart of b', 'member_down', 'c', 15, operation(RESTART)],
  ['a restart of b', 'no_primary', '', 5, operation(RESTART)],
  ['a rebuild of the replicas', 'no_primary', '', 5, operation(holdFor('replica rebuild'))],
  ['a switchover', 'commits_blocked', '', 30, operation(SWITCHOVER)],
  ['a restart of b', 'commits_blocked', '', 15, operation(RESTART)],
  ['a restart of b', 'no_sync_standby', '', 90, operation(RESTART)],
  ['a restart of b', 'etcd_member_down', '', 15, operation(RESTART)],
  ['an update between two restarts', 'outdated_binary', 'b', 3600, { ...operation(undefined), kind: 'setup' }],
  ['a restart of etcd', 'etcd_member_down', '', 600, operation(holdFor('host restart'))],
  ['a restart of keepalived', 'keepalived_stopped', 'b', 600, operation(holdFor('host restart'))],
  ['a restart of b', 'wal_at_risk', 'b', 0, operation(RESTART)],
  ['a phase without a hold', 'no_primary', '', 5, operation(undefined)],
  ['an operation whose owner is dead', 'no_primary', '', 5, operation(SWITCHOVER, 'interrupted')],
  ['an unreadable hold', 'no_primary', '', 5, operation({ ...SWITCHOVER, limit_ms: 'long' as never })],
])('during %s, %s %s fires after %i s', (...[, alert, member, second, record]) => {
  expect(firesAt(alert, member, () => record)).toBe(second);
});

test.each<ConditionName>([
  'multiple_primaries',
  'disk_filling',
  'etcd_unreachable',
  'etcd_quota',
  'wraparound',
  'wraparound_imminent',
])('no record can hold %s back', (alert) => {
  expect(firesAt(alert, '', () => operation({ ...RESTART, alerts: [alert] }))).toBe(
    firesAt(alert, '', () => operation(undefined)),
  );
});

test.each(Object.keys(HOLDS) as (keyof typeof HOLDS)[])(
  'the phase "%s" names only alerts that can be held',
  (phase) => {
    const { alerts, member_alerts: memberAlerts } = holdFor(phase);
    expect(ALERT_NAMES.filter((name) => CONDITIONS[name].isNeverHeld !== true)).toEqual(
      expect.arrayContaining([
        ...alerts,
        ...memberAlerts,
        ...ALERT_NAMES.flatMap((name) => CONDITIONS[name].heldWith ?? []),
      ]),
    );
  },
);

test('a problem that outlasts the operation gets its usual delay from then', () => {
  expect(firesAt('member_down', 'b', (second) => operation(RESTART, second <= 40 ? 'running' : 'succeeded'))).toBe(55);
});

test('each phase of an operation has its own limit, but a second operation does not extend a hold', () => {
  const stop = holdFor('cluster stop');
  const rebuild = holdFor('replica rebuild', { estimateMs: 100_000 });
  expect(firesAt('member_down', 'b', (second) => operation(second < 200 ? stop : rebuild))).toBe(300);
  expect(firesAt('no_primary', '', (second) => ({ ...operation(SWITCHOVER), id: String(second) }))).toBe(30);
});

test('check shows a held problem, and counts it once its alert has fired', () => {
  const check = (incidents: readonly Incident[]) => {
    const seen = { version: 1, member: 'b', seesPrimary: false, findings: [], channels: [] } as const;
    return checkResult(located(healthyView({ leader: undefined }), [operation(SWITCHOVER)]), [
      { probe: probe('b'), report: { ...seen, replicaLagBytes: 1, ledger: ledger({ incidents }) } },
    ]);
  };
  expect(check([])).toMatchObject({
    state: 'OK',
    summary: 'main: no_primary is expected during the switchover',
    held: [{ alert: 'no_primary', held_by: { operation: '1' } }],
  });
  expect(check([incident()])).toMatchObject({ state: 'CRITICAL', held: [] });
});
