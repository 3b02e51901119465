// What the positions in etcd prove about a member's WAL.
import { describe, expect, test } from 'vitest';
import {
  bytesBehind,
  hasPatroniLedBeyond,
  holdsEverything,
  isOnOldTimeline,
} from '../../../../src/core/election/remembered.ts';
import { confirmedPosition, lacksRecord, missedPosition } from '../../../../src/core/election/wal-evidence.ts';
import type { ClusterView, TermRecord } from '../../../../src/core/model/cluster.ts';
import { at, syncOf, SYSTEM_ID, view } from '../../../support/core-builders.ts';

const on = (timeline: number, lsn: number) => ({ timeline, lsn: at(lsn) });
const termOf = (more: Partial<TermRecord>, revision = 30) => ({ value: { name: 'b', timeline: 4, ...more }, revision });

/** a led on timeline 3, and shut down at 1000. */
function cluster(more: Partial<ClusterView> = {}): ClusterView {
  return view({
    last: { value: { name: 'a', term: 10, ...on(3, 1000), final: true, confirmed: on(3, 900) }, revision: 20 },
    history: {
      value: [
        { ...on(1, 300), reason: '' },
        { ...on(2, 600), reason: '' },
      ],
      revision: 11,
    },
    sync: { value: syncOf('a', ['b']), revision: 12 },
    ...more,
  });
}

describe('the lag of a member', () => {
  test.each([
    [3, 900, 100n],
    [3, 1100, 0n],
    [2, 500, 500n],
    [2, 2000, 400n],
    [1, 2000, 700n],
  ])('counts its WAL only up to the fork: timeline %i at %i', (timeline, lsn, lag) => {
    expect(bytesBehind(cluster(), on(timeline, lsn))).toBe(lag);
  });

  test("leaves out what the last election gave up only on that winner's timeline", () => {
    const elected = cluster({ term: termOf({ from: on(3, 800) }) });
    expect([3, 4, 5].map((timeline) => bytesBehind(elected, on(timeline, 800)))).toEqual([200n, 0n, 200n]);
  });
});

test('more WAL on an older timeline does not include the last shutdown', () => {
  expect([3, 2].map((timeline) => holdsEverything(cluster(), on(timeline, 2000)))).toEqual([true, false]);
});

test('check_timeline spares only the unpromoted winner, on its own timeline, while /sync names it', () => {
  const elected = cluster({ term: termOf({ name: 'a', from: on(2, 500) }) });
  expect([2, 1].map((timeline) => isOnOldTimeline('a', elected, timeline))).toEqual([false, true]);
  const renamed = { ...elected, sync: { value: syncOf('b'), revision: 40 } };
  expect(['a', 'b'].map((name) => isOnOldTimeline(name, renamed, 2))).toEqual([true, true]);
});

test('a Patroni member has replaced a primary only if it reported from a newer timeline', () => {
  const reported = cluster({ status: { ...view().status, optime: at(2000) } });
  expect([2, 3].map((timeline) => hasPatroniLedBeyond(reported, timeline))).toEqual([true, false]);
  expect(hasPatroniLedBeyond(cluster(), 2)).toBe(false);
});

test('the confirmed position lapses with /sync, and with a later /initialize', () => {
  const initialized = (revision: number) => ({ initialize: { value: SYSTEM_ID, revision } });
  const positions = [initialized(15), initialized(25), { sync: view().sync }].map((more) =>
    confirmedPosition(cluster(more)),
  );
  expect(positions).toEqual([on(3, 900), undefined, undefined]);
});

test.each([
  ['forked before it', on(2, 700), 10, true],
  ['forked at it', on(2, 600), 10, false],
  ['has not left that timeline', on(3, 700), 10, false],
  ['has not written /history yet', on(2, 700), 30, false],
])('whether a winner missed the expected position if it %s', (_, expected, revision, isMissed) => {
  expect(missedPosition(cluster({ term: termOf({ wal: { expected } }, revision) }))).toBe(
    isMissed ? expected : undefined,
  );
});

test.each([
  ['ends with the page', 1_000, 8_192, true],
  ['continues on the next page', 1_000, 8_240, false],
  ['does not exist', 8_192, 8_192, false],
])('whether a flushed page header proves a loss if the next record %s', (_, end, nextEnd, isLost) => {
  expect(lacksRecord({ ...on(1, end), nextEndLsn: at(nextEnd) }, on(1, 8_192 + 40))).toBe(isLost);
});
