import { slotNameOf } from '../basics/slot-name.ts';
import type { ClusterStatus, Member } from '../model/cluster.ts';
import { type Lsn, maxLsn } from '../model/lsn.ts';
import { isNeverLeader } from '../model/tags.ts';
import type { PermanentSlot } from '../settings/slot-settings.ts';
import { circles, isNostream, tagsOf, type Topology, whomToFollow } from '../topology/whom-to-follow.ts';
import { type FeedbackContext, mayHoldLogical } from './needs-feedback.ts';

/** Slots can be advanced since PostgreSQL 11. Before that, only a member's upstream keeps its slot. */
const ADVANCES_SINCE = 110_000;

/** The inputs that determine which slots a member keeps. */
export interface SlotContext extends FeedbackContext {
  readonly status: ClusterStatus;
  /** Slots of members that disappeared recently and are expected back, for example after an etcd outage. */
  readonly recentlyGone: ReadonlySet<string>;
  /** `server_version_num`. */
  readonly serverVersion: number;
}

interface Wanted {
  readonly name: string;
  /** The slot's member streams from this server, or it is a permanent slot on the leader. */
  readonly isExpectedActive: boolean;
  /** The position that it may be advanced to, as published by the leader. */
  readonly position: Lsn | undefined;
}

export type WantedSlot =
  | (Wanted & { readonly kind: 'physical' })
  | (Wanted & {
      readonly kind: 'logical';
      readonly database: string;
      readonly plugin: string;
      /** The leader's slot has `failover = true`. */
      readonly isFailover?: true;
    });

export interface WantedSlots {
  readonly slots: ReadonlyMap<string, WantedSlot>;
  /** Conflicts in the configuration or in member names, as messages for the operator. */
  readonly clashes: readonly string[];
}

/** Whether every member keeps slots for all others, so that they exist after any promotion. */
export function keepsAllMemberSlots({ settings, serverVersion }: SlotContext): boolean {
  return settings.memberSlotsTtlMs > 0 && serverVersion >= ADVANCES_SINCE;
}

/** The slots that this member should have, by the same rules as Patroni. */
export function wantedSlots(context: SlotContext): WantedSlots {
  const { settings, topology } = context;
  if (!settings.useSlots) return { slots: new Map(), clashes: [] };
  const clashes = [...nameClashes(topology.members), ...cycleClashes(topology)];
  const slots = new Map<string, WantedSlot>();
  for (const member of topology.members) {
    if (isKept(context, member)) slots.set(slotNameOf(member.name), memberSlot(context, member));
  }
  for (const name of retained(context)) if (!slots.has(name)) slots.set(name, absentMemberSlot(context, name));
  for (const [name, slot] of Object.entries(settings.permanentSlots)) {
    const clash = addPermanent(context, slots, name, slot);
    if (clash !== undefined) clashes.push(clash);
  }
  return { slots, clashes };
}

function isKept(context: SlotContext, member: Member): boolean {
  const { me, topology } = context;
  if (member.name === me || isNostream(topology, member.name)) return false;
  if (slotNameOf(member.name) === slotNameOf(me)) return false;
  const streamsFromMe = whomToFollow(topology, member.name) === me;
  if (!keepsAllMemberSlots(context) || isNeverPromoted(context))
    return streamsFromMe || (topology.leader !== me && isTiedTo(context, member));
  return true;
}

/** The member would stream from this one if this one were already on the leader's timeline. */
function isTiedTo({ me, topology }: SlotContext, member: Member): boolean {
  return member.name !== topology.leader && tagsOf(topology, member.name)['replicatefrom'] === me;
}

/** A member that can never be promoted needs slots only for its own cascading replicas. */
function isNeverPromoted({ me, topology }: SlotContext): boolean {
  return topology.leader !== me && isNeverLeader(tagsOf(topology, me));
}

function retained(context: SlotContext): readonly string[] {
  if (!keepsAllMemberSlots(context) || isNeverPromoted(context)) return [];
  const nostream = new Set(
    context.topology.members
      .filter((member) => isNostream(context.topology, member.name))
      .map((member) => slotNameOf(member.name)),
  );
  return context.status.retainSlots.filter((name) => name !== slotNameOf(context.me) && !nostream.has(name));
}

