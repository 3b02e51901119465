// The room that a rebuild needs for its WAL, and when an elected standby may trust its survey.
import { expect, test, vi } from 'vitest';
import type { StandbyStatus } from '../../../src/core/model/local-postgres.ts';
import { known } from '../../../src/core/model/seen.ts';
import { PromotionCheck } from '../../../src/postgres/jobs/collations/promotion-check.ts';
import { assertWalRoom, walGrowth } from '../../../src/postgres/jobs/collations/wal-room.ts';
import { at, standby } from '../../support/core-builders.ts';

const USUAL = { heldBytes: 4, usualBytes: 10, slot: null, slotLimitBytes: -1, isArchiveFailing: false };

test.each([
  [{}, 6],
  [{ heldBytes: 20 }, 0],
  [{ slot: 'feed' }, 100],
  [{ slot: 'feed', slotLimitBytes: 30 }, 36],
  [{ isArchiveFailing: true, slotLimitBytes: 30 }, 100],
])('with %j, pg_wal keeps %i of 100 bytes', (more, bytes) => {
  expect(walGrowth({ ...USUAL, ...more }, 100).bytes).toBe(bytes);
});

test('indexes on another disk need room for their WAL only if it is retained', async () => {
  const check = (slot: string | null): Promise<void> =>
    assertWalRoom(() => Promise.resolve([{ ...USUAL, slot, dir: '.' }]), [{ bytes: 2 ** 60, device: -1 }]);
  await check(null);
  await expect(check('feed')).rejects.toThrow('replication slot feed');
});

test.each<[string, Partial<StandbyStatus>, number, string]>([
  ['all WAL is replayed', {}, 0, 'repeat'],
  ['WAL may still arrive', { receiverRuns: true }, 5_000, 'wait'],
  ['a little WAL is left', { receivedLsn: at(8192) }, 100, 'wait'],
  ['that is part of a record', { receivedLsn: at(8192) }, 1_000, 'repeat'],
  ['that is a whole record', { receivedLsn: at(2000) }, 5_000, 'wait'],
  ['replay is blocked', { receivedLsn: at(2000), replayStall: 'blocked' }, 1_000, 'forget'],
  ['replay takes too long', { replayedAll: false }, 30_000, 'forget'],
])('the survey before a promotion, if %s', (_, more, afterMs, expected) => {
  let action = 'wait';
  const survey = { isCurrent: true, repeat: () => (action = 'repeat'), forget: () => (action = 'forget') };
  const { sql } = standby({
    receiverRuns: false,
    upstream: undefined,
    receivedLsn: at(1000),
    replayedLsn: at(1000),
    ...more,
  });
  const check = new PromotionCheck(survey, vi.fn<() => void>(), 0);
  for (const nowMs of [0, afterMs]) check.advance(known(sql) as StandbyStatus, nowMs);
  expect(action).toBe(expected);
});
