// The leader's decisions over time while standbys stall, lag or lose packets.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { MemberData } from '../../../src/core/model/cluster.ts';
import type { Observation, PeerAnswer } from '../../../src/core/model/observation.ts';
import type { Plan } from '../../../src/core/model/plan.ts';
import { seen, unknown } from '../../../src/core/model/seen.ts';
import { parseSyncNames } from '../../../src/core/sync/sync-names.ts';
import {
  at,
  configKey,
  held,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  peerStatus,
  primary,
  sender,
  syncOf,
  view,
} from '../../support/core-builders.ts';

/** The primary writes one byte a millisecond. A standby maps the time to the position that it has confirmed. */
type Pace = (ms: number) => number;
const FAULT_MS = 5_000;
const fast: Pace = (ms) => ms - 1;
const slow: Pace = (ms) => ms - 300;
const stalledUntil =
  (endMs: number): Pace =>
  (ms) =>
    ms < endMs ? Math.min(ms, FAULT_MS) : ms;
const stalled = stalledUntil(Infinity);

interface Scene {
  readonly standbys: Readonly<Record<string, Pace>>;
  readonly config?: Readonly<Record<string, unknown>>;
  readonly data?: Readonly<Record<string, Partial<MemberData>>>;
  /** The first value of synchronous_standby_names. */
  readonly names?: string;
  readonly synchronousCommit?: string;
  readonly retransmissions?: (ms: number, name: string) => number;
  readonly answer?: (ms: number, name: string) => PeerAnswer | undefined;
  readonly observed?: (ms: number) => Partial<Observation>;
  readonly predecessor?: string;
  readonly forMs?: number;
}

function serverAt(ms: number, names: string, scene: Scene) {
  const senders = Object.entries(scene.standbys).map(([name, pace]) => {
    const lsn = at(NOW_MS + pace(ms));
    const syncPriority = Number(parseSyncNames(names).names.includes(name));
    const retransmissions = ms > FAULT_MS ? scene.retransmissions?.(ms, name) : 0;
    return sender(name, { writeLsn: lsn, flushLsn: lsn, syncPriority, retransmissions });
  });
  const sync = { names, synchronousCommit: scene.synchronousCommit ?? 'on', checkpointerAgrees: true };
  return primary({ flushLsn: at(NOW_MS + ms), senders, sync });
}

/** Runs the leader's cycles when it asks for them. Returns each new synchronous_standby_names, or `resigned`, and its delay. */
function lead(scene: Scene) {
  const { names: firstNames, forMs } = { names: 'b', forMs: 30_000, ...scene };
  let names = firstNames;
  const first = parseSyncNames(names);
  let sync = syncOf('a', first.names, first.names.length - first.count);
  const link = { ...memory().link, predecessor: scene.predecessor };
  let mem = memory({ checkpointTerm: 10, historyTerm: 10, servingTerm: 10, link });
  const config = configKey({ synchronous_mode: true, postgresql: { use_slots: false }, ...scene.config });
  const members = ['a', ...Object.keys(scene.standbys)].map((name) => member(name, scene.data?.[name]));
  const peers = new Map<string, PeerAnswer>();
  const result = { changes: [] as string[], afterMs: [] as number[], codes: [] as string[], written: [] as string[] };
  let checked: Plan['checkAgents'];
  for (let ms = 0; ms < forMs && names !== 'resigned';) {
    const nowMs = NOW_MS + ms;
    const obs = observation({
      nowMs,
      self: { ...observation().self, site: 'east' },
      postgres: serverAt(ms, names, scene),
      lease: held(10, { deadlineMs: Infinity, takenMs: NOW_MS - 60_000 }),
      cluster: view({ leader: leaderKey('a'), members, config, sync: { value: sync, revision: 30 } }),
      peers,
      ...scene.observed?.(ms),
    });
    const { plan, memory: next, events } = decide(obs, mem);
    for (const { name } of plan.probe) peers.set(name, scene.answer?.(ms, name) ?? seen(peerStatus(), nowMs));
    for (const step of plan.steps) {
      if (step.kind === 'writeSync') {
        sync = step.value;
        result.written.push(sync.voters.join());
      }
      if (step.kind !== 'applySettings' && step.kind !== 'fence') continue;
      names = step.kind === 'fence' ? 'resigned' : String(step.settings.syncNames);
      result.changes.push(names);
      result.afterMs.push(ms - FAULT_MS);
    }
    result.codes.push(...events.flatMap(({ code }) => code ?? []));
    checked = plan.checkAgents;
    mem = next;
    ms = plan.wakeMs - NOW_MS;
  }
  return { ...result, sync, checked };
}

