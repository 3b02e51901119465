import { expect, test } from 'vitest';
import { byCause, verdictOf } from '../../../src/features/health/verdict.ts';
import { CAUSES, snapshotAfter } from '../../support/health-cases.ts';

test('a failed index comes first, and explains why clients are rejected', () => {
  const concerns = [{ kind: 'reindex', detail: 'the rebuild has failed: index public.search' }] as const;
  const snapshot = snapshotAfter({
    ...CAUSES.writes_failing,
    a: { key: { kornak: { protocol: 1, can: [], concerns } } },
  });
  const [first] = byCause(verdictOf(snapshot).findings);
  expect(first?.cause.summary).toContain('index public.search');
  expect(first?.consequences.map(({ alert }) => alert)).toContain('writes_failing');
});
