import { expect, test } from 'vitest';
import type { ServerTroubleKind } from '../../../src/core/model/healing.ts';
import { seen } from '../../../src/core/model/seen.ts';
import { RefusedReceiver } from '../../../src/postgres/observe/health/refused-receiver.ts';
import { standbyStatus } from '../../support/core-builders.ts';
import { realClock } from '../../support/real-clock.ts';

const STREAMING = standbyStatus({
  receiver: { status: 'streaming', upstream: undefined, slot: undefined, timeline: 1 },
});

/** The filtered status of a receiver that is reported as streaming at each time, given the last error in the log. */
function statusesAt(...looks: readonly (readonly [atMs: number, output: ServerTroubleKind | undefined])[]) {
  let nowMs = 0;
  const receiver = new RefusedReceiver({ ...realClock, bootMs: () => nowMs });
  return looks.map(([atMs, kind]) => {
    nowMs = atMs;
    const sql = receiver.filter(seen(STREAMING, atMs), kind && { kind, text: '' });
    return sql.kind === 'seen' && sql.value.kind === 'standby' ? sql.value.receiver?.status : undefined;
  });
}

test.each(['walRemoved', 'diverged'] as const)('after %s a receiver counts as streaming only after 2 s', (output) => {
  expect(statusesAt([0, output], [1_999, output], [2_000, output])).toEqual(['starting', 'starting', 'streaming']);
});

test('each refusal restarts the delay', () => {
  expect(statusesAt([0, 'diverged'], [1_000, undefined], [2_500, 'diverged'])).toEqual([
    'starting',
    'streaming',
    'starting',
  ]);
});

test('after a failed login a receiver counts as streaming at once', () => {
  expect(statusesAt([0, 'credentials'])).toEqual(['streaming']);
});
