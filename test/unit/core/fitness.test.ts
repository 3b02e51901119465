// How a member's volumes, collations, libraries, logins and failing sessions affect decisions.
import { describe, expect, test } from 'vitest';
import { planRollingRestart } from '../../../src/client/operations/rolling-plan.ts';
import { planLeaderChange } from '../../../src/client/operations/switchover.ts';
import { decide } from '../../../src/core/decide/decide.ts';
import { contenders } from '../../../src/core/election/contenders.ts';
import { decodeMember, encodeMember } from '../../../src/core/layout/member-key.ts';
import type { ClusterView, MemberData } from '../../../src/core/model/cluster.ts';
import { type Concern, drawbackOf, fitnessRank, type LocalFitness } from '../../../src/core/model/fitness.ts';
import { NO_HEALTH, NO_SERVER_HEALTH, type SessionFault } from '../../../src/core/model/health.ts';
import type { LocalPostgres } from '../../../src/core/model/local-postgres.ts';
import { seen, unknown } from '../../../src/core/model/seen.ts';
import { chosenStandbys, planSync } from '../../../src/core/sync/plan-sync.ts';
import { sessionFaultOf } from '../../../src/postgres/access/sql/session-fault.ts';
import { TablespaceProbe } from '../../../src/postgres/observe/fitness/tablespace-probe.ts';
import { SqlFailure } from '../../../src/postgres/access/base/sql-failure.ts';
import {
  at,
  configKey,
  down,
  held,
  leaderKey,
  member,
  memberData,
  memory,
  patroniMember,
  NOW_MS,
  observation,
  primary,
  sender,
  standby,
  syncOf,
  view,
  voteOf,
} from '../../support/core-builders.ts';
import { realClock } from '../../support/real-clock.ts';
import { ruleTable } from '../../support/rule-cases.ts';
import { syncInput, syncMember, waiting } from '../../support/sync-input.ts';

const STREAMING = { replicationState: 'streaming', xlogLocation: at(1000) } as const;
const MATCHING = { ...STREAMING, kornak: { protocol: 1, can: [], passedCheck: view().revision } } as const;
const COLLATION = { kind: 'collation', detail: 'version 2, not 1' } as const;
const MISMATCHED = { ...STREAMING, kornak: { ...MATCHING.kornak, concerns: [COLLATION] } } as const;
const REFUSED = { purpose: 'replication', server: 'b', user: 'r', database: 'd', cause: 'role', detail: 'no' } as const;
const MISSING = { missingVolumes: [{ detail: '/big is missing', isUnmounted: true }] };
const SETTLED = { role: 'primary', checkpointTerm: 10, historyTerm: 10, servingTerm: 10, statusAtMs: NOW_MS } as const;

const serving = primary({ senders: [sender('b'), sender('c')] });
const led = (more: Partial<ClusterView> = {}): ClusterView =>
  view({
    leader: leaderKey('a'),
    members: [member('a', { role: 'primary' }), member('b', MISMATCHED), member('c', MATCHING)],
    ...more,
  });
const leading = (postgres: LocalPostgres, cluster = led()) =>
  observation({ postgres, lease: held(), cluster: seen(cluster, NOW_MS) });
const following = (postgres: LocalPostgres) =>
  observation({
    postgres,
    cluster: seen(view({ leader: leaderKey('b'), members: [member('b', { role: 'primary' })] }), NOW_MS),
  });
const asLeader = (postgres: LocalPostgres, cluster = led()) => decide(leading(postgres, cluster), memory(SETTLED));

function found(server: LocalPostgres, fitness: Partial<LocalFitness>): LocalPostgres {
  return {
    ...server,
    fitness: { missingVolumes: [], isCheckingVolumes: false, concerns: [], refusedLogins: [], ...fitness },
  };
}

function failing(server: LocalPostgres, kind: SessionFault['kind'], forMs = 10_000): LocalPostgres {
  const fault = { kind, why: 'gone', sinceMs: NOW_MS - forMs, lastMs: NOW_MS };
  return { ...server, health: { ...NO_HEALTH, server: { ...NO_SERVER_HEALTH, fault } } };
}

