import { expect, test } from 'vitest';
import { exposition } from '../../../src/api/metrics/exposition.ts';
import { Meter } from '../../../src/api/metrics/meter.ts';
import { OWN_METRICS, readingOf } from '../../../src/api/metrics/own-metrics.ts';
import { PATRONI_METRICS } from '../../../src/api/metrics/patroni-metrics.ts';
import { situationOf } from '../../../src/api/status/situation.ts';
import { aPrimary, aSnapshot, aStandby, aView, HELD, NOW_MS, type Told, TWO } from './snapshots.ts';

const situation = (told: Told) => situationOf(aSnapshot({ view: aView(TWO), ...told }), NOW_MS);
const samples = (told: Told) =>
  exposition(PATRONI_METRICS, situation(told), {})
    .match(/(?<=^patroni_).*/gm)
    ?.map((it) => it.replace('{}', ''));

test("Patroni's metrics are present, in Patroni's order", () => {
  expect(samples({ sql: aPrimary(), lease: HELD })?.map((line) => line.split(' ')[0])).toEqual(
    `version postgres_running postmaster_start_time primary xlog_location standby_leader replica sync_standby
    quorum_standby xlog_received_location xlog_replayed_location xlog_replayed_timestamp xlog_paused
    postgres_streaming postgres_in_archive_recovery postgres_server_version cluster_unlocked
    failsafe_mode_is_active failsafe_mode_enabled failsafe_member postgres_timeline dcs_last_seen pending_restart
    is_paused postgres_state failover_priority`.split(/\s+/),
  );
});

test.each<[string, Told, string[]]>([
  [
    'a primary',
    { sql: aPrimary(), lease: HELD },
    ['version 040104', 'primary 1', 'replica 0', 'postgres_state 5', `xlog_location ${aPrimary().flushLsn}`],
  ],
  [
    'a replica',
    { sql: aStandby(), tags: { nofailover: true } },
    ['replica 1', 'postgres_streaming 1', 'xlog_location 0', 'failover_priority 0'],
  ],
  [
    'a member without SQL or store',
    { view: undefined },
    ['postgres_running 0', 'postmaster_start_time 0', 'cluster_unlocked 1'],
  ],
])('%s', (_, told, some) => expect(samples(told)).toEqual(expect.arrayContaining(some)));

test('the streaming metric is omitted while SQL fails', () => expect(samples({})?.join()).not.toContain('streaming'));

test('labels are escaped', () => {
  expect(exposition(PATRONI_METRICS, situation({}), { name: 'a"\\\n' })).toContain(String.raw`{name="a\"\\\n"}`);
});

test('each cycle is counted, and each event once', () => {
  const meter = new Meter();
  const events = [
    { kind: 'leader.gone', member: 'a', wallAt: '', atMs: 0, rule: 'X', text: '', evidence: {} },
  ] as const;
  for (const beganMs of [1, 30])
    meter.countCycle(aSnapshot({ snapshot: { rule: 'L10', events, timing: { dueMs: 0, beganMs } } }));
  expect(exposition(OWN_METRICS, readingOf(situation({}), meter), {}).split('\n')).toEqual(
    expect.arrayContaining([
      'kornak_decisions_total{rule="L10"} 2',
      'kornak_events_total{kind="leader.gone"} 1',
      'kornak_loop_delay_seconds_bucket{le="0.025"} 1',
      'kornak_loop_delay_seconds_bucket{le="0.05"} 2',
    ]),
  );
});
