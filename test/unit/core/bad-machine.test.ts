// The rules that keep one machine's lasting trouble from the other two. This member is a.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import { decodeMember, encodeMember } from '../../../src/core/layout/member-key.ts';
import type { ClusterView, KornakCapabilities, Member, MemberData } from '../../../src/core/model/cluster.ts';
import { NO_HEALTH, NO_SERVER_HEALTH } from '../../../src/core/model/health.ts';
import type { LocalPostgres } from '../../../src/core/model/local-postgres.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { Observation, PeerAnswer } from '../../../src/core/model/observation.ts';
import type { Decision } from '../../../src/core/model/plan.ts';
import { seen, unknown } from '../../../src/core/model/seen.ts';
import {
  at,
  configKey,
  down,
  held,
  jobOf,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  peerStatus,
  postgres,
  primary,
  RELEASED,
  runningJob,
  sender,
  standby,
  syncOf,
  view,
  voteOf,
} from '../../support/core-builders.ts';

const LONG_AGO_MS = NOW_MS - 20_000;
const LEADING = { role: 'primary', checkpointTerm: 10, historyTerm: 10, servingTerm: 10, statusAtMs: NOW_MS } as const;
const DELETED = { detail: 'base is gone', isReplaced: false };
const REPLACED = { detail: 'it now holds another copy of a cluster', isReplaced: true };
const LOST = { concerns: [{ kind: 'files', detail: 'base is gone' }] } as const;

const reporting = (name: string, kornak: Partial<KornakCapabilities> = {}, data: Partial<MemberData> = {}) =>
  member(name, { kornak: { protocol: 1, can: [], ...kornak }, ...data });

function synchronous(leader: string, voters: readonly string[], more: Partial<ClusterView> = {}): ClusterView {
  return view({
    leader: leaderKey(leader),
    term: { value: { name: leader, timeline: 1 }, revision: 10 },
    config: configKey({ synchronous_mode: true, failsafe_mode: true }),
    sync: { value: syncOf(leader, voters), revision: 30 },
    members: ['a', 'b', 'c'].map((name) => reporting(name, {}, name === leader ? { role: 'primary' } : {})),
    ...more,
  });
}

function lead(server: LocalPostgres, cluster: ClusterView, mem: Partial<Memory> = {}, obs: Partial<Observation> = {}) {
  return decide(observation({ postgres: server, lease: held(), cluster, ...obs }), memory({ ...LEADING, ...mem }));
}

const steps = ({ plan }: Decision) => plan.steps.map(({ kind }) => kind);
const published = ({ plan }: Decision) => plan.publish && decodeMember(encodeMember(plan.publish)).value;

