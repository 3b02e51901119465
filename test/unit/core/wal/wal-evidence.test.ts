// The positions that a member records and remembers. A missing one hides a loss, and a wrong one condemns intact data.
import { describe, expect, test } from 'vitest';
import { makeContext } from '../../../../src/core/decide/context/context.ts';
import { noteWal } from '../../../../src/core/decide/memory/note-wal.ts';
import {
  confirmedNow,
  evidenceCarriedOver,
  evidenceOfWinner,
} from '../../../../src/core/decide/questions/wal/record-evidence.ts';
import type { ClusterView } from '../../../../src/core/model/cluster.ts';
import type { FinishedJob, Job } from '../../../../src/core/model/job.ts';
import type { Sender, StandbyStatus } from '../../../../src/core/model/local-postgres.ts';
import type { Memory } from '../../../../src/core/model/memory.ts';
import { seen } from '../../../../src/core/model/seen.ts';
import type { WalState } from '../../../../src/core/model/wal-report.ts';
import {
  at,
  config,
  configKey,
  control,
  down,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  peerStatus,
  postgres,
  primary,
  sender,
  standby,
  STREAMING,
  syncOf,
  SYSTEM_ID,
  view,
  voteOf,
} from '../../../support/core-builders.ts';

type Observed = NonNullable<Parameters<typeof observation>[0]>;

const on1 = (lsn: number) => ({ timeline: 1, lsn: at(lsn) });
const sync = (leader: string, ...voters: string[]) => ({ value: syncOf(leader, voters), revision: 7 });
const lastOf = (name: string, lsn: number) => ({
  value: { name, term: 10, ...on1(lsn), final: false, confirmed: on1(lsn) },
  revision: 20,
});
const noted = (mem: Partial<Memory>, obs: Observed) => noteWal(memory(mem), observation({ postgres: down(), ...obs }));
const finished = (kind: Job['kind']): FinishedJob => ({
  job: { kind } as Job,
  outcome: { kind: 'done', facts: {} },
  startedMs: 0,
  endedMs: NOW_MS,
});

describe('the confirmed position', () => {
  function confirmed(b: Partial<Sender>, keys: Partial<ClusterView> = {}) {
    const cluster = view({ sync: sync('a', 'b', 'c'), last: lastOf('a', 500), ...keys });
    const senders = [sender('b', b), sender('c', { flushLsn: at(9_000) }), sender('async', { flushLsn: at(600) })];
    return confirmedNow(
      makeContext(observation({ cluster, postgres: primary({ senders, flushLsn: at(9_000) }) }), memory()),
      cluster,
    );
  }

  test('is that of the slowest synchronous standby', () => {
    expect(confirmed({ flushLsn: at(700) })).toEqual(on1(700));
  });

  test.each<[string, Partial<Sender>, Partial<ClusterView>]>([
    ['is not connected', { name: 'other' }, {}],
    ['is catching up', { state: 'catchup' }, {}],
    ['may be inside a record', { flushLsn: at(8_192) }, {}],
    ['has not passed the fork', {}, { term: { value: { name: 'a', timeline: 2, from: on1(1_000) }, revision: 10 } }],
  ])('does not advance while one %s', (_, b, keys) => {
    expect(confirmed(b, keys)).toEqual(on1(500));
  });

  test('needs a standby in the /sync of this leader', () => {
    for (const key of [sync('a'), sync('c', 'b')]) expect(confirmed({}, { sync: key })).toBeUndefined();
  });
});

describe('the record of a new term', () => {
  const term = { value: { name: 'b', timeline: 1, wal: { missed: on1(100) } }, revision: 10 };
  const confirmedAt = (lsn: number) => view({ sync: sync('b', 'a'), last: lastOf('b', lsn), term });
  const evidence = (cluster: ClusterView, status: Partial<StandbyStatus> = {}) =>
    evidenceOfWinner(
      makeContext(observation({ cluster, postgres: standby(status) }), memory({ flushed: on1(3_000) })),
      cluster,
    );

  test('keeps the earlier evidence', () => {
    const earlier = { confirmed: on1(1_000), missed: on1(100) };
    expect(evidence(confirmedAt(1_000))).toEqual({ ...earlier, expected: on1(1_000) });
    expect(evidenceCarriedOver(confirmedAt(1_000))).toEqual(earlier);
  });

  test('expects the WAL that the winner should have had', () => {
    expect(evidence(confirmedAt(2_000))).toMatchObject({ confirmed: undefined, expected: on1(2_000) });
    expect(evidence(confirmedAt(1_000), { mayLackWal: true })?.expected).toEqual(on1(3_000));
  });
});

describe('a running server', () => {
  test('leaves its position and its streaming standbys for the check after a crash', () => {
    const senders = [sender('b'), sender('c', { state: 'backup' })];
    expect(noted({}, { postgres: primary({ senders }) })).toMatchObject({ flushed: on1(1_000), lastStandbys: ['b'] });
  });

  test.each<[string, Partial<StandbyStatus>, string | undefined, number]>([
    ['has caught up with a leader', STREAMING, 'b', 1_000],
    ['is catching up', { ...STREAMING, mayLackWal: true }, 'b', 2_000],
    ['is not streaming', {}, 'b', 2_000],
    ['streams during an election', STREAMING, undefined, 2_000],
  ])('the highest position of a standby that went back, and %s', (_, status, leader, lsn) => {
    const cluster = view({ leader: leader === undefined ? undefined : leaderKey(leader) });
    expect(noted({ flushed: on1(2_000) }, { cluster, postgres: standby(status) }).flushed).toEqual(on1(lsn));
  });
});

