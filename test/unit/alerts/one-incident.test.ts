// Which alerts open an incident at PagerDuty.
import { expect, test } from 'vitest';
import { type Incident, STAGE } from '../../../src/features/alerts/ledger/ledger.ts';
import { withQueued } from '../../../src/features/alerts/ledger/queue.ts';
import { incident, ledger } from '../../support/alert-builders.ts';

const SENT = { c: STAGE.firingSent };

const alert = (name: Incident['alert'], startedS: number, more: Partial<Incident> = {}): Incident =>
  incident({ id: name, alert: name, member: '', startedMs: 1_000 * startedS, stages: {}, ...more });

function queued(incidents: readonly Incident[], nowS: number, type: 'pagerduty' | 'webhook' = 'pagerduty'): string[] {
  const result = withQueued(ledger({ incidents }), [{ id: 'c', type, minSeverity: 'warning' }], 1_000 * nowS);
  return result.incidents.filter(({ stages }) => stages['c'] === STAGE.queued).map(({ id }) => id);
}

test('alerts that begin together open one incident, for the most urgent of them', () => {
  const alerts = [alert('etcd_unreachable', 0), alert('no_primary', 10), alert('writes_failing', 11)];
  expect(queued(alerts, 20)).toEqual(['no_primary']);
  expect(queued(alerts, 20, 'webhook')).toHaveLength(3);
});

test('a cause that fires after its consequence opens none', () => {
  expect(queued([alert('writes_failing', 1, { stages: SENT }), alert('proxy_failing', 0)], 15)).toEqual([]);
});

test('a more urgent alert opens its own, and so does one that begins much later', () => {
  expect(queued([alert('disk_full', 0, { stages: SENT }), alert('no_primary', 60)], 65)).toEqual(['no_primary']);
  expect(queued([alert('proxy_failing', 0, { stages: SENT }), alert('no_primary', 121)], 126)).toEqual(['no_primary']);
});

test('an alert that outlasts the first opens its own after a minute, and one that begins after its end at once', () => {
  const ended = alert('no_primary', 0, { stages: SENT, resolvedMs: 30_000 });
  expect(queued([ended, alert('etcd_unreachable', 0)], 89)).toEqual([]);
  expect(queued([ended, alert('etcd_unreachable', 0)], 90)).toEqual(['etcd_unreachable']);
  expect(queued([ended, alert('commits_blocked', 31)], 46)).toEqual(['commits_blocked']);
});

test('a lost member stands for its consequences, and no warning about something else stands for it', () => {
  const down = alert('member_down', 30, { member: 'c' });
  expect(queued([alert('proxy_offline', 3), down], 45)).toEqual(['member_down']);
  for (const name of ['disk_filling', 'lock_queue', 'disk_full', 'member_down'] as const)
    expect(queued([alert(name, 0, { id: 'other', member: 'a', stages: SENT }), down], 45)).toEqual(['member_down']);
  expect(queued([alert('member_down', 22, { id: 'other', member: 'a', stages: SENT }), down], 45)).toEqual([]);
  expect(queued([alert('volume_missing', 0, { member: 'c', stages: SENT }), down], 45)).toEqual([]);
});

test('a warning stays in the incident that replaces a critical one, as after continue-alone', () => {
  const blocked = alert('commits_blocked', 0, { stages: SENT, resolvedMs: 600_000 });
  const alerts = [blocked, alert('member_down', 0, { member: 'c' }), alert('no_sync_standby', 602)];
  expect(queued(alerts, 700)).toEqual(['no_sync_standby']);
});

test('two primaries always open an incident', () => {
  const alerts = [alert('proxy_failing', 0, { stages: SENT }), alert('multiple_primaries', 1)];
  expect(queued(alerts, 15)).toEqual(['multiple_primaries']);
});

test.each([{}, SENT])('a silenced alert stands for no other: %j', (stages) => {
  const silences = [{ id: 's', alert: 'no_primary', member: '', reason: '', endsMs: 99_000, keepMs: 99_000 }];
  const incidents = [alert('no_primary', 0, { stages }), alert('disk_full', 0)];
  const result = withQueued(
    ledger({ incidents, silences }),
    [{ id: 'c', type: 'pagerduty', minSeverity: 'critical' }],
    0,
  );
  expect(result.incidents.map((each) => each.stages)).toEqual([stages, { c: STAGE.queued }]);
});