describe('a server that has lost files', () => {
  const cluster = synchronous('a', ['b']);

  test('is killed, and its lock is released without a position', () => {
    const killing = lead({ ...primary(), lostFiles: REPLACED }, cluster);
    expect([killing.rule, steps(killing), killing.problem?.code]).toEqual(['H15', ['fence'], 'KN8240']);
    // By now the directory holds a copy that was shut down cleanly, and the adapter has no finding about it.
    const releasing = lead(down({ state: 'shut down' }), cluster, killing.memory);
    expect(releasing.plan.steps).toMatchObject([{ kind: 'releaseKey', optime: undefined, timeline: undefined }]);
    expect(published(releasing)?.kornak?.concerns).toMatchObject([{ kind: 'files' }]);
  });

  test('is not restarted if the loss has crashed it', () => {
    const crashed = { ...down(), lostFiles: DELETED };
    expect(steps(lead(crashed, cluster, lead(crashed, cluster).memory))).toEqual(['releaseKey']);
  });

  test('keeps running on deleted files if no member could take over, but not on replaced ones', () => {
    const alone = synchronous('a', []);
    expect(steps(lead({ ...primary(), lostFiles: DELETED }, alone))).not.toContain('fence');
    expect(steps(lead({ ...primary(), lostFiles: REPLACED }, alone))).toEqual(['fence']);
  });

  test('lets a standby receive all commits first if only one database is gone', () => {
    const lostFiles = { ...DELETED, isOneDatabase: true } as const;
    const withStandbyAt = (lsn: number) =>
      steps(
        lead({ ...primary({ flushLsn: at(2000), senders: [sender('b', { flushLsn: at(lsn) })] }), lostFiles }, cluster),
      );
    expect(withStandbyAt(1500)).not.toContain('fence');
    expect(withStandbyAt(2000)).toEqual(['fence']);
  });

  test('does not resign in the middle of a restart', () => {
    const stopped = { ...down(), lostFiles: { ...DELETED, isOneDatabase: true } } as const;
    const job = runningJob({ kind: 'restart' } as never);
    expect(lead(stopped, synchronous('a', []), {}, { job }).memory.yielding).toBeUndefined();
    expect(lead(stopped, synchronous('a', [])).memory.yielding).toBeDefined();
  });

  test('is not started to vote in a manual failover to another member', () => {
    const vacant = {
      ...cluster,
      leader: undefined,
      failover: { value: { candidate: 'c' }, revision: 40 },
    } as ClusterView;
    const server = { ...down({}, true), lostFiles: DELETED };
    expect(jobOf(decide(observation({ postgres: server, cluster: vacant }), memory()))).toBeUndefined();
  });

  test('is left alone in maintenance mode', () => {
    const paused = { ...cluster, config: configKey({ pause: true }) };
    expect(steps(lead({ ...primary(), lostFiles: REPLACED }, paused))).not.toContain('fence');
  });

  test('stays down while a synchronous standby may take over, and is cloned once one has', () => {
    const server = { ...down({}, true), lostFiles: DELETED };
    const waiting = decide(observation({ postgres: server, cluster: { ...cluster, leader: undefined } }), memory());
    expect([waiting.rule, jobOf(waiting)]).toEqual(['K40', undefined]);
    expect(waiting.why).toContain('waiting up to 300 s');
    const replaced = observation({ postgres: server, cluster: synchronous('b', ['c']) });
    const doomed = decide(replaced, memory());
    expect([doomed.rule, jobOf(decide(replaced, doomed.memory))]).toMatchObject(['K30', { kind: 'recordDivergence' }]);
  });

  describe('and is down while the cluster has no leader', () => {
    const NOFAILOVER = { tags: { nofailover: true } };
    const tagged = reporting('b', {}, NOFAILOVER);
    const WAIT_MS = 300_000;

    function starts(
      others: readonly Member[],
      lostFiles: LocalPostgres['lostFiles'],
      mem: Partial<Memory> = {},
      keys: Partial<ClusterView> = {},
    ): boolean {
      const vacant = {
        ...synchronous('a', ['b'], { members: [reporting('a'), ...others], ...keys }),
        leader: undefined,
      };
      const server = { ...down({ state: 'shut down' }, true), lostFiles };
      return jobOf(decide(observation({ postgres: server, cluster: vacant }), memory(mem)))?.kind === 'startStandby';
    }

    test.for([DELETED, { ...DELETED, isOneDatabase: true } as const])(
      'starts at once only if no other member could take over: %o',
      (lost) => {
        const walLoss = { end: { timeline: 1, lsn: at(900) }, flushed: { timeline: 1, lsn: at(1000) } };
        expect({
          tagged: starts([tagged], lost),
          outsideSync: starts([tagged, reporting('c')], lost),
          alsoLost: starts([reporting('b', LOST)], lost),
          eligible: starts([reporting('b')], lost),
          absent: starts([], lost),
          wal: starts([tagged], lost, { walLoss }),
        }).toEqual({ tagged: true, outsideSync: true, alsoLost: true, eligible: false, absent: false, wal: false });
      },
    );

    test('starts if the intact members cannot form a quorum without it', () => {
      const keys = { sync: { value: { ...syncOf('a', ['b', 'c']), quorum: 1 }, revision: 30 } };
      const startsBeside = (...others: readonly Member[]) => starts(others, DELETED, {}, keys);
      expect({
        oneIntact: startsBeside(reporting('b'), reporting('c', LOST)),
        bothIntact: startsBeside(reporting('b'), reporting('c', {}, NOFAILOVER)),
        oneAbsent: startsBeside(reporting('b')),
      }).toEqual({ oneIntact: true, bothIntact: false, oneAbsent: false });
    });

    test('waits for every replica that may have data in asynchronous mode', () => {
      const startsWith = (others: readonly Member[], retainSlots: readonly string[]) => {
        const { sync, status } = view();
        const keys = { sync, status: { ...status, retainSlots }, config: configKey({}) };
        return starts(others, DELETED, {}, keys);
      };
      expect({
        alone: startsWith([], ['a']),
        tagged: startsWith([tagged], ['a', 'b']),
        running: startsWith([reporting('b')], []),
        absent: startsWith([], ['a', 'b']),
        empty: startsWith([reporting('b', {}, { role: 'uninitialized' })], ['a', 'b']),
      }).toEqual({ alone: true, tagged: true, running: false, absent: false, empty: true });
    });

    test.for([
      [{}, WAIT_MS],
      [{ kornak: { last_leader_wait: 60 } }, 60_000],
      [{ kornak: { last_leader_wait: 0 }, ttl: 30 }, 30_000],
      [{ primary_start_timeout: 0, ttl: 40 }, 40_000],
    ] as const)('waits as long as for the last leader, and at least ttl: %o', ([settings, waitMs]) => {
      const keys = { config: configKey({ synchronous_mode: true, ...settings }) };
      const startsAfter = (ms: number) => starts([], DELETED, { candidateSinceMs: NOW_MS - ms }, keys);
      expect([startsAfter(waitMs - 1), startsAfter(waitMs)]).toEqual([false, true]);
    });

    test.for([{ ...DELETED, isIncomplete: true } as const, REPLACED])(
      'starts on an incomplete directory or another copy only for a manual failover: %o',
      (lost) => {
        const failover = { value: { candidate: 'a' }, revision: 40 } as ClusterView['failover'];
        expect(starts([tagged], lost, { candidateSinceMs: NOW_MS - WAIT_MS })).toBe(false);
        expect(starts([tagged], lost, {}, { failover })).toBe(true);
      },
    );
  });

  test('is not cloned if its files come back after the clone was decided', () => {
    const following = synchronous('b', ['c']);
    const doomed = decide(
      observation({ postgres: { ...down({}, true), lostFiles: DELETED }, cluster: following }),
      memory(),
    );
    const back = decide(observation({ postgres: down({}, true), cluster: following }), doomed.memory);
    expect([doomed.memory.reclone?.cause, back.memory.reclone]).toEqual(['broken', undefined]);
  });

  test('is no source of a clone', () => {
    const empty = postgres({ postmaster: undefined, data: { kind: 'empty' } });
    const cloneFrom = (kornak: Partial<KornakCapabilities>) => {
      const members = [reporting('a'), reporting('b', kornak, { role: 'primary' })];
      const mem = memory({ cloneWantedMs: LONG_AGO_MS });
      return jobOf(decide(observation({ postgres: empty, cluster: synchronous('b', [], { members }) }), mem))?.kind;
    };
    expect([cloneFrom({}), cloneFrom(LOST)]).toEqual(['clone', undefined]);
  });

  test('may be succeeded by a standby that is stuck at its WAL', () => {
    const stuck = standby({ receivedLsn: at(2000), hasUnreadableWal: true });
    const elect = (kornak: Partial<KornakCapabilities>) => {
      const members = [reporting('a'), reporting('b', kornak, { role: 'demoted', state: 'stopped' })];
      const vacant = synchronous('b', ['a'], { leader: undefined, members, votes: [voteOf('a', 2000)] });
      const mem = memory({ unreadableSinceMs: LONG_AGO_MS, candidateSinceMs: LONG_AGO_MS });
      return decide(observation({ postgres: stuck, cluster: vacant, vacancy: RELEASED }), mem).plan.steps;
    };
    expect(elect({})).toEqual([]);
    expect(elect(LOST)).toMatchObject([{ kind: 'takeKey', takeOver: { wal: undefined } }]);
  });
});

