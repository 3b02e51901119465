// Decisions about consumers' own logical slots. This member is a.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import { decodeMember, encodeMember } from '../../../src/core/layout/member-key.ts';
import { decodeSlotRecord, encodeSlotRecord } from '../../../src/core/layout/slots-key.ts';
import type { ClusterView, LastPosition, Member, MemberData } from '../../../src/core/model/cluster.ts';
import { NO_HEALTH } from '../../../src/core/model/health.ts';
import type { LocalPostgres, PrimaryStatus, Slot } from '../../../src/core/model/local-postgres.ts';
import type { SlotReport } from '../../../src/core/model/logical-slot.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { Decision } from '../../../src/core/model/plan.ts';
import { seen } from '../../../src/core/model/seen.ts';
import { NO_SLOT_RECORD, type SlotRecord } from '../../../src/core/model/slot-record.ts';
import { slotsAtRisk } from '../../../src/core/model/slot-risks.ts';
import { NO_SLOT_MEMORY, type SlotMemory } from '../../../src/core/model/memory/slots.ts';
import { standbySlotsFor } from '../../../src/core/slots/standby-slots.ts';
import {
  at,
  configKey,
  down,
  held,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  patroniMember,
  physicalSlot,
  primary,
  sender,
  standby,
  STREAMING,
  syncOf,
  view,
} from '../../support/core-builders.ts';

const GB = 2 ** 30;
const CARRY = { kornak: { carry_logical_slots: true } };
const SYNC = { ...CARRY, synchronous_mode: true };
const FEED = { name: 'feed', database: 'app', plugin: 'pgoutput' };
const LISTED = { slots: { feed: { database: 'app', plugin: 'pgoutput' } } };
const GAP = { name: 'feed', cause: 'invalidated', at: 'then', isAccepted: false } as const;

const feed = (more: Partial<Slot> = {}): Slot =>
  physicalSlot('feed', { ...FEED, kind: 'logical', confirmedFlushLsn: at(900), ...more });
const recorded = (more: Partial<SlotRecord> = {}) => ({
  value: { ...NO_SLOT_RECORD, leader: 'a', timeline: 1, slots: [FEED], ...more },
  revision: 7,
});
const reporting = (name: string, slots: SlotReport = {}, data: Partial<MemberData> = {}): Member =>
  member(name, { replicationState: 'streaming', kornak: { protocol: 1, can: [], slots }, ...data });
const remembering = (slots: Partial<SlotMemory>): Partial<Memory> => ({ slots: { ...NO_SLOT_MEMORY, ...slots } });
const written = ({ plan }: Decision) => plan.steps.find((step) => step.kind === 'writeSlotRecord')?.value;
const applied = ({ plan }: Decision) => plan.steps.find((step) => step.kind === 'applySettings')?.settings;
const actions = ({ plan }: Decision) =>
  plan.steps
    .map((step) => (step.kind === 'startJob' ? step.job.kind : step.kind))
    .filter((kind) => ['dropSlot', 'tendLogicalSlots', 'copySlots', 'checkpoint'].includes(kind));

interface Given {
  readonly slots?: readonly Slot[];
  readonly record?: Partial<SlotRecord>;
  readonly config?: Record<string, unknown>;
  readonly cluster?: Partial<ClusterView>;
  readonly server?: Partial<PrimaryStatus>;
  readonly mem?: Partial<Memory>;
  readonly freeBytes?: number;
  readonly walRoomBytes?: number;
}

function leading(given: Given): Decision {
  const { slots = [feed()], record, config = CARRY, cluster, server, mem, freeBytes, walRoomBytes } = given;
  const storage = seen(
    [{ use: 'wal', path: '/wal', state: 'ok', sinceMs: 0, freeBytes, why: undefined } as const],
    NOW_MS,
  );
  return decide(
    observation({
      postgres: { ...primary({ slots, ...server }), health: { ...NO_HEALTH, storage, walRoomBytes } },
      lease: held(10, { takenMs: NOW_MS - 60_000 }),
      cluster: view({
        leader: leaderKey('a'),
        members: ['a', 'b', 'c'].map((name) => reporting(name)),
        config: configKey(config),
        slots: recorded(record),
        ...cluster,
      }),
    }),
    memory({ role: 'primary', servingTerm: 10, historyTerm: 10, checkpointTerm: 10, appliedFeedback: true, ...mem }),
  );
}