const QUORUM = { config: { synchronous_mode: 'quorum' }, names: 'ANY 1 (b,c)' };
const REMOTE_B = { b: { site: 'west' }, c: { site: 'east' } };

describe('a synchronous standby whose machine is silent', () => {
  const scene = {
    standbys: { b: stalled, c: fast },
    config: { kornak: { replace_slow_standby: true } },
    answer: () => unknown('timed out'),
    forMs: FAULT_MS + 1_500,
  };

  test('stays in /sync until a spare standby has joined, within 1.5 s', () => {
    expect(lead(scene)).toMatchObject({ changes: ['2 (b,c)', 'c'], codes: ['KN8221'], sync: { voters: ['c'] } });
  });

  test.for<[string, Partial<Scene>]>([
    ['its agent answers', { answer: () => undefined }],
    ['it still confirms WAL', { standbys: { b: slow, c: fast } }],
    ['the silence lasts 0.4 s', { standbys: { b: stalledUntil(FAULT_MS + 400), c: fast } }],
    ['the other standby stalls too', { standbys: { b: stalled, c: stalled } }],
    ['it has a higher priority', { data: { b: { tags: { sync_priority: 5 } } } }],
    ['replace_slow_standby is off', { config: {} }],
  ])('is not replaced early if %s', ([, more]) => {
    expect(lead({ ...scene, ...more }).codes).toEqual([]);
  });
});

describe('a stalled synchronous standby', () => {
  const standbys = { b: stalled, c: fast };

  test('is replaced within 5 s although its agent answers, and does not return by itself', () => {
    const { changes, afterMs, codes, sync } = lead({ standbys: { b: stalledUntil(20_000), c: fast }, forMs: 90_000 });
    expect([changes, codes, sync.voters]).toEqual([['c'], ['KN8221'], ['c']]);
    expect(afterMs[0]).toBeLessThan(5_000);
  });

  test.for<[string, Partial<Scene>]>([
    ['the stall lasts 2 s', { standbys: { b: stalledUntil(7_000), c: fast } }],
    ['the other standby stalls too', { standbys: { b: stalled, c: stalled } }],
    ['the other standby lags', { standbys: { b: stalled, c: (ms) => ms - 3_000 } }],
    ['the other standby is tagged nosync', { data: { c: { tags: { nosync: true } } } }],
    ['commits need both standbys', { config: { synchronous_node_count: 2 }, names: '2 (b,c)' }],
    ['remote_only excludes the other', { config: { synchronous_cross_site: 'remote_only' }, data: REMOTE_B }],
  ])('is kept if %s', ([, scene]) => {
    expect(lead({ standbys, ...scene })).toMatchObject({ changes: [], codes: [] });
  });

  test.for([
    ['on', 'b'],
    ['quorum', 'ANY 1 (b)'],
  ] as const)('in a preferred site returns 30 s after it has recovered, in mode %s', ([mode, names]) => {
    const config = { synchronous_mode: mode, synchronous_cross_site: 'prefer_remote' };
    const scene = { standbys: { b: stalledUntil(20_000), c: fast }, config, names, data: REMOTE_B };
    expect(lead({ ...scene, forMs: 48_000 }).sync.voters).toEqual(['c']);
    expect(lead({ ...scene, forMs: 55_000 }).sync.voters).toEqual(['b']);
  });

  test('is not replaced by a preferred standby that is stalled too', () => {
    expect(
      lead({ standbys: { b: stalled, c: stalled, d: fast }, data: { d: { tags: { nofailover: true } } } }).changes,
    ).toEqual(['d']);
  });

  test('stays in /sync until its replacement is there, if commits require a standby', () => {
    const config = { kornak: { require_standby: true } };
    const { changes, afterMs, written } = lead({ standbys, config });
    expect([changes, written]).toEqual([
      ['2 (b,c)', 'c'],
      ['b,c', 'c'],
    ]);
    expect(afterMs[1]).toBeLessThan(5_000);
  });

  test('never leaves commits waiting for fewer standbys', () => {
    const two = { config: { synchronous_node_count: 2 }, names: '2 (b,c)' };
    expect(lead({ ...two, standbys: { b: stalled, c: stalled, d: fast } }).changes).toEqual(['2 (b,d)']);
  });

  test('is soon left alone if the standbys stall in turn', () => {
    const inTurn =
      (turn: number): Pace =>
      (ms) =>
        Math.floor(ms / 4_000) % 2 === turn ? ms - (ms % 4_000) : ms;
    expect(lead({ standbys: { b: inTurn(0), c: inTurn(1) }, forMs: 60_000 }).changes).toEqual(['c', 'b']);
  });
});