test('a leader resigns if PostgreSQL hangs during a planned stop, unless that makes progress', () => {
  const health = { ...NO_HEALTH, server: { ...NO_SERVER_HEALTH, silentSinceMs: LONG_AGO_MS } };
  const job = runningJob({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'shutdown' });
  const heartbeat = (advancedMs: number) =>
    lead(postgres({ health, work: { activity: 'stopping', advancedMs } }), synchronous('a', ['b']), {}, { job }).plan
      .heartbeat;
  expect([heartbeat(LONG_AGO_MS), heartbeat(NOW_MS)]).toEqual(['resigns', 'stopping']);
});

describe('a leader that cannot read its data directory', () => {
  const data = { kind: 'unreadable', why: 'permission denied' } as const;

  test('still replaces a lost synchronous standby', () => {
    const sync = { names: 'b', synchronousCommit: 'on', checkpointerAgrees: true };
    const members = [reporting('a', {}, { role: 'primary' }), reporting('c')];
    const server = { ...primary({ senders: [sender('c')], sync }), data };
    const decision = lead(server, synchronous('a', ['b'], { members }));
    expect([decision.rule, published(decision)?.role]).toEqual(['P10', 'primary']);
  });

  test('releases the lock once PostgreSQL is down, if another member can take over', () => {
    const server = postgres({ postmaster: undefined, data });
    const after = (voters: readonly string[], dataUnreadableMs: number) =>
      steps(lead(server, synchronous('a', voters), { goneMs: LONG_AGO_MS, dataUnreadableMs }));
    expect([after(['b'], LONG_AGO_MS), after(['b'], NOW_MS), after([], LONG_AGO_MS)]).toEqual([['releaseKey'], [], []]);
  });

  test('is no synchronous standby of another leader', () => {
    const members = [reporting('a', {}, { role: 'primary' }), reporting('b', {}, { role: 'uninitialized' })];
    const decision = lead(primary({ senders: [sender('b')] }), synchronous('a', [], { members }));
    expect(decision.memory.syncNamesSet).toBeUndefined();
  });
});

