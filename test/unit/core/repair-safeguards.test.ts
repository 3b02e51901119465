// The conditions under which a member may give up its data. Each table changes one fact of a case that does.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import { LIMITS } from '../../../src/core/decide/context/limits.ts';
import type { ClusterView, MemberData } from '../../../src/core/model/cluster.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { Observation } from '../../../src/core/model/observation.ts';
import {
  at,
  configKey,
  down,
  jobOf,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  standby,
  view,
} from '../../support/core-builders.ts';

interface Given extends Partial<Pick<Observation, 'postgres' | 'requests'>> {
  readonly settings?: Record<string, unknown>;
  readonly leader?: Partial<MemberData>;
  readonly keys?: Partial<ClusterView>;
  readonly mem?: Partial<Memory>;
}

const LONG_AGO = NOW_MS - 60_000;
const REINIT = { kind: 'reinitialize', id: 5, force: false, fromLeader: false } as const;
const ASKED = { cause: 'reinitialize', why: 'requested', fromLeader: false } as const;
const WAL_REMOVED = { kind: 'walRemoved', text: 'removed' } as const;
const LEADER_DOWN: Given = { leader: { state: 'crashed' } };
const NO_LEADER: Given = { keys: { leader: undefined } };
const PAUSED: Given = { settings: { pause: true } };
const recorded = { id: '7', verdict: 'diverged', isHeld: false, leader: 'b', atMs: NOW_MS } as const;
const running = standby({ upstream: { host: 'b', port: 5432 }, timeline: 2 });

const stoppedAt = (lsn: number, timeline = 1) =>
  down({ state: 'in archive recovery', minRecoveryEndLsn: at(lsn), minRecoveryEndTimeline: timeline }, true);

/** b leads on timeline 2, which began at 900. By default this member is stopped, and has diverged. */
function decided({ settings, leader, keys, mem, ...obs }: Given) {
  const cluster = view({
    config: configKey(settings),
    leader: leaderKey('b'),
    members: [member('a'), member('b', { role: 'primary', timeline: 2, ...leader })],
    history: { value: [{ timeline: 1, lsn: at(900), reason: '' }], revision: 11 },
    ...keys,
  });
  return decide(observation({ cluster, postgres: stoppedAt(1000), ...obs }), memory({ role: 'replica', ...mem }));
}

describe('the decision to clone again', () => {
  const progress = { receivedLsn: at(1000), replayedLsn: at(1000), atMs: LONG_AGO };
  const failedStarts = { startTries: LIMITS.startTries };
  const starting = { ...stoppedAt(800), postmaster: running.postmaster, starting: true, trouble: WAL_REMOVED };

  test.each<[string, Given]>([
    ['cannot recover', { postgres: { ...stoppedAt(800), trouble: { kind: 'broken', text: '' } }, mem: failedStarts }],
    ['cannot finish starting', { postgres: starting, mem: { startingSinceMs: LONG_AGO } }],
    [
      'cannot stream',
      { postgres: { ...running, trouble: WAL_REMOVED }, mem: { notStreamingSinceMs: LONG_AGO, progress } },
    ],
  ])('a member that %s needs a running leader, and no maintenance mode', (_, given) => {
    expect(decided(given).memory.reclone).toBeDefined();
    for (const change of [LEADER_DOWN, NO_LEADER, PAUSED])
      expect(decided({ ...given, ...change }).memory.reclone).toBeUndefined();
  });

  test.each<[string, Given]>([
    [
      'starts that fail for another reason',
      { postgres: { ...stoppedAt(800), trouble: { kind: 'credentials', text: '' } }, mem: failedStarts },
    ],
    ['a start that has only just begun', { postgres: starting, mem: { startingSinceMs: NOW_MS - 100 } }],
    [
      'a divergence that pg_rewind may repair',
      { postgres: { ...starting, trouble: { kind: 'diverged', text: '' } }, mem: { startingSinceMs: LONG_AGO } },
    ],
  ])('does not follow from %s', (_, given) => {
    expect(decided(given).memory.reclone).toBeUndefined();
  });
});

describe('a member that is to be cloned again', () => {
  const mem = { reclone: { ...ASKED, cause: 'walRemoved' }, recorded } as const;

  test('keeps its data while the leader is down', () => {
    expect(jobOf(decided({ mem }))?.kind).toBe('setAside');
    expect(jobOf(decided({ mem, ...LEADER_DOWN }))).toBeUndefined();
  });

  test('keeps running without a leader, and in maintenance mode', () => {
    const stops = (change: Given) => jobOf(decided({ postgres: running, mem, ...change }))?.kind === 'stop';
    expect([{}, NO_LEADER, PAUSED].map(stops)).toEqual([true, false, false]);
  });
});