/** b leads, and `other` is the second replica. */
function following(voters: readonly string[], other: Member | undefined, given: Given = {}): Decision {
  const { slots = [], record, config = SYNC, cluster, mem } = given;
  const members = [reporting('a'), reporting('b', {}, { role: 'primary' }), ...(other ? [other] : [])];
  return decide(
    observation({
      postgres: standby({
        receiverRuns: true,
        receiver: STREAMING.receiver && { ...STREAMING.receiver, slot: 'a' },
        upstream: { host: 'b', port: 5432 },
        slots: [...members.slice(1).map(({ name }) => physicalSlot(name)), ...slots],
      }),
      cluster: view({
        leader: leaderKey('b'),
        members,
        config: configKey(config),
        sync: { value: syncOf('b', voters), revision: 11 },
        status: { optime: at(1000), slots: { feed: at(900) }, retainSlots: [] },
        slots: recorded({ leader: 'b', ...record }),
        ...cluster,
      }),
    }),
    memory({ role: 'replica', appliedFeedback: true, ...remembering({ copyWantedMs: NOW_MS - 5_000 }), ...mem }),
  );
}

describe('the leader', () => {
  test('records an unlisted slot once, and drops it only without the setting', () => {
    const first = leading({ record: { slots: [] } });
    expect([written(first)?.slots, actions(first)]).toEqual([[FEED], []]);
    expect(written(leading({}))).toBeUndefined();
    expect(actions(leading({ config: {} }))).toEqual(['dropSlot']);
  });

  test('creates the record for the first logical slot, and keeps that slot', () => {
    const first = leading({ slots: [feed(), physicalSlot('b')], cluster: { slots: undefined } });
    expect([written(first)?.slots, actions(first)]).toEqual([[FEED], []]);
  });

  test('carries no ignored, unfinished or table-copy slot', () => {
    const slots = [feed(), feed({ name: 'pg_1_sync_2_3' }), feed({ name: 'new', confirmedFlushLsn: undefined })];
    const decision = leading({ slots, config: { ...CARRY, ignore_slots: [{ name: 'feed' }] } });
    expect([written(decision)?.slots, actions(decision)]).toEqual([[], []]);
    expect(decodeMember(encodeMember(decision.plan.publish)).value.kornak?.slots).toEqual({ uncarried: ['feed'] });
  });

  test('leaves a slot dropped, even if it is promoted with a copy', () => {
    const decision = leading({ slots: [] });
    expect([written(decision), actions(decision)]).toMatchObject([{ slots: [], gaps: [], dropped: ['feed'] }, []]);
    const record = { leader: 'b', slots: [], dropped: ['feed'] };
    const mem = { slots: following([], undefined, { slots: [feed()], record }).memory.slots };
    expect(actions(leading({ record, mem }))).toEqual(['dropSlot']);
    expect(actions(leading({ record, mem, slots: [feed({ confirmedFlushLsn: at(999) })] }))).toEqual([]);
  });

  test('neither drops nor re-creates an invalidated slot before its gap is accepted', () => {
    const lost = [feed({ isLost: true })];
    const step = (slots: readonly Slot[], gaps: SlotRecord['gaps']) =>
      leading({ config: LISTED, slots, record: { slots: [], gaps } });
    expect([step(lost, []).events, actions(step(lost, []))]).toMatchObject([[{ code: 'KN8405' }], []]);
    expect(actions(step([], [GAP]))).toEqual([]);
    const accepted = [{ ...GAP, isAccepted: true }];
    expect(actions(step(lost, accepted))).toEqual(['dropSlot']);
    expect([written(step([], accepted))?.gaps, actions(step([], accepted))]).toEqual([[], ['tendLogicalSlots']]);
  });

  test('keeps a gap when the consumer creates its slot again', () => {
    expect(written(leading({ record: { slots: [], gaps: [GAP] } }))).toMatchObject({ slots: [FEED], gaps: [GAP] });
  });
});

const handover = (lsn: number, last: Partial<LastPosition> = {}): Partial<ClusterView> => ({
  last: { value: { name: 'b', term: 5, timeline: 1, lsn: at(950), final: true, ...last }, revision: 9 },
  term: { value: { name: 'a', timeline: 2, from: { timeline: 1, lsn: at(lsn) } }, revision: 10 },
});

