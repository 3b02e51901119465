import { expect, test } from 'vitest';
import { type IndexFindings, reviewIndexes } from '../../../src/features/upgrade/indexes/review.ts';
import type { Affected } from '../../../src/postgres/jobs/collations/affected.ts';

const GB = 1_000_000_000;
const object = (kind: Affected['kind']): Affected => ({ database: 'shop', kind, name: 'x', reason: 'ICU', bytes: 0 });
const sized = (bytes: number) => [{ method: 'btree', indexBytes: bytes, tableBytes: 3 * bytes }];
const SMALL: IndexFindings = {
  request: { to: 18 },
  affected: [object('index')],
  sizes: sized(GB / 100),
  stopMs: 10_000,
  limitMs: 120_000,
  wal: { member: 'a', dir: '/wal', freeBytes: 100 * GB },
};
const LARGE = { sizes: sized(10 * GB) };
const NO_ROOM = { wal: { ...SMALL.wal, freeBytes: GB / 100 } };
const FIRST = { request: { to: 18, reindex_first: true } };
const LATER = { request: { to: 18, reindex_later: true }, sizes: [] };
const STALE = { affected: [object('index'), object('column')] };
const EXCLUSION = { affected: [object('exclusion constraint')] };

test.each<[string, string, Partial<IndexFindings>]>([
  ['a short rebuild', '', {}],
  ['a long stop with nothing to rebuild', '', { affected: [], sizes: [], stopMs: 600_000, ...NO_ROOM }],
  ['a rebuild that outlasts the clients', 'KN0290', LARGE],
  ['a short rebuild after a long pg_upgrade', 'KN0290', { stopMs: 119_900 }],
  ['a long rebuild that was chosen', '', { ...LARGE, ...FIRST }],
  ['no room for the WAL', 'KN0291', NO_ROOM],
  ['no room for a rebuild that was chosen', 'KN0291', { ...NO_ROOM, ...FIRST }],
  ['no room, and a deferred rebuild', '', { ...NO_ROOM, ...LATER }],
  ['a stale column', 'KN0292', STALE],
  ['a stale column, and a deferred rebuild', 'KN0292', { ...STALE, ...LATER }],
  ['an accepted stale column', '', { ...STALE, request: { to: 18, accept_stale: true } }],
  ['an exclusion constraint', '', EXCLUSION],
  ['an exclusion constraint, which a deferred rebuild leaves out', 'KN0292', { ...EXCLUSION, ...LATER }],
])('%s gets the problems "%s"', (_, codes, more) => {
  const { problems } = reviewIndexes({ ...SMALL, ...more });
  expect(problems.map(({ code }) => code).join()).toBe(codes);
});

test('the plan has a time only if something is rebuilt before the start', () => {
  expect(reviewIndexes({ ...SMALL, ...LARGE }).reindexMs).toBeGreaterThan(600_000);
  expect(reviewIndexes({ ...SMALL, ...LATER })).toMatchObject({
    reindexMs: undefined,
    warnings: [expect.stringContaining('wrong answers')],
  });
});