function memberSlot(context: SlotContext, member: Member): WantedSlot {
  const name = slotNameOf(member.name);
  return {
    kind: 'physical',
    name,
    isExpectedActive: whomToFollow(context.topology, member.name) === context.me,
    position: memberPosition(context, member),
  };
}

/** A member's own position also counts if it cascades, or if the leader is too old to publish member slots. */
function memberPosition({ status, topology }: SlotContext, member: Member): Lsn | undefined {
  const published = status.slots[slotNameOf(member.name)];
  const leaderReports = isSinceVersion4(topology.members.find(({ name }) => name === topology.leader)?.data.version);
  const cascades = typeof tagsOf(topology, member.name)['replicatefrom'] === 'string';
  const own = cascades || !leaderReports ? member.data.xlogLocation : undefined;
  return published === undefined || own === undefined ? (published ?? own) : maxLsn(published, own);
}

function isSinceVersion4(version: string | undefined): boolean {
  return !/^[0-3]\./.test(version ?? '');
}

function absentMemberSlot({ status, recentlyGone }: SlotContext, name: string): WantedSlot {
  return { kind: 'physical', name, isExpectedActive: recentlyGone.has(name), position: status.slots[name] };
}

/** Adds a permanent slot if this member should keep it. Returns a message if its name is taken. */
function addPermanent(
  context: SlotContext,
  slots: Map<string, WantedSlot>,
  name: string,
  slot: PermanentSlot,
): string | undefined {
  const { me, topology, status } = context;
  const position = status.slots[name];
  if (slot.kind === 'physical') {
    if (name === slotNameOf(me) || !isPhysicalKept(context, slot.clusterType)) return undefined;
    const owner = topology.members.find((member) => slotNameOf(member.name) === name);
    const unowned = { kind: 'physical', name, isExpectedActive: topology.leader === me, position } as const;
    slots.set(name, slots.get(name) ?? (owner === undefined ? unowned : memberSlot(context, owner)));
    return undefined;
  }
  if (topology.members.some((member) => slotNameOf(member.name) === name) || slots.has(name))
    return `ignoring permanent logical slot ${name}: a member's slot has the same name; rename the slot`;
  if (!isLogicalKept(context)) return undefined;
  slots.set(name, { ...slot, name, isExpectedActive: topology.leader === me, position, ...asFailover(context, name) });
  return undefined;
}

function asFailover({ topology }: SlotContext, slot: string): { isFailover?: true; position?: Lsn } {
  const leader = topology.members.find(({ name }) => name === topology.leader);
  const positions = leader?.data.kornak?.failoverSlots ?? {};
  const position = Object.hasOwn(positions, slot) ? positions[slot] : undefined;
  return position === undefined ? {} : { isFailover: true, position };
}

function isPhysicalKept(context: SlotContext, clusterType: 'primary' | 'standby' | undefined): boolean {
  const isOfThisCluster = clusterType === undefined || (clusterType === 'standby') === context.isStandbyCluster;
  const isElsewhere = context.serverVersion < ADVANCES_SINCE && context.topology.leader !== context.me;
  return isOfThisCluster && !isElsewhere && !isNeverPromoted(context);
}

function isLogicalKept(context: SlotContext): boolean {
  return (
    context.serverVersion >= ADVANCES_SINCE && !context.isStandbyCluster && mayHoldLogical(context.topology, context.me)
  );
}

function nameClashes(members: readonly Member[]): string[] {
  if (new Set(members.map(({ name }) => slotNameOf(name))).size === members.length) return [];
  const namesOf = new Map<string, readonly string[]>();
  for (const { name } of members) {
    const slot = slotNameOf(name);
    namesOf.set(slot, [...(namesOf.get(slot) ?? []), name]);
  }
  return [...namesOf]
    .filter(([, names]) => names.length > 1)
    .map(([slot, names]) => `members ${names.join(', ')} share the slot name ${slot}; rename one of them`);
}

function cycleClashes(topology: Topology): string[] {
  const names = circles(topology);
  if (names.length === 0) return [];
  return [`the replicatefrom tags of ${names.join(', ')} form a cycle; these members follow the leader instead`];
}
