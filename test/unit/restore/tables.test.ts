import { expect, test } from 'vitest';
import { destinationsOf, type Table } from '../../../src/features/dump/earlier/destinations.ts';
import { runCtl } from '../ctl/run-ctl.ts';

test.each([
  ['--latest --database shop', '--database needs --table'],
  ['--latest --as old', '--as needs --table'],
  ['--latest --exclude-object x', '--exclude-object needs --table'],
  ['--latest --table orders', '--table needs --database'],
  ['--table orders --database shop', 'give exactly one of --to-time'],
  ['--latest --database shop --table a --table b --as c', 'give one --as for each --table'],
  ['--latest --database shop --table a --inspect', '--inspect does not apply to --table'],
  ['--latest --database shop --table a --overwrite pg2', '--overwrite does not apply to --table'],
  ['--undo --table a', '--undo cannot be combined with --table'],
])('restore %s is refused before any member is asked', async (flags, reason) => {
  const { session } = await runCtl(['restore', '--force', '--json', ...flags.split(' ')]);
  expect(JSON.parse(session.terminal.text)).toMatchObject({
    code: 'KN0201',
    error: expect.stringContaining(reason) as string,
  });
});

const NOW = new Date('2024-01-16T12:00:00Z');
const ORDERS: Table = {
  oid: '1',
  schema: 'public',
  name: 'orders',
  kind: 'r',
  owner: 'shop',
  hasRowSecurity: false,
  forcesRowSecurity: false,
};
const COUPONS = { schema: 'public', name: 'coupons' };

test.each([
  [ORDERS, undefined, 'orders_restored_20240116_120000'],
  [ORDERS, 'public."Old orders"', 'Old orders'],
  [COUPONS, undefined, undefined],
  [COUPONS, 'coupons', undefined],
  [COUPONS, 'old', 'old'],
])('only a table that is gone keeps its name: %#', (table, as, expected) => {
  expect(destinationsOf([{ table, as }], [ORDERS], NOW)[0]?.as).toBe(expected);
});

test.each([
  [[{ table: ORDERS, as: 'orders' }], 'already exists'],
  [[{ table: ORDERS, is_gone: true }], 'already exists'],
  [[{ table: ORDERS, as: 'coupons' }, { table: COUPONS }], 'already exists'],
  [[{ table: ORDERS }, { table: ORDERS }], 'twice'],
  [[{ table: ORDERS, as: 'other.orders' }], 'its own schema'],
  [[{ table: ORDERS, as: 'é'.repeat(32) }], 'longer than 63 bytes'],
])('a name that cannot be used is refused: %#', (wanted, reason) => {
  expect(() => destinationsOf<typeof COUPONS>(wanted, [ORDERS], NOW)).toThrow(reason);
});
