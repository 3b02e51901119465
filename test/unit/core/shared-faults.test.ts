// Every reason for which a primary steps down by itself, with all members affected. This member is a.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import { decodeMember, encodeMember } from '../../../src/core/layout/member-key.ts';
import type { ClusterView, KornakCapabilities } from '../../../src/core/model/cluster.ts';
import type { LocalFitness } from '../../../src/core/model/fitness.ts';
import {
  NO_SERVER_HEALTH,
  type ServerHealth,
  type SessionFault,
  type VolumeState,
} from '../../../src/core/model/health.ts';
import type { LocalPostgres } from '../../../src/core/model/local-postgres.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { Observation } from '../../../src/core/model/observation.ts';
import type { Decision } from '../../../src/core/model/plan.ts';
import { seen, unknown } from '../../../src/core/model/seen.ts';
import type { CheckKind } from '../../../src/core/model/successor-check.ts';
import { troubleFrom } from '../../../src/postgres/observe/health/server-trouble.ts';
import { FORK_FAILED } from '../../../src/postgres/access/sql/fork-failure.ts';
import { isRejection } from '../../../src/postgres/access/sql/session-fault.ts';
import { lockHolder } from '../../../src/postgres/observe/health/lock-table.ts';
import { SqlFailure } from '../../../src/postgres/access/base/sql-failure.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import {
  at,
  configKey,
  down,
  held,
  jobOf,
  leaderKey,
  member,
  memberData,
  memory,
  NOW_MS,
  observation,
  patroniMember,
  peerStatus,
  primary,
  RELEASED,
  sender,
  standby,
  STREAMING,
  syncOf,
  view,
  voteOf,
} from '../../support/core-builders.ts';
import { realClock } from '../../support/real-clock.ts';

const CHECK_ID = view().revision;
const LONG_AGO_MS = NOW_MS - 20_000;
const LEADING = {
  role: 'primary',
  checkpointTerm: 10,
  historyTerm: 10,
  servingTerm: 10,
  statusAtMs: NOW_MS,
  answeredMs: LONG_AGO_MS,
} as const;
const serving = primary({ senders: [sender('b'), sender('c')] });

const reporting = (name: string, kornak: Partial<KornakCapabilities>) =>
  member(name, {
    replicationState: 'streaming',
    xlogLocation: at(1000),
    kornak: { protocol: 1, can: [], walFreeMiB: 900, ...kornak },
  });

function withServer(postgres: LocalPostgres, server: Partial<ServerHealth>): LocalPostgres {
  return { ...postgres, health: { ...postgres.health, server: { ...NO_SERVER_HEALTH, ...server } } };
}

function failing(postgres: LocalPostgres, kind: SessionFault['kind'], more: Partial<SessionFault> = {}): LocalPostgres {
  const fault = { kind, why: kind, sinceMs: LONG_AGO_MS, lastMs: NOW_MS, ...more };
  return withServer(postgres, { fault, refusal: kind, rejects: true });
}

function onDisk(postgres: LocalPostgres, state: VolumeState): LocalPostgres {
  const volume = { use: 'wal', path: '/wal', state, sinceMs: LONG_AGO_MS, freeBytes: 0, why: undefined } as const;
  return { ...postgres, health: { ...postgres.health, storage: seen([volume], NOW_MS) } };
}

function found(postgres: LocalPostgres, fitness: Partial<LocalFitness>): LocalPostgres {
  return {
    ...postgres,
    fitness: { missingVolumes: [], isCheckingVolumes: false, concerns: [], refusedLogins: [], ...fitness },
  };
}

const unread = (postgres: LocalPostgres): LocalPostgres => ({ ...postgres, sql: unknown('the query failed') });

interface Given {
  readonly mem?: Partial<Memory> | undefined;
  readonly cluster?: Partial<ClusterView>;
  readonly obs?: Partial<Observation>;
}

function lead(
  postgres: LocalPostgres,
  others: Partial<KornakCapabilities>,
  { mem, cluster, obs }: Given = {},
): Decision {
  const members = [member('a', { role: 'primary' }), reporting('b', others), reporting('c', others)];
  const peers = new Map(['b', 'c'].map((name) => [name, seen(peerStatus(), NOW_MS)]));
  return decide(
    observation({
      postgres,
      peers,
      lease: held(),
      cluster: view({ leader: leaderKey('a'), members, ...cluster }),
      ...obs,
    }),
    memory({ ...LEADING, ...mem }),
  );
}