describe('standbys that must be cloned', () => {
  const upstream = { host: 'b', port: 5432 };
  const progress = { receivedLsn: at(1000), replayedLsn: at(1000), atMs: LONG_AGO_MS };
  const STUCK = { role: 'replica', notStreamingSinceMs: LONG_AGO_MS, progress, refetchedLsn: at(1000) } as const;
  const cloning = (tries = 1): Partial<MemberData> =>
    reporting('c', { healing: { rung: 'clone', tries, why: 'its WAL is gone' } }, { state: 'creating replica' }).data;

  function ruled(
    kind: 'walRemoved' | 'walDamaged',
    other: Partial<MemberData>,
    before: Memory,
    { laterMs = 0, isAdvancing = false, isStrict = false } = {},
  ) {
    const members = [reporting('a'), reporting('b', {}, { role: 'primary' }), member('c', other)];
    const server = { ...standby({ upstream }), trouble: { kind, text: kind } };
    const peers = new Map([['c', { ...unknown('no WAL position'), isAdvancing }]]);
    const config = configKey({ synchronous_mode: true, failsafe_mode: true, synchronous_mode_strict: isStrict });
    const cluster = synchronous('b', [], { members, config });
    return decide(observation({ postgres: server, cluster, peers, nowMs: NOW_MS + laterMs }), before);
  }

  function goesAfter(
    kind: 'walRemoved' | 'walDamaged',
    other: Partial<MemberData>,
    laterMs: number,
    isAdvancing = false,
  ) {
    const asking = ruled(kind, other, memory(STUCK), { isAdvancing });
    return ruled(kind, other, asking.memory, { laterMs, isAdvancing }).memory.reclone !== undefined;
  }

  test('ask for their turn first, and the first by name goes', () => {
    const asking = ruled('walRemoved', {}, memory(STUCK));
    expect([asking.memory.reclone, published(asking)?.kornak?.healing?.rung]).toEqual([undefined, 'clone']);
    expect(goesAfter('walRemoved', { ...cloning(), state: 'running' }, 3_000)).toBe(true);
  });

  test('keep their data while another clone makes progress, until that member streams', () => {
    expect(goesAfter('walRemoved', cloning(), 3_600_000, true)).toBe(false);
    expect(goesAfter('walDamaged', { replicationState: 'streaming' }, 0)).toBe(true);
  });

  test('do not wait for the clone of a nosync member if strict mode needs them, and they only lack WAL', () => {
    const goes = (kind: 'walRemoved' | 'walDamaged', tags: object, isStrict: boolean, laterMs = 6_000) => {
      const other = { ...cloning(), tags } as Partial<MemberData>;
      const how = { isAdvancing: true, isStrict };
      const asking = ruled(kind, other, memory(STUCK), how);
      return ruled(kind, other, asking.memory, { ...how, laterMs }).memory.reclone !== undefined;
    };
    expect(goes('walRemoved', { nosync: true }, true)).toBe(true);
    expect({
      untagged: goes('walRemoved', {}, true),
      notStrict: goes('walRemoved', { nosync: true }, false),
      damaged: goes('walDamaged', { nosync: true }, true),
      // A member that has just left /sync still publishes the tag.
      leaving: goes('walRemoved', { nosync: true }, true, 3_000),
    }).toEqual({ untagged: false, notStrict: false, damaged: false, leaving: false });
  });

  test('do not wait for a clone that fails or stalls if they lack WAL', () => {
    expect([goesAfter('walRemoved', cloning(2), 3_000), goesAfter('walRemoved', cloning(), 61_000)]).toEqual([
      true,
      true,
    ]);
  });

  test('do not wait for a later member that was only restarting, and now waits itself', () => {
    const asking = ruled('walDamaged', { ...cloning(), state: 'starting' }, memory(STUCK));
    const next = ruled('walDamaged', { ...cloning(), state: 'running' }, asking.memory, { laterMs: 3_000 });
    expect(next.memory.reclone).toBeDefined();
  });

  test('keep waiting if the primary may be sending garbage', () => {
    expect(goesAfter('walDamaged', cloning(2), 3_600_000)).toBe(false);
  });
});

