import { expect, test } from 'vitest';
import { reportedHistory } from '../../../src/features/probe/current-status.ts';
import { emptyHistory, timeText, withObservation, withWholeOutages } from '../../../src/features/probe/history.ts';
import type { ProbeHistory } from '../../../src/features/probe/status.ts';

/** Times are in seconds. */
function fails(history: ProbeHistory, at: number, { previous = at, worked = at } = {}): ProbeHistory {
  const failing = { sinceMs: 1000 * at, workedMs: 1000 * worked, cause: 'test' };
  return withObservation(history, { atMs: 1000 * at, previousMs: 1000 * previous, failing });
}

function works(history: ProbeHistory, at: number, previous = at): ProbeHistory {
  return withObservation(history, { atMs: 1000 * at, previousMs: 1000 * previous });
}

function secondsOf(history: ProbeHistory | undefined): string {
  const text = (periods: ProbeHistory['outages'] | ProbeHistory['gaps'] = []): string =>
    periods.map((it) => [it.started_at, it.ended_at].map((at) => at && Date.parse(at) / 1000).join('-')).join(' ');
  const { outages, gaps } = history ? withWholeOutages(history) : { outages: [], gaps: [] };
  return `down ${text(outages)}; unknown ${text(gaps)}`;
}

const NEW = emptyHistory(0);

test.each([
  ['begins at a recent success', works(fails(NEW, 10, { worked: 9 }), 12), 'down 9-12; unknown '],
  ['includes the time since an older success', works(fails(NEW, 10, { worked: 5 }), 12), 'down 5-12; unknown 5-10'],
  [
    'includes the time without a prober before it',
    works(fails(NEW, 24, { previous: 10 }), 68),
    'down 10-68; unknown 10-24',
  ],
  ['includes the time without a prober after it', works(fails(NEW, 10), 62, 39), 'down 10-62; unknown 39-62'],
  [
    'lasts through a time without a prober',
    works(fails(fails(NEW, 10), 99, { previous: 11 }), 102),
    'down 10-102; unknown 11-99',
  ],
  ['lasts through a handover', works(fails(fails(NEW, 10), 27, { previous: 20 }), 30), 'down 10-30; unknown '],
  ['does not include a later gap', works(works(fails(NEW, 10), 12), 30, 13), 'down 10-12; unknown 13-30'],
  [
    'that was seen to end is not joined with the next',
    works(fails(works(fails(NEW, 40, { previous: 1 }), 40), 60, { previous: 39 }), 76),
    'down 1-40 40.001-76; unknown 1-40 40.001-60',
  ],
  ['is not made by a quick handover', works(NEW, 13, 10), 'down ; unknown '],
])('an outage %s', (_, history, expected) => {
  expect(secondsOf(history)).toBe(expected);
  expect(secondsOf(withWholeOutages(history))).toBe(expected);
});

test('the pieces that 0.13.0 stored are reported as one outage', () => {
  const period = (fromMs: number, toMs: number) => ({ started_at: timeText(fromMs), ended_at: timeText(toMs) });
  const outages = [period(10_000, 10_115), period(98_530, 102_000)].map((it) => ({ ...it, cause: 'test' }));
  expect(secondsOf({ ...NEW, outages, gaps: [period(10_115, 98_000)] })).toBe('down 10-102; unknown 10.115-98');
});

test.each([
  ['no member probes', NEW, {}, false, 'down ; unknown 5-100'],
  ['no member probes during an outage', fails(NEW, 3), {}, false, 'down 3-; unknown 5-100'],
  ['the prober cannot log in', NEW, { unobserved_since: timeText(2_000) }, true, 'down ; unknown 2-100'],
])('the time is unknown while %s', (_, ...[history, more, hasProber, expected]) => {
  const values = new Map<string, Record<string, unknown> | undefined>([
    ['history', history],
    ['state', { version: 1, written_at: timeText(5_000), endpoints: [], ...more }],
    ['prober', hasProber ? { member: 'a' } : undefined],
  ]);
  const get = (key: string) => {
    const value = values.get(key);
    return value && { key, value, revision: 1 };
  };
  expect(secondsOf(reportedHistory({ get }, 0, 100_000))).toBe(expected);
});

test('a flapping cluster keeps a bounded history, which starts after the outages that it has dropped', () => {
  let history = NEW;
  for (let at = 0; at < 600; at += 2) history = works(fails(history, at + 1), at + 2);
  expect([history.outages.length, history.since]).toEqual([100, timeText(400_000)]);
});

test('a prober whose clock is behind records no negative or overlapping outage', () => {
  expect(secondsOf(works(fails(works(fails(NEW, 5), 9), 6), 7))).toBe('down 5-9; unknown ');
});