function stepsDown(decision: Decision): boolean {
  const { verdict, steps } = decision.plan;
  const ends = steps.some(({ kind }) => kind === 'fence' || kind === 'releaseKey');
  return verdict.kind === 'withhold' || ends || jobOf(decision)?.kind === 'stop';
}

const published = ({ plan }: Decision) => decodeMember(encodeMember(plan.publish ?? memberData())).value?.kornak;

const SHAREABLE = {
  'a full disk': onDisk(serving, 'full'),
  'a full lock table': failing(serving, 'lockTable'),
  'a full lock table that fails the agent too': unread(failing(serving, 'lockTable')),
  'a damaged shared catalog': failing(serving, 'sharedCatalog'),
  'a refused login': unread(withServer(serving, { rejects: true })),
};

describe.for(Object.entries(SHAREABLE))('a primary with %s', ([fault, server]) => {
  test('asks, and stays until a standby has passed that check', () => {
    const asking = lead(server, {});
    expect([stepsDown(asking), published(asking)?.successorCheck?.id]).toEqual([false, CHECK_ID]);
    expect(stepsDown(lead(server, { passedCheck: CHECK_ID - 1 }))).toBe(false);
    expect(stepsDown(lead(server, { passedCheck: CHECK_ID }, { mem: asking.memory, cluster: { revision: 200 } }))).toBe(
      true,
    );
  });

  test('takes the member key of Patroni as its answer, but that shows no free space', () => {
    const others = ['b', 'c'].map((name) => patroniMember(name, reporting(name, {}).data));
    expect(stepsDown(lead(server, {}, { cluster: { members: [member('a', { role: 'primary' }), ...others] } }))).toBe(
      fault !== 'a full disk',
    );
  });

  test('needs as many answers as the election needs votes', () => {
    const members = [reporting('b', { passedCheck: CHECK_ID }), reporting('c', {})];
    const withQuorum = (quorum: number) => ({
      cluster: {
        members,
        config: configKey({ synchronous_mode: 'quorum' }),
        sync: { value: syncOf('a', ['b', 'c'], quorum), revision: 5 },
      },
    });
    expect([0, 1].map((quorum) => stepsDown(lead(server, {}, withQuorum(quorum))))).toEqual([true, false]);
  });
});

describe('a primary whose machine fails every new session', () => {
  const failingFor = (ms: number) => failing(serving, 'machine', { sinceMs: NOW_MS - ms });

  test('keeps running and only reports the error, even if a standby is healthy', () => {
    const decision = lead(failingFor(600_000), { passedCheck: CHECK_ID });
    expect([stepsDown(decision), decision.plan.verdict.kind]).toEqual([false, 'renew']);
    const { unfit, successorCheck, concerns } = published(decision) ?? {};
    expect([unfit, successorCheck]).toEqual([undefined, undefined]);
    expect(concerns).toEqual([{ kind: 'machine', detail: 'every new session fails: machine' }]);
  });

  test('does not report a short burst of errors', () => {
    expect(published(lead(failingFor(9_000), {}))?.concerns).toBeUndefined();
  });

  test('counts as rejecting an agent that has no open connection, and so keeps its lease without a successor', () => {
    expect(isRejection(new SqlFailure('could not fork', FORK_FAILED))).toBe(true);
    expect(stepsDown(lead(unread(failingFor(60_000)), {}))).toBe(false);
  });
});

test('locks of prepared transactions cause no handover, because the successor would get them', () => {
  expect(stepsDown(lead(failing(serving, 'lockTable', { isInherited: true }), { passedCheck: CHECK_ID }))).toBe(false);
});

test.for([
  [6_000, true],
  [100, false],
] as const)('prepared transactions with %i of 7,000 locks are the cause: %s', async ([locks, isInherited]) => {
  const sql = { query: async () => [{ pid: 0, locks, total: 7_000 }], value: async () => undefined };
  expect(await lockHolder(sql, deadlineIn(realClock, 1_000))).toMatchObject({ isInherited });
});

const UNFIT = { unfit: 'failing' } as const;
const starting = { ...unread(serving), starting: true };