test.for<[string, Given, string | undefined]>([
  ['a switchover', { cluster: handover(1000) }, undefined],
  ['a shutdown whose WAL did not all arrive', { cluster: handover(920) }, 'ahead'],
  ["another member's shutdown", { cluster: handover(1000, { name: 'c' }) }, 'ahead'],
  ['a shutdown on another timeline', { cluster: handover(1000, { timeline: 2 }) }, 'ahead'],
  ['a crash after the last published position', { cluster: handover(1000, { final: false }) }, 'ahead'],
  ['a crash', {}, 'ahead'],
  ['a crash, if the slot waited for it', { record: { slots: [{ ...FEED, waitsFor: ['a'] }] } }, undefined],
  ['a crash, if the slot waited for another', { record: { slots: [{ ...FEED, waitsFor: ['c'] }] } }, 'ahead'],
  ['a promotion without a permanent slot', { slots: [], config: { ...CARRY, ...LISTED } }, 'missing'],
  [
    'a consumer has re-created its slot',
    { cluster: handover(1000), mem: remembering({ promotedWith: [] }) },
    'missing',
  ],
])('the gap that a successor records after %s', ([, given, cause]) => {
  const decision = leading({ ...given, record: { leader: 'b', ...given.record } });
  expect([written(decision)?.leader, written(decision)?.gaps[0]?.cause, actions(decision)]).toEqual(['a', cause, []]);
});

describe('a possible gap', () => {
  const awaits = { member: 'b', timeline: 1 };
  const POSSIBLE = { ...GAP, cause: 'ahead', awaits } as const;
  const gapsAfter = (timeline: number, gaps: SlotRecord['gaps']) =>
    written(leading({ record: { leader: 'b', gaps }, server: { timeline } }))?.gaps;

  test('awaits the former primary only if no other failover can have caused it', () => {
    const after = [gapsAfter(2, []), gapsAfter(3, []), gapsAfter(2, [POSSIBLE])];
    expect(after.map((gaps) => gaps?.map((gap) => gap.awaits))).toEqual([[awaits], [undefined], [undefined]]);
  });

  test.for([
    [1, 1000, [], ['slots.verified']],
    [1, 1200, [{ awaits: undefined, lostBytes: 200 }], ['slots.gap']],
    [1, 900, [POSSIBLE], []],
    [2, 1000, [POSSIBLE], []],
  ] as const)('with a fork at 1000, and WAL of timeline %i that ends at %i', ([timeline, lsn, gaps, events]) => {
    const former = member('b', { kornak: { protocol: 1, can: [], crashEnd: { timeline, lsn: at(lsn) } } });
    const history = { value: [{ timeline: 1, lsn: at(1000), reason: '' }], revision: 11 };
    const members = [{ ...former, data: decodeMember(encodeMember(former.data)).value ?? former.data }];
    const record = { timeline: 2, gaps: [POSSIBLE] };
    const decision = leading({ record, server: { timeline: 2 }, cluster: { members, history } });
    const stored = encodeSlotRecord(written(decision) ?? recorded(record).value);
    expect(decodeSlotRecord(stored).value?.gaps).toMatchObject(gaps);
    expect(decision.events.map(({ kind }) => kind)).toEqual(events);
  });

  test('gets the end of the WAL from the former primary, unless that has written or lost WAL since', () => {
    const end = { timeline: 1, lsn: at(1000) };
    const slots = recorded({ leader: 'b', gaps: [{ ...POSSIBLE, awaits: { member: 'a', timeline: 1 } }] });
    const cluster = view({ config: configKey(CARRY), leader: leaderKey('b'), slots });
    const report = (postgres: LocalPostgres, mem: Partial<Memory>) => {
      const obs = observation({ postgres, cluster });
      return decide(obs, decide(obs, memory(mem)).memory).plan.publish?.kornak?.crashEnd;
    };
    expect(report(down(), { crashedWal: end })).toEqual(end);
    expect(report(standby(STREAMING), remembering({ crashEnd: end }))).toEqual(end);
    expect(report(primary(), remembering({ crashEnd: end }))).toBeUndefined();
    expect(report(down(), { crashedWal: end, walLoss: { end, flushed: { ...end, lsn: at(2000) } } })).toBeUndefined();
  });
});

