import { expect, test } from 'vitest';
import { valueCell } from '../../../src/ctl/commands/query/query.ts';
import { printedRows } from '../../../src/ctl/output/print-rows.ts';

const BOOL = 16;
const TEXT = 25;
const FLOAT4 = 700;
const FLOAT8 = 701;
const NUMERIC = 1700;

test.each([
  ['0.25', FLOAT4, 0.25, '0.25'],
  ['1e-07', FLOAT8, 1e-7, '1e-07'],
  ['NaN', FLOAT8, 'NaN', 'NaN'],
  ['-Infinity', FLOAT8, '-Infinity', '-Infinity'],
  [null, FLOAT8, null, ''],
  ['0.25', TEXT, '0.25', '0.25'],
  ['0.10', NUMERIC, '0.10', '0.10'],
  [true, BOOL, true, 'True'],
])('query prints %j of type %i as %j in JSON and as %j in tsv', (value, type, json, tsv) => {
  const result = { columns: [{ title: 'v' }], rows: [[valueCell(value, type)]] };
  expect(JSON.parse(printedRows('json', result))).toEqual([{ v: json }]);
  expect(printedRows('tsv', result)).toBe(`v\n${tsv}`);
});