test.for<[string, LocalPostgres, Partial<KornakCapabilities>, Partial<Memory>?]>([
  ['new connections hang', withServer(serving, { silentSinceMs: LONG_AGO_MS }), { unfit: 'hung' }],
  ['commits hang', withServer(serving, { stuckSinceMs: LONG_AGO_MS }), { unfit: 'hung' }],
  ['the disk is stalled', onDisk(serving, 'stalled'), { unfit: 'stalled' }],
  ['the disk is read-only', onDisk(serving, 'readOnly'), { unfit: 'readOnly' }],
  ['the disk has errors', onDisk(serving, 'failing'), UNFIT],
  ['the disk prevents a start', onDisk(down(), 'readOnly'), { unfit: 'readOnly' }],
  ['a volume is missing', found(serving, { missingVolumes: [{ detail: 'gone', isUnmounted: true }] }), UNFIT],
  [
    'the collation library has changed',
    found(serving, { prefersHandover: true }),
    { concerns: [{ kind: 'reindex', detail: 'new' }] },
  ],
  ['starts keep failing', down(), UNFIT, { startTries: 3 }],
  ['a start takes too long', starting, UNFIT, { startingSinceMs: NOW_MS - 400_000 }],
  ['a requested restart has failed', starting, UNFIT, { restartFailedTerm: 10 }],
])('a primary steps down only for a member that is better off, if %s', ([, server, others, mem]) => {
  expect([stepsDown(lead(server, {}, { mem })), stepsDown(lead(server, others, { mem }))]).toEqual([true, false]);
});

test.for<[string, LocalPostgres, Partial<Memory>]>([
  ['has crashed', down({ state: 'in production' }), { goneMs: NOW_MS - 100, isWalChecked: false }],
  ['cannot check its WAL', down({ state: 'in production' }), { goneMs: NOW_MS - 100, walCheckFailedMs: NOW_MS }],
])('a synchronous primary that %s recovers in place if its standbys are unfit', ([, server, mem]) => {
  const cluster = { config: configKey({ synchronous_mode: true }), sync: { value: syncOf('a', ['b']), revision: 5 } };
  const given = { cluster, mem: { ...mem, synchronousCommit: 'on' } };
  expect([stepsDown(lead(server, {}, given)), stepsDown(lead(server, UNFIT, given))]).toEqual([true, false]);
});

test('a server that fails to start on every member is retried less and less often', () => {
  const job = jobOf(lead(down(), UNFIT));
  const outcome = { kind: 'failed', why: 'exited' } as const;
  const ended = job && { job, outcome, startedMs: NOW_MS - 10, endedMs: NOW_MS };
  const after = [0, 1, 2, 20].map((startTries) => lead(down(), UNFIT, { mem: { startTries }, obs: { ended } }));
  expect(after.map((decision) => decision.memory.holdOffMs - NOW_MS)).toEqual([1_000, 2_000, 4_000, 30_000]);
  expect(after.flatMap(({ plan }) => plan.steps)).toEqual([]);
});

test('a silent primary loses its lease even if every member is unfit', () => {
  expect(lead(unread(serving), UNFIT).plan.verdict.kind).toBe('withhold');
});

test('a standby that holds the lock and fails its agent loses the lease', () => {
  const mem = { role: 'replica', servingTerm: undefined } as const;
  expect(lead(unread(failing(standby(), 'lockTable')), {}, { mem }).plan.verdict.kind).toBe('withhold');
});

test('a primary that fails its agent can be restarted, as the primary', () => {
  const obs = { requests: [{ kind: 'restart', id: 1, wish: {} }] } as const;
  const restart = { kind: 'restart', role: 'primary' };
  expect(jobOf(lead(unread(failing(serving, 'lockTable')), {}, { obs }))).toMatchObject(restart);
  expect(jobOf(lead(unread(failing(serving, 'sharedMemory')), {}))).toMatchObject(restart);
});

test('a restart for lost shared memory is repeated only if a session has worked since', () => {
  const broken = failing(serving, 'sharedMemory');
  const again = { mem: { restartAgainMs: NOW_MS - 1 } };
  const worked = withServer(serving, { ...broken.health.server, answeredMs: LONG_AGO_MS });
  expect([lead(worked, {}, again).rule, stepsDown(lead(broken, {}, again))]).toEqual(['T65', false]);
  expect(lead(broken, {}, again).rule).not.toBe('T65');
});

