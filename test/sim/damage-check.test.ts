// Which commits of a winner with damaged WAL the checker leaves unprotected.
import { expect, test } from 'vitest';
import { DamageCheck } from '../../sim/check/damage-check.ts';

test.each([
  { confirmedAheadLsn: 0, lsn: 50, isExcused: false },
  { confirmedAheadLsn: 80, lsn: 80, isExcused: true },
  { confirmedAheadLsn: 80, lsn: 81, isExcused: false },
  { confirmedAheadLsn: 200, lsn: 101, isExcused: false },
])('with $confirmedAheadLsn confirmed too early, a commit at $lsn is excused: $isExcused', (row) => {
  const host = { server: { sync: { confirmedAheadLsn: row.confirmedAheadLsn } } } as never;
  const flushed = { lsn: 100 } as never;
  const check = new DamageCheck(expect.unreachable);
  check.note({ host, files: {} as never, flushed, wentBackwards: false }, flushed);
  expect(check.mayBeWronglyConfirmed(host, { lsn: row.lsn } as never)).toBe(row.isExcused);
});