test('a synchronous standby is not stopped for a reinit while the primary is down', () => {
  const reclone = { cause: 'reinitialize', why: 'requested by an operator', fromLeader: false } as const;
  const jobWith = (state: MemberData['state'], voter: string) => {
    const members = [reporting('a'), reporting('b', {}, { role: 'primary', state }), reporting('c')];
    const server = standby({ upstream: { host: 'b', port: 5432 } });
    const cluster = synchronous('b', [voter], { members });
    return jobOf(decide(observation({ postgres: server, cluster }), memory({ role: 'replica', reclone })))?.kind;
  };
  // The leader's key still says "running" in the first moment after a crash.
  expect([jobWith('start failed', 'a'), jobWith('running', 'a')]).not.toContain('stop');
  expect(jobWith('running', 'c')).toBe('stop');
});

describe('a primary that refuses every login', () => {
  const health = { ...NO_HEALTH, server: { ...NO_SERVER_HEALTH, rejects: true } };
  const REJECTED = { answeredMs: NOW_MS - 90_000, votersMissedMs: NOW_MS - 80_000 };

  function drops(replayedLsn: number | undefined, unchangedMs: number, spare: Partial<MemberData> = {}) {
    const members = [reporting('a', {}, { role: 'primary' }), reporting('b'), reporting('c', {}, spare)];
    const status =
      replayedLsn === undefined
        ? unknown('no answer')
        : seen(peerStatus({ receivedLsn: at(10_000_000), replayedLsn: at(replayedLsn) }), NOW_MS);
    const votersReplay = { sum: BigInt(replayedLsn ?? 0), sinceMs: NOW_MS - unchangedMs };
    const cluster = synchronous('a', ['b'], { members });
    return steps(
      lead(postgres({ health }), cluster, { ...REJECTED, votersReplay }, { peers: new Map([['b', status]]) }),
    ).includes('writeSync');
  }

  test('keeps a synchronous standby that is still replaying', () => {
    expect([drops(1000, 1_000), drops(1000, 25_000)]).toEqual([false, false]);
  });

  test('drops one that is stuck, has finished without passing the check, or does not answer', () => {
    expect([drops(1000, 31_000), drops(10_000_000, 6_000), drops(undefined, 0)]).toEqual([true, true, true]);
  });

  test('does not hold up commits that a streaming spare can confirm', () => {
    expect(drops(1000, 1_000, { replicationState: 'streaming' })).toBe(true);
  });
});