describe('a reinit', () => {
  test.each([
    [REINIT, {}],
    [
      { ...REINIT, removesData: true },
      { remove: true, isConfirmed: true },
    ],
  ] as const)('deletes the data only on request: %j', (request, consent) => {
    const mem = { ...decided({ requests: [request] }).memory, recorded };
    expect(jobOf(decided({ mem }))).toEqual({ kind: 'setAside', work: 'diverged', record: '7', ...consent });
  });

  const run = { id: 'r1', member: 'a', phase: 'preparing', overwrites: true } as const;
  test.each<[string, Given]>([
    ['while the leader key names this member', { keys: { leader: leaderKey('a') } }],
    ['during a migration', { keys: { migration: { value: undefined, revision: 5 } } }],
    ['while a restore uses the directory', { keys: { restore: { value: { run, restored: undefined }, revision: 5 } } }],
    ['while another one is in progress', { mem: { reclone: ASKED } }],
  ])('is refused %s', (_, given) => {
    expect(decided({ ...given, requests: [REINIT] }).plan.steps).toMatchObject([{ kind: 'answer', ok: false }]);
  });

  test('moves unreadable files aside only while there is a leader', () => {
    const given: Given = { postgres: { ...down(), data: { kind: 'unreadable', why: '' } }, mem: { reclone: ASKED } };
    expect(jobOf(decided(given))).toEqual({ kind: 'setAside', work: 'diverged' });
    expect(jobOf(decided({ ...given, ...NO_LEADER }))).toBeUndefined();
  });
});

describe('with a missing volume', () => {
  function lacking(server: Observation['postgres'], ...unmounted: boolean[]): Observation['postgres'] {
    const missingVolumes = unmounted.map((isUnmounted) => ({ detail: '/big is missing', isUnmounted }));
    return { ...server, fitness: { missingVolumes, isCheckingVolumes: false, concerns: [], refusedLogins: [] } };
  }

  test('only a reinit replaces the data, and not onto a bare mount point', () => {
    const job = (reclone: Memory['reclone'], ...unmounted: boolean[]) =>
      jobOf(decided({ postgres: lacking(stoppedAt(1000), ...unmounted), mem: { reclone, recorded } }))?.kind;
    expect(job(ASKED, false)).toBe('setAside');
    expect(job(ASKED, false, true)).toBeUndefined();
    expect(job({ ...ASKED, cause: 'broken' }, false)).toBeUndefined();
  });

  test('a reinit runs no recovery', () => {
    const given = { postgres: lacking(down(), false), mem: { reclone: ASKED } };
    expect(jobOf(decided({ ...given, ...NO_LEADER }))).toBeUndefined();
    for (const isWalChecked of [true, false]) {
      const first = decided({ ...given, mem: { ...given.mem, isWalChecked } });
      expect(jobOf(first)).toBeUndefined();
      expect(jobOf(decided({ ...given, mem: first.memory }))?.kind).toBe('recordDivergence');
    }
  });
});

test('a standby follows a new leader only once /history shows that it has not diverged', () => {
  const postgres = standby({ receivedLsn: at(800), replayedLsn: at(800) });
  expect([{}, { history: view().history }].map((keys) => jobOf(decided({ postgres, keys }))?.kind)).toEqual([
    'follow',
    undefined,
  ]);
});

test('pg_rewind waits for a leader that has just crashed, but not forever', () => {
  const job = (firstMs: number) =>
    jobOf(decided({ mem: { recorded, leaderCrashes: { term: 10, firstMs, lastMs: NOW_MS } } }))?.kind;
  expect([NOW_MS, NOW_MS - LIMITS.stableLeaderMaxMs].map(job)).toEqual([undefined, 'rewind']);
});

describe('in a standby cluster', () => {
  const settings = {
    standby_cluster: { host: 'remote' },
    synchronous_mode: true,
    postgresql: { remove_data_directory_on_diverged_timelines: true },
  };
  const given = { settings, leader: { role: 'standby_leader' } };

  test('diverged commits may have been acknowledged, even in synchronous mode', () => {
    expect(jobOf(decided(given))).toMatchObject({ mayBeAcknowledged: true });
    expect(jobOf(decided({ settings: { synchronous_mode: true } }))).toMatchObject({ mayBeAcknowledged: false });
  });

  test("only a standby on the leader's timeline starts without a check", () => {
    const servers = [stoppedAt(1000, 2), down({ state: 'shut down', checkpointTimeline: 2 })];
    const jobs = servers.map((postgres) => jobOf(decided({ ...given, postgres }))?.kind);
    expect(jobs).toEqual(['startStandby', 'recordDivergence']);
  });

  test('diverged data is deleted at once only after pg_rewind has failed', () => {
    const postgres = down({ state: 'shut down', rewindable: false });
    expect(jobOf(decided({ ...given, postgres, mem: { recorded } }))).toMatchObject({ removeIfFull: true });
    const mem = { recorded, rewindTries: LIMITS.rewindTries };
    expect(jobOf(decided({ ...given, mem }))).toMatchObject({ remove: true });
  });
});