describe('a missing volume', () => {
  const stopped = found(down(), MISSING);
  ruleTable([
    { name: 'prevents a start', obs: following(stopped), rule: 'H50', steps: [] },
    {
      name: 'also without etcd',
      obs: observation({ postgres: stopped, cluster: unknown('down') }),
      mem: { silentSinceMs: NOW_MS - 60_000 },
      rule: 'H47',
      steps: [],
    },
    { name: 'is ruled out first', obs: following(found(down(), { isCheckingVolumes: true })), rule: 'H47', steps: [] },
    { name: 'stops a standby', obs: following(found(standby(), MISSING)), rule: 'H45', steps: ['startJob'] },
  ]);

  test('stops a standby without a restartpoint, which would skip the WAL that the volume has missed', () => {
    const { plan } = decide(following(found(standby(), MISSING)), memory());
    expect(plan.steps).toMatchObject([{ job: { kind: 'stop', mode: 'immediate', checkpointFirst: false } }]);
  });

  test('makes a leader give way, in terms that released agents understand', () => {
    expect(asLeader(stopped)).toMatchObject({ rule: 'H30', plan: { publish: { kornak: { unfit: 'failing' } } } });
  });
});

test('a slow tablespace is reported only after 10 s, and holds up one write', () => {
  let nowMs = 0;
  const written: string[] = [];
  const probe = new TablespaceProbe(
    { ...realClock, bootMs: () => nowMs },
    (path) => new Promise(() => void written.push(path)),
  );
  const counts = [0, 9_000, 60_000].map((atMs) => {
    nowMs = atMs;
    probe.consider(['/one', '/two']);
    return probe.concerns.length;
  });
  expect({ counts, written }).toEqual({ counts: [0, 0, 1], written: ['/one'] });
});

test('a mismatch, a slow tablespace and a refused login are published, and do not stop a primary', () => {
  const report = { concerns: [COLLATION, { kind: 'tablespace', detail: 'slow' }], refusedLogins: [REFUSED] } as const;
  const { rule, plan } = asLeader(found(serving, report));
  const { kornak } = decodeMember(encodeMember(plan.publish ?? memberData())).value;
  expect(rule).toBe(asLeader(serving).rule);
  expect(kornak).toMatchObject(report);
  expect(kornak?.unfit).toBeUndefined();
});

/** The best candidate, if b has the higher priority and is at position 1000. */
function winner(b: Partial<MemberData>, c: Partial<MemberData>, positionOfC: number, memberC = member) {
  const cluster = view({ members: [member('b', { ...b, tags: { failover_priority: 9 } }), memberC('c', c)] });
  const term = cluster.term.revision;
  const votes = [voteOf('b', 1000, { term }), voteOf('c', positionOfC, { term })];
  return contenders({ view: { ...cluster, votes }, peers: new Map(), maximumLagBytes: 1e6, checkTimeline: false })[0];
}

describe('a member that does not match its data', () => {
  test.each<[string, Partial<MemberData>, number, string]>([
    ['loses a tie despite its priority', MATCHING, 1000, 'c'],
    ['wins with more WAL', MATCHING, 999, 'b'],
    ['wins if no other can', { ...MATCHING, tags: { nofailover: true } }, 1000, 'b'],
  ])('%s', (_, c, position, name) => {
    expect(winner(MISMATCHED, c, position)).toMatchObject({ name, rank: 1 });
  });

  const members = [syncMember('b', { drawback: 1, priority: 9 }), syncMember('c')];
  test.each(['on', 'quorum'] as const)('holds commits in mode %s only if it is needed', (mode) => {
    const chosen = (count: number, ...streaming: string[]) =>
      chosenStandbys(syncInput({ mode, members, count, primary: waiting('', ...streaming) }));
    expect([chosen(1, 'b', 'c'), chosen(2, 'b', 'c'), chosen(1, 'b')]).toEqual([['c'], ['c', 'b'], ['b']]);
  });

  test('stays in /sync until its replacement is there', () => {
    const move = planSync(
      syncInput({ members, sync: { value: syncOf('a', ['b']), revision: 7 }, primary: waiting('b', 'b', 'c') }),
    );
    expect(move?.setNames).toContain('b,c');
    expect(move?.writeSync).toBeUndefined();
  });

  test('stays in the quorum until its replacement is there', () => {
    const chosen = (...voters: string[]) => {
      const sync = { value: syncOf('a', voters, voters.length - 1), revision: 7 };
      return chosenStandbys(
        syncInput({ mode: 'quorum', members, sync, primary: waiting(`ANY 1 (${voters.join(',')})`, 'b', 'c') }),
      );
    };
    expect([chosen('b'), chosen('b', 'c')]).toEqual([['c', 'b'], ['c']]);
  });

  test('gets the primary from an operator with a warning, but not from a rolling restart', () => {
    const change = { action: 'switchover', cluster: 'shop', view: led() } as const;
    expect(planLeaderChange(change, { candidate: 'b' }).warnings).toMatchObject([{ code: 'KN8233' }]);
    expect(planLeaderChange(change, {}).warnings).toEqual([]);
    const pair = led({ members: led().members.slice(0, 2) });
    const { steps } = planRollingRestart('shop', pair, { isPending: false, resumes: false, withinMs: 1 });
    expect(steps.map(({ kind }) => kind)).toEqual(['restart', 'restart']);
  });
});