describe('a standby that is asked', () => {
  const far = at(1_000_000);
  const caughtUp = standby({ ...STREAMING, receivedLsn: far, replayedLsn: far });
  const behind = standby({ ...STREAMING, receivedLsn: far });
  const asked = (
    kind: CheckKind,
    postgres: LocalPostgres,
    xlogLocation = far,
    { mem = memory(), nowMs = NOW_MS } = {},
  ) => {
    const kornak = { protocol: 1, can: [], successorCheck: { id: 7, kind } };
    const leader = member('b', { role: 'primary', xlogLocation, kornak });
    return decide(observation({ postgres, nowMs, cluster: view({ leader: leaderKey('b'), members: [leader] }) }), mem);
  };

  test.for([
    ['space', caughtUp, 7],
    ['space', behind, undefined],
    ['space', onDisk(caughtUp, 'full'), undefined],
    ['space', unread(caughtUp), undefined],
    ['sessions', withServer(caughtUp, { freeAtLsn: far }), 7],
    ['sessions', withServer(caughtUp, { freeAtLsn: at(1000) }), undefined],
    ['sessions', withServer(caughtUp, { freeAtLsn: far, silentSinceMs: NOW_MS - 2_000 }), undefined],
    ['sessions', caughtUp, undefined],
  ] as const)('answers for what it has received: %# %s', ([kind, postgres, answer]) => {
    expect(published(asked(kind, postgres))?.passedCheck).toBe(answer);
  });

  test('waits for WAL that it has not received only while it streams', () => {
    const cutOff = standby({ receivedLsn: far, replayedLsn: far });
    const answers = [caughtUp, cutOff].map((each) => published(asked('space', each, at(2_000_000)))?.passedCheck);
    expect(answers).toEqual([undefined, 7]);
  });

  test('does not pass if it refuses the same login, although its open connection works', () => {
    const kind = published(lead(SHAREABLE['a refused login'], {}))?.successorCheck?.kind ?? 'space';
    const servers = [withServer(caughtUp, { rejects: true }), withServer(caughtUp, { freeAtLsn: far })];
    expect(servers.map((each) => published(asked(kind, each))?.passedCheck)).toEqual([undefined, 7]);
  });

  test('counts its locks only for a check of sessions', () => {
    expect([asked('sessions', caughtUp).plan.countsLocks, asked('space', caughtUp).plan.countsLocks]).toEqual([
      true,
      undefined,
    ]);
  });
});

describe('a standby with a full lock table', () => {
  const lockedOut = unread(failing(standby(), 'lockTable'));
  const decided = (postgres: LocalPostgres, mem: Partial<Memory> = {}, cluster = view()) =>
    decide(observation({ postgres, cluster }), memory({ role: 'replica', ...mem }));

  test('is restarted with a larger one if there is no leader, and only once', () => {
    const stopping = decided(lockedOut);
    expect([stopping.rule, jobOf(stopping)?.kind]).toEqual(['T65', 'stop']);
    const stopped = decided(down({ state: 'shut down in recovery' }, true), stopping.memory);
    expect(jobOf(stopped)).toMatchObject({ kind: 'startStandby', needsLockRoom: true });
    expect(decided(lockedOut, stopped.memory).plan.steps).toEqual([]);
  });

  test.for([lockedOut, failing(standby(), 'lockTable')])(
    'is restarted too if the leader cannot start, and waits for a fit member: %#',
    (postgres) => {
      const members = [member('b', { role: 'primary', state: 'start failed' })];
      const cluster = view({ leader: leaderKey('b'), members });
      const stopping = decided(postgres, {}, cluster);
      expect([stopping.rule, jobOf(stopping)?.kind]).toEqual(['T65', 'stop']);
      const stopped = decided(down({ state: 'shut down in recovery' }, true), stopping.memory, cluster);
      expect(jobOf(stopped)).toMatchObject({ kind: 'startStandby', needsLockRoom: true });
      expect(decided(postgres, stopped.memory, cluster).rule).not.toBe('T65');
    },
  );

  test('tries the usual size after a start with the larger one has failed, which may need too much memory', () => {
    const postgres = {
      ...down({ state: 'shut down in recovery' }, true),
      trouble: { kind: 'lockTable', text: '' },
    } as const;
    let decision = decided(postgres);
    const hasRoom = [1, 2, 3].map(() => {
      const job = jobOf(decision);
      const outcome = { kind: 'failed', why: 'could not map anonymous shared memory' } as const;
      const ended = job && { job, outcome, startedMs: LONG_AGO_MS, endedMs: LONG_AGO_MS };
      decision = decide(observation({ postgres, ended }), decision.memory);
      return job?.kind === 'startStandby' && job.needsLockRoom;
    });
    expect(hasRoom).toEqual([true, undefined, true]);
  });

  test.for<[string, LocalPostgres, Partial<ClusterView>]>([
    ['while there is a leader', lockedOut, { leader: leaderKey('b') }],
    ['in maintenance mode', lockedOut, { config: configKey({ pause: true }) }],
    ['while it may still win the election', failing(standby(), 'lockTable'), {}],
  ])('is left alone %s', ([, postgres, cluster]) => {
    expect(decided(postgres, {}, view(cluster)).rule).not.toBe('T65');
  });

  test('gets a larger one after it has exited for that reason, unlike a former primary', () => {
    const trouble = troubleFrom({ severity: 'FATAL', text: 'out of shared memory' });
    const exited = { ...down({ state: 'in archive recovery' }, true), trouble };
    expect(decided(exited).memory.needsLockRoom).toBe(true);
    expect(decided(exited, { role: 'primary' }).memory.needsLockRoom).toBe(false);
  });
});

