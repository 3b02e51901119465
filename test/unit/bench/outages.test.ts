import { expect, test } from 'vitest';
import type { Entry } from '../../../bench/journal.ts';
import { scheduleOf, type Wanted } from '../../../bench/outages/schedule.ts';
import { outageTables } from '../../../bench/outages/tables.ts';

const FULL: Wanted = {
  products: ['kornak', 'patroni'],
  runs: 10,
  peerRuns: 2,
  only: [],
  baseline: '/base',
  mode: undefined,
  addsPlain: false,
  isPeerAtOnce: false,
};

function eventsOf(wanted: Wanted): readonly string[] {
  return scheduleOf(wanted).flatMap((blocks) =>
    blocks.flatMap(({ subject, rounds }) => rounds.map((round) => `${subject.title} ${round}`)),
  );
}

test('both builds get their main events equally early, so that drift favors neither', () => {
  const events = eventsOf(FULL);
  const places = (event: string): readonly number[] => events.flatMap((each, at) => (each === event ? [at] : []));
  const sum = (event: string): number => places(event).reduce((a, b) => a + b, 0);
  for (const id of ['switchover', 'killed', 'power']) {
    expect([places(`Kornak ${id}`).length, places(`Baseline ${id}`).length]).toEqual([10, 10]);
    expect(sum(`Kornak ${id}`)).toBe(sum(`Baseline ${id}`));
  }
});

test("only Patroni's power cuts share the machine with another cluster, and no event is left out for that", () => {
  const atOnce = { ...FULL, isPeerAtOnce: true };
  const shared = scheduleOf(atOnce).flatMap((blocks) => (blocks.length > 1 ? blocks : []));
  expect(shared.map(({ subject, rounds }) => `${subject.title} ${rounds[0]}`)).toEqual([
    'Patroni power',
    'Patroni power-bulk',
    'Patroni power-etcd',
  ]);
  expect(eventsOf(atOnce).toSorted()).toEqual(eventsOf(FULL).toSorted());
});

function kill(subject: string, waitMs: number): Entry {
  const stamp = { at: '', command: '', machine: '', product: '', version: '', load: 0 };
  const tallies = [waitMs, waitMs + 1_000].map((ms) => ({ waitMs: ms, failedLogins: 0, cutSessions: 1 }));
  return { ...stamp, figure: 'outages', subject, outage: 'killed', tallies, standstillMs: waitMs / 2, steps: {} };
}

test("the tables give medians, and divide them by the baseline's", () => {
  const lines = outageTables([...[900, 1_000, 5_000].map((ms) => kill('Kornak', ms)), kill('Baseline', 2_000)]);
  expect(lines).toContain('| PostgreSQL is killed | Kornak | 3 | 1.00 (5.00) | 2.00 (6.00) | 0.50 (2.50) |');
  expect(lines).toContain('| PostgreSQL is killed | 0.50 | 0.67 | 0.50 |');
});