describe('a primary whose pg_hba.conf refuses its standbys', () => {
  const refusal = (server: string, cause: 'hba' | 'password' = 'hba') =>
    ({ purpose: 'replication', server, user: 'replicator', database: 'postgres', cause, detail: '' }) as const;
  type Refusals = readonly ReturnType<typeof refusal>[];

  function decided(
    ofB: Refusals,
    ofC: Refusals,
    mem: Partial<Memory> = { lockedOutMs: LONG_AGO_MS },
    { senders = [sender('x')], answer = seen(peerStatus(), NOW_MS) as PeerAnswer } = {},
  ) {
    const members = [
      reporting('a', {}, { role: 'primary' }),
      reporting('b', { refusedLogins: ofB }),
      reporting('c', { refusedLogins: ofC }),
    ];
    const sync = { names: 'b', synchronousCommit: 'on', checkpointerAgrees: true };
    return steps(
      lead(primary({ senders, sync }), synchronous('a', ['b'], { members }), mem, { peers: new Map([['b', answer]]) }),
    );
  }
  const mine = [refusal('a')];

  test('keeps them in /sync, and then steps down', () => {
    expect(decided(mine, mine, {})).not.toEqual(expect.arrayContaining([expect.stringMatching(/writeSync|fence/)]));
    expect(decided(mine, mine)).toEqual(['fence']);
  });

  test('stays if its successor does not answer', () => {
    expect(decided(mine, mine, undefined, { answer: unknown('no answer') })).not.toContain('fence');
  });

  test('stays if the successor would refuse them too, only one is refused, or one still streams', () => {
    const password = [refusal('a', 'password')];
    expect(decided(mine, [...mine, refusal('b')])).not.toContain('fence');
    expect(decided(password, password)).not.toContain('fence');
    expect(decided(mine, [])).not.toContain('fence');
    expect(decided(mine, mine, undefined, { senders: [sender('c')] })).not.toContain('fence');
  });
});

describe('a leader that has lost only etcd', () => {
  const upstream = { host: 'b', port: 5432 };
  const streaming = standby({
    receiverRuns: true,
    receiver: { status: 'streaming', upstream, slot: 'a', timeline: 1 },
    upstream,
  });
  const cluster = synchronous('b', ['a']);

  test('keeps its standbys when its member key expires before its lock', () => {
    const following = decide(observation({ postgres: streaming, cluster }), memory());
    const expired = { ...cluster, members: cluster.members.filter(({ name }) => name !== 'b') };
    const jobAfter = (more: Partial<ClusterView>) =>
      jobOf(decide(observation({ postgres: streaming, cluster: { ...expired, ...more } }), following.memory))?.kind;
    expect([jobAfter({}), jobAfter({ leader: leaderKey('b', 11) })]).toEqual([undefined, 'cutOff']);
  });

  test('gets no grant if it is unfit, or from a synchronous standby that does not stream', () => {
    const grant = {
      kind: 'given',
      leader: 'b',
      connUrl: undefined,
      sinceMs: NOW_MS,
      untilMs: NOW_MS + 5_000,
      slots: {},
    } as const;
    const verdict = (server: LocalPostgres, seenCluster: Observation['cluster']) =>
      decide(observation({ postgres: server, cluster: seenCluster, grant }), memory()).plan.grant;
    const vacant = seen({ ...cluster, leader: undefined }, NOW_MS);
    expect(verdict(streaming, vacant)).toMatchObject({ kind: 'give', refusesUnfit: true });
    expect(verdict(standby({ upstream }), vacant).kind).toBe('refuse');
    // Without etcd there can be no election, so any leader is better than none.
    expect(verdict(standby({ upstream }), unknown('etcd is down'))).toEqual({ kind: 'give', grantMs: 30_000 });
  });
});