describe('in quorum mode', () => {
  const config = { synchronous_mode: 'quorum', kornak: { require_standby: true } };
  const quorum = { ...QUORUM, config, standbys: { b: fast, c: fast } };
  const from =
    (startMs: number): Pace =>
    (ms) =>
      Math.min(ms, startMs);
  /** The agents of these members fail their checks from the fault until `endMs`. */
  const silent = (names: readonly string[], isHung: boolean, endMs = Infinity): Pick<Scene, 'observed'> => ({
    observed: (ms) => ({
      silentAgents: new Map(
        ms > FAULT_MS && ms < endMs ? names.map((name) => [name, { forMs: ms - FAULT_MS, isHung }]) : [],
      ),
    }),
  });

  test.for<[string, Partial<Scene>, number]>([
    ['confirms no WAL', { standbys: { b: stalled, c: fast } }, 4_000],
    ['has an agent that hangs', silent(['b'], true), 2_000],
    ['has an agent that stays down', silent(['b'], false), 11_000],
  ])('a voter that %s leaves /sync', ([, more, withinMs]) => {
    const { changes, afterMs, codes, sync } = lead({ ...quorum, ...more });
    expect([changes, codes, sync]).toEqual([['ANY 1 (c)'], ['KN8222'], syncOf('a', ['c'])]);
    expect(afterMs[0]).toBeLessThanOrEqual(withinMs);
  });

  test.for<[string, Partial<Scene>]>([
    ['nothing fails', {}],
    ['a voter stalls for 2 s', { standbys: { b: stalledUntil(7_000), c: fast } }],
    ['a voter is far behind, but advances', { standbys: { b: (ms) => Math.floor(ms / 4), c: fast } }],
    ['both voters stall', { standbys: { b: stalled, c: from(FAULT_MS + 50) } }],
    [
      'both stall, and one recovers a second earlier',
      { standbys: { b: stalledUntil(16_000), c: stalledUntil(15_000) } },
    ],
    ['an agent restarts', silent(['b'], false, FAULT_MS + 9_000)],
    ['both agents hang', silent(['b', 'c'], true)],
    [
      'one voter stalls, and the agent of the other hangs',
      { standbys: { b: stalled, c: fast }, ...silent(['c'], true) },
    ],
    [
      'a machine pauses within pause_tolerance',
      {
        standbys: { b: stalledUntil(10_000), c: fast },
        ...silent(['b'], true, 10_000),
        config: { ...config, kornak: { pause_tolerance: 5 } },
      },
    ],
  ])('/sync is unchanged if %s', ([, more]) => {
    expect(lead({ ...quorum, ...more })).toMatchObject({ changes: [], written: [], codes: [] });
  });

  test('a removed voter returns when it has worked for 5 s, and later each time', () => {
    const twice: Pace = (ms) => (ms < 30_000 ? stalledUntil(15_000)(ms) : ms < 40_000 ? 30_000 : ms);
    const { written, afterMs } = lead({ ...quorum, standbys: { b: twice, c: fast }, forMs: 60_000 });
    expect(written).toEqual(['c', 'b,c', 'c', 'b,c']);
    expect([afterMs[1], afterMs[3]].map((ms = 0) => Math.round((ms + FAULT_MS) / 5_000) * 5)).toEqual([20, 50]);
  });

  test('a removed standby that streams returns at once if the last voter stalls', () => {
    const { changes, afterMs, written } = lead({
      ...quorum,
      standbys: { b: fast, c: from(15_000) },
      ...silent(['b'], true),
    });
    expect([changes, written]).toEqual([
      ['ANY 1 (c)', 'ANY 1 (b,c)'],
      ['c', 'b,c'],
    ]);
    expect((afterMs[1] ?? Infinity) + FAULT_MS).toBeLessThan(16_000);
  });

  test('a stalled standby does not return because the last voter stalls too', () => {
    expect(lead({ ...quorum, standbys: { b: stalled, c: from(15_000) } }).written).toEqual(['c']);
  });

  test.for<[string, Partial<Scene>, string[]]>([
    ['both standbys', {}, ['b', 'c']],
    ['none that Patroni runs', { data: { b: { kornak: undefined } } }, ['c']],
    ['none in maintenance mode', { config: { ...config, pause: true } }, []],
    ['none if it cannot be spared', { standbys: { b: fast } }, []],
    ['none in priority mode', { config: {}, names: 'b' }, []],
  ])('the leader checks the agents of %s', ([, more, names]) => {
    expect(lead({ ...quorum, ...more, forMs: 1 }).checked?.map(({ name }) => name)).toEqual(names);
  });
});