const stalled = (lsn: number, forMs: number, flushedThen = 20 * GB) =>
  remembering({ stalls: new Map([['feed', { lsn: at(lsn), sinceMs: NOW_MS - forMs, flushLsn: at(flushedThen) }]]) });

describe('an inactive slot', () => {
  const filling: Given = { server: { flushLsn: at(20 * GB) }, freeBytes: GB, mem: stalled(900, 100_000) };
  const record = { slots: [{ ...FEED, dropping: 'disk' as const }] };

  test('is marked, then dropped, and then leaves a gap', () => {
    expect([written(leading(filling))?.slots[0]?.dropping, actions(leading(filling))]).toEqual(['disk', []]);
    expect(actions(leading({ ...filling, record }))).toEqual(['dropSlot']);
    const after = leading({ ...filling, record, slots: [] });
    expect([written(after)?.gaps[0]?.cause, actions(after)]).toEqual(['disk', ['checkpoint']]);
  });

  test('alerts only after slot_away_delay, which does not delay the drop', () => {
    const config = { kornak: { ...CARRY.kornak, slot_away_delay: '2h' } };
    expect(written(leading({ ...filling, config }))?.slots).toMatchObject([{ idleAt: undefined, dropping: 'disk' }]);
    expect(written(leading({ ...filling, config, mem: stalled(900, 7_200_000) }))?.slots[0]?.idleAt).toBe(at(900));
  });

  test.for([
    [[1], undefined],
    [[1, 100], undefined],
    [[1, 1], 'disk'],
  ] as const)('with %j GB free on the replicas: %s', ([free, dropping]) => {
    const replicas = free.map((gb, n) => member(`r${n}`, { kornak: { protocol: 1, can: [], walFreeMiB: gb * 1024 } }));
    const decision = leading({ ...filling, freeBytes: 100 * GB, cluster: { members: [reporting('a'), ...replicas] } });
    expect(written(decision)?.slots).toMatchObject([{ dropping }]);
  });

  test('is given up before wraparound', () => {
    const decision = leading({ ...filling, freeBytes: 100 * GB, slots: [feed({ catalogXminAge: 1.51e9 })] });
    expect(written(decision)?.slots[0]?.dropping).toBe('wraparound');
  });

  test.for<[string, Given]>([
    ['the disk has room', { freeBytes: 3 * GB, slots: [feed({ catalogXminAge: 1e9 })] }],
    ['temporary files take the room', { freeBytes: 0, walRoomBytes: 75 * GB }],
    ['a large disk has room', { freeBytes: 100 * GB, server: { flushLsn: at(2000 * GB) } }],
    ['something else fills the disk', { freeBytes: 0, server: { flushLsn: at(GB / 16) } }],
    ['a member needs the same WAL', { slots: [feed(), physicalSlot('b')] }],
    ['its consumer is back', { slots: [feed({ active: true })] }],
    ['its consumer polls', { mem: stalled(800, 100_000) }],
    ['its consumer has just left', { mem: stalled(900, 10_000) }],
    ['it is permanent', { config: { ...CARRY, ...LISTED } }],
  ])('stays if %s', ([, given]) => {
    const decision = leading({ ...filling, record, ...given });
    expect([written(decision)?.slots, actions(decision)]).toMatchObject([[{ dropping: undefined }], []]);
  });
});

describe("the leader's record", () => {
  test('lists the standbys that a consumer waits for only for a failover slot', () => {
    const waitsFor = (isFailover: boolean) =>
      written(leading({ slots: [feed({ isFailover })], record: { slots: [] }, server: { standbySlots: ['b'] } }))
        ?.slots[0]?.waitsFor;
    expect([waitsFor(true), waitsFor(false)]).toEqual([['b'], undefined]);
  });

  test('has a gap for a slot that the same leader lacks on a new timeline', () => {
    expect(written(leading({ slots: [], server: { timeline: 2 } }))?.gaps).toMatchObject([{ cause: 'missing' }]);
  });

  test('does not list a slot as dropped when it is only no longer carried', () => {
    const config = { ...CARRY, ignore_slots: [{ name: 'feed' }] };
    expect(written(leading({ config }))).toMatchObject({ slots: [], dropped: [] });
  });

  test("still shows an absent consumer after the agent's restart", () => {
    expect(written(leading({ record: { slots: [{ ...FEED, stalledAt: at(900), idleAt: at(900) }] } }))).toBeUndefined();
  });
});

