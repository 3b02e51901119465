import { expect, test } from 'vitest';
import { IMPORT_ERRORS as ERRORS } from '../../../src/errors/features/import.ts';
import type { Relation } from '../../../src/features/import/check/inventory.ts';
import {
  type RelationFinding,
  judgeRows,
  judgeSequence,
  judgeView,
  problemsOf,
} from '../../../src/features/import/check/verdict.ts';
import { reusableComparison } from '../../../src/features/import/follow/continuity.ts';

const ORDERS: Relation = {
  key: 'orders',
  name: 'public.orders',
  schema: 'public',
  kind: 'table',
  extension: null,
  filter: null,
  columns: ['id'],
  generated: ['gross', 'words'].map((column) => ({ column, name: `public.orders.${column}` })),
  bytes: 8192,
  isReadable: true,
  file: '1',
  writes: 0,
};

function codesOf(findings: readonly RelationFinding[], ...accepted: string[]): readonly string[] {
  const survey = { excludedRelations: [], omittedExtensions: [], signature: { omittedSchemas: [] } };
  const check = { relations: [ORDERS], findings, durationMs: 0 };
  return problemsOf({ request: { accept_missing: accepted }, survey }, check).map(({ code }) => code);
}

test('a relation that nothing has compared counts as lost', () => {
  expect(codesOf([])).toEqual([ERRORS.differs.code]);
});

test("a faulty copy is accepted only by the table's own name", () => {
  const findings = [judgeRows({ theirs: ORDERS, ours: ORDERS }, { checksum: '2:5' }, { checksum: '1:3' })];
  expect([codesOf(findings, 'public'), codesOf(findings, 'public.orders')]).toEqual([[ERRORS.differs.code], []]);
});

test("a generated column's name accepts a difference in that column alone", () => {
  const source = { checksum: '2:5', generated: { gross: '1', words: '1' } };
  const codes = (found: object, ...accepted: string[]) =>
    codesOf([judgeRows({ theirs: ORDERS, ours: ORDERS }, source, { ...source, ...found })], ...accepted);
  const gross = { generated: { gross: '2', words: '1' } };
  expect(codes({})).toEqual([]);
  expect(codes(gross)).toEqual([ERRORS.generatedDiffers.code]);
  expect(codes(gross, 'public.orders.gross')).toEqual([]);
  expect(codes({ generated: { gross: '2', words: '2' } }, 'public.orders.gross')).toEqual([
    ERRORS.generatedDiffers.code,
  ]);
  expect(codes({ ...gross, checksum: '2:6' }, 'public.orders.gross')).toEqual([ERRORS.differs.code]);
});

test("an extension's built-in rows may differ only between its versions", () => {
  const of = (version: string): Relation => ({ ...ORDERS, isBuiltIn: true, extension: { name: 'postgis', version } });
  const judged = ['3.3', '3.5'].map((version) =>
    judgeRows({ theirs: of('3.3'), ours: of(version) }, { checksum: '2:5' }, { checksum: '2:6' }),
  );
  expect(judged).toMatchObject([{ isLoss: true }, { isLoss: false, state: 'different' }]);
});

test.each([
  [5n, 5n, 5n, { state: 'equal', isLoss: false }],
  [5n, 6n, 9n, { state: 'different', isLoss: false }],
  [-5n, -6n, -9n, { state: 'different', isLoss: false }],
  [5n, 1n, 9n, { state: 'different', isLoss: true }],
  [5n, 6n, 5n, { state: 'different', isLoss: true }],
])('a sequence at %s is copied as %s, and is then at %s', (before, here, after, expected) => {
  expect(judgeSequence(ORDERS, before, here, after)).toMatchObject(expected);
});

test.each([
  [9, 3, false],
  [0, 0, false],
  [9, 0, true],
  [undefined, 0, true],
])('a view of %s rows is refreshed to %s', (sourceRows, rows, isLoss) => {
  expect(judgeView(ORDERS, sourceRows, rows).isLoss).toBe(isLoss);
});

test.each([
  [600_000, '2030-01-01T23:00:00Z', true],
  [600_000, '2030-01-02T01:00:00Z', false],
  [60_000, '2030-01-01T00:01:00Z', false],
])('a comparison of %i ms counts at %s: %s', (durationMs, now, counts) => {
  const comparison = { endedAt: '2030-01-01T00:00:00Z', durationMs, findings: [] };
  expect(reusableComparison({ comparison }, now) !== undefined).toBe(counts);
});