describe('a member with damaged pages', () => {
  const reporting = (...kinds: Concern['kind'][]): Partial<MemberData> => ({
    ...STREAMING,
    kornak: {
      protocol: 1,
      can: [],
      concerns: kinds.map((kind) => ({ kind, detail: kind })),
    },
  });

  test.each<[string, Partial<MemberData>, number, string]>([
    ['loses a tie despite its priority', reporting(), 1000, 'c'],
    ['loses a tie with a mismatched member', reporting('library'), 1000, 'c'],
    ['wins with more WAL', reporting(), 999, 'b'],
    ['wins if no other can', { ...reporting(), tags: { nofailover: true } }, 1000, 'b'],
  ])('in an election %s', (_, c, position, name) => {
    expect(winner(reporting('damage'), c, position)).toMatchObject({ name, rank: 1 });
  });

  test.each(['damage', 'collation'] as const)(
    'with the concern %s is ranked as Patroni ranks it, if that is a rival',
    (kind) => {
      expect(winner(reporting(kind), STREAMING, 1000, patroniMember)).toMatchObject({ name: 'b', rank: 1 });
    },
  );

  test.each<[Concern['kind'][], Concern['kind'][], string]>([
    [['damage'], [], 'c'],
    [['damage', 'collation'], ['collation'], 'c'],
    [['damage'], ['reindex'], 'b'],
    [['watchdog'], [], 'c'],
    [['reload'], [], 'c'],
    [['watchdog'], ['damage'], 'c'],
    [['watchdog'], ['reload'], 'b'],
  ])('is synchronous only if no better one could take over: %j against %j', (b, c, name) => {
    const members = [
      syncMember('b', { drawback: drawbackOf(reporting(...b)), priority: 9 }),
      syncMember('c', { drawback: drawbackOf(reporting(...c)) }),
    ];
    for (const mode of ['on', 'quorum'] as const)
      expect(chosenStandbys(syncInput({ mode, members, primary: waiting('', 'b', 'c') }))).toEqual([name]);
  });

  const members = [member('a', { role: 'primary' }), member('b', reporting('damage')), member('c', reporting())];

  test('gets the primary only by name, and with a warning', () => {
    const change = { action: 'switchover', cluster: 'shop', view: led({ members }) } as const;
    expect(planLeaderChange(change, { candidate: 'b' }).warnings).toMatchObject([{ code: 'KN8229' }]);
    expect(planLeaderChange(change, {}).warnings).toEqual([]);
  });

  test('keeps running as the primary', () => {
    const { rule, plan } = asLeader(found(serving, { concerns: [{ kind: 'damage', detail: 'one page' }] }));
    expect(rule).toBe(asLeader(serving).rule);
    expect(fitnessRank(decodeMember(encodeMember(plan.publish ?? memberData())).value)).toEqual({
      isDamaged: true,
      isMismatched: false,
    });
  });
});