test('a standby without its shared memory is restarted for the election', () => {
  const stopping = decide(
    observation({ postgres: unread(failing(standby(), 'sharedMemory')) }),
    memory({ role: 'replica' }),
  );
  expect([stopping.rule, jobOf(stopping)?.kind, stopping.memory.needsLockRoom]).toEqual(['T65', 'stop', false]);
});

test.for([
  [UNFIT, 'V78'],
  [{}, 'V80'],
] as const)('an unfit member with more WAL goes first only if this one is unfit too: %j', ([own, rule]) => {
  const cluster = view({
    members: [reporting('a', own), reporting('c', UNFIT)],
    votes: [voteOf('a', 1000), voteOf('c', 2000)],
  });
  expect(decide(observation({ postgres: standby(), cluster, vacancy: RELEASED }), memory()).rule).toBe(rule);
});

test.for([
  ['53200', true],
  ['28P01', true],
  ['3D000', true],
  ['XX001', true],
  ['53300', false],
  ['57P03', false],
  ['57014', false],
  ['EPIPE', false],
  [undefined, false],
] as const)('error %s shows that the server is not hung: %s', ([code, expected]) => {
  expect(isRejection(new SqlFailure('failed', code))).toBe(expected);
});

describe('a primary that cannot be queried', () => {
  const gone = member('b', { state: 'stopped' });
  const decided = (
    voters: readonly string[],
    others = [gone, reporting('c', {})],
    strict = false,
    { mem, cluster }: Given = {},
  ) =>
    lead(
      SHAREABLE['a refused login'],
      {},
      {
        mem: { votersMissedMs: LONG_AGO_MS, ...mem },
        cluster: {
          ...cluster,
          config: configKey({ synchronous_mode: true, synchronous_mode_strict: strict }),
          sync: { value: syncOf('a', voters), revision: 30 },
          members: [member('a', { role: 'primary' }), ...others],
        },
      },
    ).plan.steps;

  test('empties /sync before its commits wait for a spare', () => {
    expect(decided(['b'])).toMatchObject([{ kind: 'writeSync', value: { leader: 'a', voters: [] }, revision: 30 }]);
    expect(decided([])).toMatchObject([{ kind: 'applySettings', settings: { syncNames: 'c' } }]);
  });

  test.for([
    ['is far behind', { cluster: { status: { ...view().status, optime: at(2 ** 30) } } }],
    ['returns after commits have resumed', { mem: { syncNamesSet: undefined, syncNamesSetMs: LONG_AGO_MS + 1 } }],
  ] as const)('waits for a replica that %s only in strict mode', ([, given]) => {
    expect(decided([], undefined, false, given)).toMatchObject([{ settings: { syncNames: undefined } }]);
    expect(decided([], undefined, true, given)).toMatchObject([{ settings: { syncNames: 'c' } }]);
  });

  test('judges a standby that shares the fault by its WAL receiver', () => {
    const sharing = (receivesWal: boolean) => {
      const postgres = unread(withServer(standby(), { rejects: true, receivesWal }));
      const { plan } = decide(observation({ postgres, cluster: view({ leader: leaderKey('c') }) }), memory());
      return [{ ...gone, data: decodeMember(encodeMember(plan.publish ?? memberData())).value }];
    };
    expect(decided(['b'], sharing(true))).toEqual([]);
    expect(decided(['b'], sharing(false))).toMatchObject([{ kind: 'writeSync' }]);
    expect(decided([], sharing(true), true)).toMatchObject([{ settings: { syncNames: 'b' } }]);
  });

  test('keeps a standby that has only just stopped, that may still stream, or that strict mode needs', () => {
    expect(decided(['b'], [gone], false, { mem: { votersMissedMs: NOW_MS } })).toEqual([]);
    const { timeline: _, ...data } = memberData({ kornak: { protocol: 1, can: [] } });
    expect(decided(['b'], [{ ...gone, data }])).toEqual([]);
    expect(decided(['b'], [gone], true)).toEqual([]);
  });
});
