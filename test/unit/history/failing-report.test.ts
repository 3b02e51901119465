import { expect, test } from 'vitest';
import { detailKey, type Details } from '../../../src/features/history/details.ts';
import { SLICE_MS } from '../../../src/features/history/tiers.ts';
import type { QueryUsage } from '../../../src/features/history/usage.ts';
import { queryUsage, reportOf, sliceOf, START } from '../../support/mock-history.ts';

const MESSAGE = 'no partition of relation "sales" found for row';

/** A minute of orders, and then one in which `seen` is what the samples show of their statement. */
function reportAfter(seen: (step: number) => readonly QueryUsage[], now: Details, before: Details = {}) {
  const counts = { ms: SLICE_MS, transactions: 100 };
  const pg1 = Array.from({ length: 12 }, (_, step) =>
    sliceOf(START + (step - 6) * SLICE_MS, step < 6 ? [queryUsage('order', 100, 0.1)] : seen(step - 6), {
      details: { counts, ...(step < 6 ? before : now) },
    }),
  );
  return reportOf({ pg1 }, 6);
}

const unfinished = (ms: number): QueryUsage => ({ ...queryUsage('order', 0, 0), waits: { CPU: ms } });

test('the report quotes the error, and a statement that fails at once is not slow', async () => {
  const details = { errors: { other: 100 }, messages: { [detailKey('other', MESSAGE)]: 100 } };
  const { findings, queries } = await reportAfter((step) => (step < 2 ? [unfinished(1_000)] : []), details);
  expect(findings.map(({ summary }) => summary)).toEqual([
    `600 requests failed, up from 0. The error was: ${MESSAGE}.`,
  ]);
  expect(queries[0]?.change).toBeNull();
});

test.each(['timeout', 'other'])('a statement that runs long is still slow beside errors of kind %s', async (kind) => {
  const { findings } = await reportAfter(() => [unfinished(20_000)], { errors: { [kind]: 10 } });
  expect(findings.map((finding) => finding.kind)).toContain('slower');
});

test('errors are not said to be up from a larger number', async () => {
  const { verdict } = await reportAfter(() => [], { errors: { deadlock: 30 } }, { errors: { constraint: 40 } });
  expect(verdict?.summary).toContain('180 errors of one kind, up from 0');
});

test.each([
  [SLICE_MS, 'worse', ['connections']],
  [-SLICE_MS, 'same', []],
])('a proxy that filled up at %i ms makes the period %s', async (atMs, state, kinds) => {
  const pg1 = Array.from({ length: 12 }, (_, step) => sliceOf(START + (step - 6) * SLICE_MS, []));
  const marks = [{ at_ms: START + atMs, kind: 'alert', text: 'alert proxy_full' }];
  const { verdict, findings } = await reportOf({ pg1 }, 6, { marks });
  expect([verdict?.state, findings.map(({ kind }) => kind)]).toEqual([state, kinds]);
});
