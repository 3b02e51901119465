import { expect, test } from 'vitest';
import { sessionMemoryBytes, sessionMemoryLimitFrom } from '../../../src/core/settings/session-memory.ts';
import { childFromTitle } from '../../../src/postgres/access/processes/server-children.ts';
import { withoutLiterals } from '../../../src/postgres/access/sql/without-literals.ts';

const MIB = 2 ** 20;

test('the memory limit is auto, off or a size that a session can live with', () => {
  expect(['auto', 'off', false, '1GB'].map(sessionMemoryLimitFrom)).toEqual(['auto', 'off', 'off', 1024 * MIB]);
  for (const value of [512, '64MB', '4 gigs', '-1GB', true, {}]) expect(sessionMemoryLimitFrom(value)).toBeUndefined();
});

test.each([
  ['auto', 16_384, 4_096, 1_024, 8_832],
  ['auto', 512, 128, 64, 256],
  ['auto', 4_096, 1_024, 2_048, 4_100],
  [150 * MIB, 16_384, 128, 64, 150],
  [150 * MIB, 16_384, 4_096, 1_024, 2_052],
] as const)('%s with %i MB, %i MB of buffers and %i MB for maintenance is %i MB', (limit, ...sizes) => {
  const [machineBytes = 0, sharedBytes = 0, workBytes = 0, expected] = sizes.map((mb) => mb * MIB);
  expect(sessionMemoryBytes(limit, { machineBytes, sharedBytes, workBytes, inheritedBytes: 4 * MIB })).toBe(expected);
});

test.each([
  ['postgres: main: app shop ::1(5123) SELECT', { isService: false, user: 'app', database: 'shop' }],
  ['postgres: archiver shop [local] idle', { isService: false, user: 'archiver', database: 'shop' }],
  ['postgres: startup: my app shop [local] idle', { isService: false }],
  ['postgres: main: pg_cron', { isService: false }],
  ['postgres: main: walsender feed 10.0.0.2(5123) streaming 0/1', { isService: true }],
  ['postgres: main: startup recovering 000000010000000000000003', { isService: true }],
  ['postgres: main: autovacuum worker shop', { isService: true }],
  ['/usr/bin/postgres -D /data', undefined],
])('%s', (title, child) => {
  expect(childFromTitle(title)).toEqual(child);
});

test.each([
  [`select 'it''s', 1.5e+3, 0x1F, $1 from t2 where "a'1" = -7`, `select ?, ?, ?, $1 from t2 where "a'1" = -?`],
  ["select $a$ $A$ ' secret $a$, $$secret$$, a$b", 'select ?, ?, a$b'],
  ["select -- it's secret\n 'secret' /* don't */, x", 'select ? , x'],
  ["alter role a password 'secr", 'alter role a password …'],
  ['do $$ secr', 'do …'],
  [String.raw`select E'a\' secret', 'secret'`, 'select E…'],
  [String.raw`select 'a\\', '\d'`, 'select ?, ?'],
  ['select /* /* */ secret */ 1', 'select …'],
])('%j has no values', (statement, expected) => {
  expect(withoutLiterals(statement)).toBe(expected);
});
