import { expect, test } from 'vitest';
import type { ServerTroubleKind } from '../../../src/core/model/healing.ts';
import { seen } from '../../../src/core/model/seen.ts';
import { RefusedReceiver } from '../../../src/postgres/diagnosis/refused-receiver.ts';
import { standbyStatus } from '../../support/core-builders.ts';
import { realClock } from '../../support/real-clock.ts';

const STREAMING = standbyStatus({
  receiver: { status: 'streaming', upstream: undefined, slot: undefined, timeline: 1 },
});

/** What is believed of a receiver that is told as streaming at each of these moments, the log's last word being as given. */
function believed(...looks: readonly (readonly [atMs: number, said: ServerTroubleKind | undefined])[]) {
  let nowMs = 0;
  const receiver = new RefusedReceiver({ ...realClock, bootMs: () => nowMs });
  return looks.map(([atMs, kind]) => {
    nowMs = atMs;
    const sql = receiver.believed(seen(STREAMING, atMs), kind && { kind, text: '' });
    return sql.kind === 'seen' && sql.value.kind === 'standby' ? sql.value.receiver?.status : undefined;
  });
}

test.each(['walRemoved', 'diverged'] as const)(
  'after %s a receiver is believed once it has streamed for 2 s',
  (said) => {
    expect(believed([0, said], [1_999, said], [2_000, said])).toEqual(['starting', 'starting', 'streaming']);
  },
);

test('each refusal is doubted anew', () => {
  expect(believed([0, 'diverged'], [1_000, undefined], [2_500, 'diverged'])).toEqual([
    'starting',
    'streaming',
    'starting',
  ]);
});

test('one that could not log in before is believed at once', () => {
  expect(believed([0, 'credentials'])).toEqual(['streaming']);
});