describe('a crashed primary whose WAL ends at 1000', () => {
  const checked = { crashedWal: on1(1_000), lastStandbys: ['b'] };
  const keys = (more: Partial<ClusterView>) => ({ cluster: view(more) });
  const answer = (name: string, role = 'replica') => ({
    peers: new Map([[name, seen(peerStatus({ role, receivedLsn: at(2_000) }), NOW_MS)]]),
  });
  const report = (state: WalState) =>
    keys({ members: [member('b', { kornak: { protocol: 1, can: [], wal: { state, end: on1(2_000) } } })] });
  const fork = (timeline: number, lsn: number) =>
    keys({ history: { value: [{ timeline, lsn: at(lsn), reason: '' }], revision: 11 } });

  test.each<[string, Observed, boolean]>([
    ['its standby', answer('b'), true],
    ['a member in /sync', { ...answer('c'), ...keys({ sync: sync('a', 'c') }) }, true],
    ['a member that did not stream from it', answer('c'), false],
    ['another primary', answer('b', 'primary'), false],
    ['a vote', keys({ votes: [voteOf('b', 2_000)] }), true],
    ['a vote on another timeline', keys({ votes: [voteOf('b', 2_000, { timeline: 2 })] }), false],
    ['a restarted voter', report('unverified'), true],
    ['a member with damaged WAL', report('unreadable'), false],
    ["another leader's record", keys({ last: lastOf('b', 2_000) }), false],
    ['the end of another timeline', fork(2, 2_000), false],
  ])('whether a later position from %s proves a loss', (_, obs, isLost) => {
    expect(noted(checked, obs).walLoss !== undefined).toBe(isLost);
  });

  test('has lost nothing if its timeline ended there', () => {
    expect(noted(checked, fork(1, 1_000)).walLoss).toBeUndefined();
  });

  test.each<[string, Partial<Memory>, Observed]>([
    ['it is starting as a primary', {}, { postgres: postgres() }],
    ['it was started, and crashed again', {}, { ended: finished('startPrimary') }],
    ['an operator may have started it', { lastConfig: config({ pause: true }) }, {}],
  ])('needs a new check if %s', (_, mem, obs) => {
    expect(noted({ ...checked, ...mem }, obs)).toMatchObject({ crashedWal: undefined, isWalChecked: false });
  });

  test('keeps the result as a standby, unless crash recovery has added WAL', () => {
    const recovered = noted(checked, { ended: finished('recoverCrash') });
    expect(recovered.crashedWal).toMatchObject(on1(1_000));
    const results = [checked, recovered].map((mem) => noted(mem, { postgres: standby() }).crashedWal);
    expect(results).toEqual([on1(1_000), undefined]);
  });
});

test.each<[string, Partial<StandbyStatus>, Partial<ClusterView>, boolean]>([
  ['has replayed all of its WAL', {}, {}, true],
  ['is still replaying', { replayedAll: false }, {}, false],
  ['was not the leader', {}, { last: lastOf('b', 2_000) }, false],
  ['led a standby cluster', {}, { config: configKey({ standby_cluster: { host: 'remote' } }) }, false],
])("whether a restarted member behind the leader's last position has lost WAL if it %s", (_, status, keys, isLost) => {
  const obs = {
    cluster: view({ last: lastOf('a', 2_000), ...keys }),
    postgres: standby({ mayLackWal: true, ...status }),
  };
  expect(noted({}, obs).walLoss !== undefined).toBe(isLost);
});

describe('a proven loss', () => {
  const lost = noted({ crashedWal: on1(1_000), flushed: on1(2_000) }, {});
  const restored = view({
    restore: { value: { run: undefined, restored: { systemId: SYSTEM_ID, timeline: 5 } }, revision: 9 },
  });
  const backup = { kind: 'cluster', control: control(), standbySignal: true, backupLabel: true } as const;

  test.each<[string, Observed]>([
    ['the directory is empty', { postgres: { ...down(), data: { kind: 'empty' } } }],
    ['a clone has finished', { ended: finished('clone') }],
    ['a backup is in its place', { postgres: { ...down(), data: backup } }],
    ['the system identifier has changed', { postgres: down({ systemId: '7000000000000000001' }) }],
    ['this member has restored the cluster', { cluster: restored, postgres: down({ checkpointTimeline: 5 }) }],
  ])('is forgotten when %s', (_, obs) => {
    expect(noted(lost, obs).walLoss).toBeUndefined();
  });

  test.each<[string, Observed]>([
    ['the directory is unreadable', { postgres: { ...down(), data: { kind: 'unreadable', why: '' } } }],
    ['another member has restored the cluster', { cluster: restored }],
  ])('is kept when %s', (_, obs) => {
    expect(noted(lost, obs).walLoss).toEqual({ end: on1(1_000), flushed: on1(2_000) });
  });
});