test.each([
  [{ leader: 'a', candidate: 'b' }, 'S30'],
  [{ leader: 'a', candidate: 'c' }, 'S35'],
  [{ candidate: 'b' }, 'S35'],
])('a refused replication login prevents only a switchover to that server: %j', (value, rule) => {
  expect(asLeader(found(serving, { refusedLogins: [REFUSED] }), led({ failover: { value, revision: 20 } })).rule).toBe(
    rule,
  );
});

describe('a server that fails every new session', () => {
  const broken = failing(serving, 'sharedMemory');
  ruleTable([
    { name: 'restarts', obs: leading(broken), mem: SETTLED, rule: 'T65', steps: ['startJob'] },
    { name: 'also as a standby', obs: following(failing(standby(), 'sharedMemory')), rule: 'T65', steps: ['startJob'] },
    {
      name: 'hands over the second time',
      obs: leading(broken),
      mem: { ...SETTLED, restartAgainMs: NOW_MS + 1 },
      rule: 'H40',
      steps: ['startJob'],
    },
  ]);

  test.each(['sharedCatalog', 'lockTable'] as const)('hands over to the matching member: %s', (kind) => {
    expect(asLeader(failing(serving, kind)).memory.switchover?.candidate).toBe('c');
  });

  test.each([
    ['for a short time', failing(serving, 'sharedMemory', 8_000), led()],
    ['in maintenance mode', broken, led({ config: configKey({ pause: true }) })],
    ['without a remedy', failing(serving, 'sharedCatalog'), led({ members: [member('a', { role: 'primary' })] })],
  ])('is left alone %s', (_, server, cluster) => {
    expect(asLeader(server, cluster).rule).toBe(asLeader(serving, cluster).rule);
  });

  test.each([
    ['58P01', 'could not open shared memory segment "/PostgreSQL.42": No such file or directory', 'sharedMemory'],
    ['58P01', 'konnte Datei »global/1262« nicht öffnen', 'sharedCatalog'],
    ['53100', 'could not resize shared memory segment "/PostgreSQL.42"', 'machine'],
    ['53000', 'could not open file "global/1262": Too many open files in system', 'machine'],
    ['53200', 'out of memory', 'machine'],
    ['58P01', 'could not access file "auto_explain": No such file or directory', 'machine'],
    ['58030', 'could not read block 0 in file "pg_tblspc/16400/PG_15_202209061/5/1259"', undefined],
    ['57P03', 'the database system is shutting down', undefined],
    ['42501', 'permission denied for database "postgres"', undefined],
    ['53300', 'sorry, too many clients already', undefined],
    ['58P01', 'could not open file "base/5/1259"', undefined],
    ['28P01', 'password authentication failed', undefined],
    ['3D000', 'database "postgres" does not exist', undefined],
    ['ENOENT', 'connect ENOENT /run/postgresql/.s.PGSQL.5432', undefined],
  ])('%s %s: %s', (code, message, kind) => {
    expect(sessionFaultOf(new SqlFailure(message, code))).toBe(kind);
  });
});

describe('a member that needs a rebuild of the indexes', () => {
  const concerns = [{ kind: 'reindex', detail: 'version 2, not 1' }] as const;
  const upgraded = member('b', { ...STREAMING, kornak: { ...MATCHING.kornak, concerns } });

  test('is no candidate unless it is named', () => {
    const cluster = view({ members: [upgraded] });
    const rankIn = (more: Partial<ClusterView>, name = 'a') => {
      const term = { ...cluster.term, value: { name, timeline: 1 } };
      const input = { view: { ...cluster, term, ...more }, peers: new Map(), checkTimeline: false };
      return contenders({ ...input, maximumLagBytes: 2 ** 30 })[0]?.rank;
    };
    const failover = { ...cluster.failover, value: { candidate: 'b' } };
    expect([rankIn({}), rankIn({ failover }), rankIn({}, 'b')]).toEqual([undefined, 1, 1]);
  });

  test('hands over only to a member that needs none', () => {
    const closed = found(serving, { concerns, prefersHandover: true });
    expect(asLeader(closed).rule).toBe('H40');
    expect(asLeader(closed, led({ members: [member('a', { role: 'primary' }), upgraded] })).rule).not.toBe('H40');
  });
});