describe("a new primary's copy of a slot that was dropped earlier", () => {
  const promoted: Given = { record: { slots: [], dropped: ['feed'] }, mem: remembering({ staleCopies: [feed()] }) };

  test('is dropped while nothing uses it', () => {
    expect(actions(leading(promoted))).toContain('dropSlot');
  });

  test.for<[string, Given]>([
    ['a consumer is connected, and has confirmed nothing yet', { slots: [feed({ active: true })] }],
    ['a consumer has advanced it', { slots: [feed({ confirmedFlushLsn: at(950) })] }],
    ['the record no longer lists it as dropped', { record: { slots: [] } }],
  ])('is kept and recorded again if %s', ([, given]) => {
    const decision = leading({ ...promoted, ...given });
    expect(written(decision)).toMatchObject({ slots: [FEED], dropped: [] });
    expect(actions(decision)).not.toContain('dropSlot');
  });
});

describe('the slot of a connected consumer that confirms nothing', () => {
  const slots = [feed({ active: true, restartLsn: at(800) })];
  const quiet: Given = { slots, server: { flushLsn: at(20 * GB) }, freeBytes: GB, mem: stalled(900, 100_000, 18 * GB) };
  const record = { slots: [{ ...FEED, stalledAt: at(900), dropping: 'disk' as const }] };

  test('is marked, and then dropped together with its walsender', () => {
    expect([written(leading(quiet))?.slots, actions(leading(quiet))]).toEqual([record.slots, []]);
    expect(leading({ ...quiet, record }).plan.steps).toContainEqual({
      kind: 'dropSlot',
      name: 'feed',
      endsConsumer: true,
    });
  });

  test('is not taken from its consumer for any other reason, or on a replica', () => {
    const decisions = [
      leading({ slots, record: { slots: [], dropped: ['feed'] }, mem: remembering({ staleCopies: [feed()] }) }),
      leading({
        slots: [feed({ active: true, isLost: true })],
        record: { slots: [], gaps: [{ ...GAP, isAccepted: true }] },
      }),
      following([], undefined, { slots, cluster: { slots: recorded({ ...record, leader: 'b' }) } }),
    ];
    expect(decisions.flatMap(actions)).not.toContain('dropSlot');
  });

  test('leaves a gap, even if the consumer creates it again at once', () => {
    const created = feed({ active: true, restartLsn: at(20 * GB), confirmedFlushLsn: at(20 * GB) });
    const after = leading({ ...quiet, record, slots: [created] });
    expect([written(after)?.gaps[0]?.cause, actions(after)]).toEqual(['disk', ['checkpoint']]);
  });

  test.for([
    [3_000_000, undefined],
    [3_600_000, 'wraparound'],
  ] as const)('near wraparound after %i ms: %s', ([forMs, cause]) => {
    const old = [feed({ active: true, catalogXminAge: 1.51e9 })];
    const decision = leading({ ...quiet, slots: old, freeBytes: 100 * GB, mem: stalled(900, forMs) });
    expect(written(decision)?.slots).toMatchObject([{ dropping: cause }]);
  });

  test.for<[string, Given]>([
    ['the disk has room', { freeBytes: 3 * GB, mem: stalled(900, 1e9, 900) }],
    ['it has just confirmed a little', { mem: stalled(899, 1e9, 900) }],
    ['it is far behind, and confirms only every few hours', { mem: stalled(900, 1e7, 19.5 * GB) }],
    ['it is listed', { config: { ...CARRY, ...LISTED } }],
  ])('stays, and does not count as away, if %s', ([, given]) => {
    const decision = leading({ ...quiet, record, ...given });
    expect(written(decision)).toMatchObject({ slots: [{ dropping: undefined, idleAt: undefined }], gaps: [] });
    expect(actions(decision)).toEqual([]);
  });
});

