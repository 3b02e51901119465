import { expect, test } from 'vitest';
import { withHint } from '../../../src/core/decide/context/ruling.ts';
import type { MemberData } from '../../../src/core/model/cluster.ts';
import { DAMAGED_WAL_ERRORS } from '../../../src/errors/damaged-wal.ts';
import { REPLICATION_ERRORS } from '../../../src/errors/replication.ts';
import { ProgressWatch, whyUnhealthy } from '../../../src/features/restore/run/await-cluster.ts';
import { at, leaderKey, member, view } from '../../support/core-builders.ts';

const PRIMARY_LSN = 2 ** 30;

/** Whether each of these reports of a replica counts as progress. */
function progressIn(...reports: readonly Partial<MemberData>[]): readonly boolean[] {
  const watch = new ProgressWatch();
  const primary = member('a', { role: 'primary', xlogLocation: at(PRIMARY_LSN) });
  return reports.map((data) => {
    const unhealthy = whyUnhealthy(view({ leader: leaderKey('a'), members: [primary, member('b', data)] }), 1);
    return unhealthy === undefined || watch.hasProgressed(unhealthy);
  });
}

test('a replica that keeps restarting makes no progress', () => {
  const starting = { state: 'starting' } as const;
  const stopped = { state: 'stopped' } as const;
  expect(progressIn(starting, stopped, starting, stopped)).toEqual([true, true, false, false]);
});

test('replay is progress until the replica has caught up', () => {
  const positions = [100, 200, 200, PRIMARY_LSN - 200, PRIMARY_LSN - 100];
  expect(progressIn(...positions.map((each) => ({ replayLsn: at(each) })))).toEqual([true, true, false, true, false]);
});

test('a clone may take any time, but may not start over forever', () => {
  const cloning = { state: 'creating replica' } as const;
  const stopped = { state: 'stopped' } as const;
  const attempt = [cloning, cloning, stopped];
  const progress = progressIn(...attempt, ...attempt, ...attempt, ...attempt);
  expect(progress.filter((_, index) => index % 3 === 1)).toEqual([true, true, true, false]);
});

test.each([
  [withHint(REPLICATION_ERRORS.divergenceHeld({ reason: 'diverged', member: 'b', id: '1' })), true],
  [withHint(DAMAGED_WAL_ERRORS.divergenceProtected({ reason: 'diverged', member: 'b', id: '1' })), true],
  [withHint(REPLICATION_ERRORS.dataDirectoryKept({ reason: 'diverged', member: 'b', setting: 'a setting' })), true],
  ['the data directory is empty', false],
])('the wait ends only for a cause that needs an operator: %s', (why, isStuck) => {
  const kornak = { protocol: 1, can: [], healing: { rung: 'rewind', tries: 1, why } } as const;
  const members = [member('a', { role: 'primary' }), member('b', { state: 'stopped', kornak })];
  expect(whyUnhealthy(view({ leader: leaderKey('a'), members }), 1)).toMatchObject({ isStuck });
});
