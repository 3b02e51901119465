import { expect, test } from 'vitest';
import {
  availabilityOf,
  emptyHistory,
  timeText,
  WINDOW_MS,
  withGap,
  withOutage,
} from '../../../src/features/probe/history.ts';
import { probeStatus } from '../../../src/features/probe/current-status.ts';
import type { ProbeHistory } from '../../../src/features/probe/status.ts';

const opened = (history: ProbeHistory, atMs: number) =>
  withOutage(history, { started_at: timeText(atMs), cause: 'test' }, atMs);
const outage = (history: ProbeHistory, fromMs: number, toMs: number) =>
  withOutage(opened(history, fromMs), undefined, toMs);

test('only the part of an outage in the last 24 hours counts, and an open one counts until now', () => {
  const history = opened(outage(emptyHistory(0), 1_000, 9_000), WINDOW_MS);
  expect(availabilityOf(history, WINDOW_MS + 6_000)).toMatchObject({ observedMs: WINDOW_MS, downMs: 9_000 });
  expect(availabilityOf(history, WINDOW_MS + 10_000).outages).toHaveLength(1);
});

test('time without a prober is neither available nor down', () => {
  const history = withGap(opened(emptyHistory(0), 10_000), 20_000, 80_000);
  expect(availabilityOf(history, 100_000)).toMatchObject({ observedMs: 40_000, downMs: 10_000 });
});

test('the time since the last prober stopped is not available either', () => {
  const values = new Map<string, Record<string, unknown>>([
    ['history', emptyHistory(0)],
    ['state', { version: 1, written_at: timeText(5_000), endpoints: [] }],
  ]);
  const { history } = probeStatus({ get: (key) => ({ key, value: values.get(key) ?? {}, revision: 1 }) }, 100_000);
  expect(history && availabilityOf(history, 100_000).observedMs).toBe(5_000);
});

test('a flapping cluster keeps a bounded history, and its true availability', () => {
  let history = emptyHistory(0);
  for (let atMs = 0; atMs < 600_000; atMs += 2_000) history = outage(history, atMs + 1_000, atMs + 2_000);
  expect(history.outages).toHaveLength(100);
  expect(availabilityOf(history, 600_000)).toMatchObject({ observedMs: 200_000, downMs: 100_000 });
});

test('a prober whose clock is behind records no negative or overlapping outage', () => {
  const history = outage(outage(emptyHistory(0), 5_000, 9_000), 6_000, 7_000);
  expect(availabilityOf(history, 10_000).downMs).toBe(4_000);
});