describe('the restart that loads a copy', () => {
  const loading = { loading: ['feed'] };
  const loaded = reporting('c', { ready: ['feed'] });

  test.for<[string, readonly string[], Member | undefined, boolean]>([
    ['a spare goes first', ['c'], reporting('c', loading), true],
    ['a synchronous standby waits for the spare', ['a'], reporting('c', loading), false],
    ['it waits while the spare starts', ['a'], reporting('c', {}, { state: 'starting' }), false],
    ['it waits until it is replaced', ['a'], loaded, false],
    ['it waits until its replacement is in /sync', [], loaded, false],
    ['the only replica does not wait', ['a'], undefined, true],
  ])('%s', ([, voters, other, restarts]) => {
    const decision = following(voters, other);
    expect([decision.rule, actions(decision)]).toEqual(['R55', restarts ? ['copySlots'] : []]);
    expect(decision.plan.publish.kornak?.slots).toEqual(loading);
  });

  test('a member of a quorum leaves it first', () => {
    const decision = following(['a', 'c'], loaded, { config: { ...CARRY, synchronous_mode: 'quorum' } });
    expect([decision.plan.publish.tags?.['nosync'], actions(decision)]).toEqual([true, []]);
  });

  test('does not happen for a slot that has just appeared, is loaded, or that a Patroni leader does not carry', () => {
    const underPatroni = { members: [reporting('a'), patroniMember('b', { role: 'primary' }), loaded] };
    for (const given of [{ mem: remembering({}) }, { slots: [feed()] }, { cluster: underPatroni }])
      expect(actions(following(['c'], loaded, given))).toEqual([]);
  });
});

describe('with the synchronous standby b', () => {
  const sync = { value: syncOf('a', ['b']), revision: 11 };
  const server = {
    sync: { names: 'b', synchronousCommit: 'on', checkpointerAgrees: true },
    senders: [sender('b', { syncState: 'sync', syncPriority: 1 }), sender('c')],
  };
  const given = { config: SYNC, cluster: { sync }, server, slots: [feed(), physicalSlot('b'), physicalSlot('c')] };

  test('the leader adds a spare that has loaded the slot, before it removes b', () => {
    const names = (spare: SlotReport) => {
      const members = [reporting('a'), reporting('b', { loading: ['feed'] }), reporting('c', spare)];
      return applied(leading({ ...given, cluster: { sync, members } }))?.syncNames;
    };
    expect([names({}), names({ unproven: ['feed'] })]).toEqual([undefined, '2 (b,c)']);
  });

  test('synchronized_standby_slots lists existing slots, and a difference is corrected once', () => {
    expect(standbySlotsFor('default', 'ANY 1 ("Node-1",b)', ['c', 'node_1'])).toEqual(['node_1']);
    expect(applied(leading({ ...given, server: { ...server, standbySlots: ['b'] } }))).toBeUndefined();
    const differing = { ...given, server: { ...server, standbySlots: [] } };
    expect(applied(leading(differing))).toMatchObject({ syncNames: 'b', standbySlots: 'default' });
    expect(applied(leading({ ...differing, mem: leading(differing).memory }))).toBeUndefined();
  });

  test('manage_synchronized_standby_slots overrides the parameter without carried slots', () => {
    const managed = { ...SYNC, kornak: {}, manage_synchronized_standby_slots: true };
    const settings = (config: Record<string, unknown>) =>
      applied(leading({ ...given, config, server: { ...server, standbySlots: ['own'] } }));
    expect(settings(managed)).toMatchObject({ syncNames: 'b', standbySlots: 'override' });
    expect(settings({ ...managed, postgresql: { use_slots: false } })?.standbySlots).toBeUndefined();
  });

  test('slots are at risk if they are not carried, or not ready on the successor', () => {
    const members = [
      reporting('a', { carried: ['x', 'y'], uncarried: ['z'] }),
      reporting('b', { ready: ['x'], unproven: ['y'] }),
      reporting('c', { ready: ['y'] }),
    ];
    const risks = (candidates?: string[]) =>
      slotsAtRisk(view({ leader: leaderKey('a'), members, sync }), candidates).map(
        ({ slot, kind }) => `${slot} ${kind}`,
      );
    expect(risks()).toEqual(['z uncarried', 'y unproven']);
    expect(risks(['c'])).toEqual(['z uncarried', 'x missing']);
  });
});

test('the record survives encoding, except for names that no slot can have', () => {
  const { value } = recorded({
    slots: [{ ...FEED, waitsFor: ['b'], stalledAt: at(5), idleAt: at(5), dropping: 'disk' }],
    gaps: [GAP],
  });
  const text = encodeSlotRecord({ ...value, slots: [...value.slots, { ...FEED, name: '../base' }] });
  expect(decodeSlotRecord(text)).toEqual({ value });
  expect(decodeSlotRecord('[]').value).toBeUndefined();
});
