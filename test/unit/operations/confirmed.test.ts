import { expect, test } from 'vitest';
import { unconfirmedLines } from '../../../src/client/operations/confirmed.ts';

test.each([
  ['pg2 has 900 MB of WAL left', 'pg2 has 1.2 GB of WAL left'],
  ['It stops for about 55 s.', 'It stops for about 2 min 5 s.'],
  ['It has 3 sessions', 'It has 14 sessions'],
  ['WAL to 0000000100000000000000FF, at 0/FF000028', 'WAL to 000000010000000100000000, at 1/28'],
])('"%s" covers "%s"', (confirmed, current) => {
  expect(unconfirmedLines([current], [confirmed])).toEqual([]);
});

test.each([
  ['Restart pg2', 'Restart pg3'],
  ['Restart node-2', 'Restart node-3'],
  ['Restart 2a', 'Restart 3a'],
  ['Would release 20260101-020000F', 'Would release 20260108-020000F'],
  ['every commit since 2026-01-01', 'every commit since 2026-01-08'],
])('"%s" does not cover "%s"', (confirmed, current) => {
  expect(unconfirmedLines([current], [confirmed])).toEqual([current]);
});