describe('a slow synchronous standby', () => {
  const scene = { standbys: { b: slow, c: fast }, config: { kornak: { replace_slow_standby: true } }, forMs: 60_000 };

  test('is replaced once, after the other has joined it in /sync', () => {
    expect(lead(scene)).toMatchObject({ changes: ['2 (b,c)', 'c'], codes: ['KN8221'] });
  });

  test.for<[string, Partial<Scene>]>([
    ['the setting is off', { config: {} }],
    ['it is only 50 ms behind', { standbys: { b: (ms) => ms - 50, c: fast } }],
    ['it is slow for only 8 s', { standbys: { b: (ms) => (ms < 8_000 ? slow(ms) : ms), c: fast } }],
    ['the other is slow at times', { standbys: { b: slow, c: (ms) => (ms % 15_000 < 2_000 ? slow(ms) : ms) } }],
    ['it has a higher priority', { data: { b: { tags: { sync_priority: 2 } } } }],
    ['the other cannot be promoted', { data: { c: { tags: { nofailover: true } } } }],
    ['its site is preferred', { config: { ...scene.config, synchronous_cross_site: 'prefer_remote' }, data: REMOTE_B }],
  ])('is kept if %s', ([, more]) => {
    expect(lead({ ...scene, ...more })).toMatchObject({ changes: [], codes: [] });
  });
});

describe('a primary whose WAL reaches no standby', () => {
  const scene: Scene = {
    standbys: { b: stalled, c: stalled },
    retransmissions: (ms) => Math.floor(Math.log2((ms - FAULT_MS) / 200 + 1)),
  };
  const silent = unknown('no answer');

  test.for<[string, Partial<Scene>]>([
    ['in priority mode', {}],
    ['in quorum mode', QUORUM],
    ['if TLS handshakes do not cross the link either', { answer: () => ({ ...silent, wasConnected: true }) }],
    ['without a current view of etcd', { observed: (ms) => (ms > FAULT_MS ? { cluster: silent } : {}) }],
    ['if its predecessor has rejoined', { predecessor: 'c' }],
  ])('resigns %s', ([, more]) => {
    const { changes, afterMs, codes } = lead({ ...scene, ...more });
    expect([changes, codes]).toEqual([['resigned'], ['KN8210']]);
    expect(afterMs[0]).toBeGreaterThan(5_000);
    expect(afterMs[0]).toBeLessThan(10_000);
  });

  test('is killed again if it survives, even once the link works', () => {
    const obs = observation({ postgres: primary(), lease: held(10), cluster: view({ leader: leaderKey('a') }) });
    const yielding = { kind: 'link', why: 'WAL reaches no standby', term: 10 } as const;
    const { rule, plan, events } = decide(obs, memory({ servingTerm: 10, yielding }));
    expect({ rule, steps: plan.steps, events }).toMatchObject({ rule: 'H20', steps: [{ kind: 'fence' }], events: [] });
  });

  test.for<[string, Partial<Scene>]>([
    ['the standbys receive the packets, as with stalled disks', { retransmissions: () => 0 }],
    ['only one connection loses packets', { retransmissions: (ms, name) => (name === 'b' ? ms : 0) }],
    ['TCP has not tried again since the standbys answer', { retransmissions: () => 6 }],
    ['some WAL still arrives', { standbys: { b: stalled, c: (ms) => Math.floor(ms / 3_000) } }],
    ['there is only one standby', { standbys: { b: stalled } }],
    [
      'too few voters answer',
      { ...QUORUM, config: { ...QUORUM.config, synchronous_mode_strict: true }, answer: () => silent },
    ],
    ['no voter can be promoted', { data: { b: { tags: { nofailover: true } }, c: { tags: { nosync: true } } } }],
    ['its predecessor has not rejoined', { predecessor: 'd' }],
    ['commits do not wait for standbys', { synchronousCommit: 'local' }],
    ['failover_on_crash is off', { config: { kornak: { failover_on_crash: false } } }],
    [
      'etcd is down',
      { observed: () => ({ lease: { ...held(10, { deadlineMs: Infinity }), failingSinceMs: NOW_MS } }) },
    ],
  ])('keeps running if %s', ([, more]) => {
    expect(lead({ ...scene, ...more }).changes).not.toContain('resigned');
  });

  test('still continues alone if the standbys are unreachable', () => {
    expect(lead({ ...scene, answer: () => silent }).sync.voters).toEqual([]);
  });
});
