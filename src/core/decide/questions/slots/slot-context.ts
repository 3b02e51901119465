import { slotNameOf } from '../../../basics/slot-name.ts';
import { NO_STATUS } from '../../../layout/status-key.ts';
import { isDemotedForSwitch } from '../../../model/cluster-switch.ts';
import type { ClusterStatus, ClusterView } from '../../../model/cluster.ts';
import { NO_SLOT_RECORD, type SlotRecord } from '../../../model/slot-record.ts';
import type { DynamicConfig } from '../../../settings/dynamic-config.ts';
import { isStandbyCluster } from '../../../settings/is-standby-cluster.ts';
import { followedRecord, isFeedSlot, withCarriedSlots } from '../../../slots/carried-slots.ts';
import { nextRecord, type RecordInput, slotFates } from '../../../slots/next-record.ts';
import type { SlotInput } from '../../../slots/plan-slots.ts';
import { type SlotContext, wantedSlots } from '../../../slots/wanted-slots.ts';
import type { Context } from '../../context/context.ts';
import { walRoomMiB } from '../server/unfit.ts';

/** The settings with the carried slots. A primary does not wait for its own record, or it would re-create a slot that is gone. */
export function slotSettingsOf(ctx: Context): DynamicConfig {
  const input = recordInputOf(ctx);
  return withCarriedSlots(ctx.config, input === undefined ? followedRecord(ctx.view) : nextRecord(input));
}

function fatesOf(ctx: Context): SlotInput['fates'] {
  const input = recordInputOf(ctx);
  return input && slotFates(input, nextRecord(input));
}

export function slotContextOf(ctx: Context): SlotContext {
  const { config } = ctx;
  return {
    me: ctx.me,
    topology: ctx.topology,
    settings: slotSettingsOf(ctx),
    isStandbyCluster: isStandbyCluster(config.raw),
    status: statusFor(ctx),
    recentlyGone: recentlyGone(ctx),
    serverVersion: (ctx.primary ?? ctx.standby)?.serverVersion ?? 0,
  };
}

/** The leader uses its own record of the members that it has seen. */
function statusFor(ctx: Context): ClusterStatus {
  const published = ctx.view?.status ?? NO_STATUS;
  const seen = ctx.held === undefined ? undefined : ctx.mem.slots.membersSeen;
  return seen === undefined ? published : { ...published, retainSlots: Object.keys(seen.atMs) };
}

/** A member that returns soon after its lease expired keeps its slot unchanged. Re-creating the slot would lose WAL. */
function recentlyGone(ctx: Context): ReadonlySet<string> {
  const seen = ctx.held === undefined ? undefined : ctx.mem.slots.membersSeen;
  const recent = Object.entries(seen?.atMs ?? {}).filter(([, atMs]) => ctx.nowMs - atMs <= 2 * ctx.config.ttlMs);
  return new Set(recent.map(([name]) => name));
}

/**
 * With `use_slots` off, users' own slots stay. Member slots and a standby's copies are dropped, or they would retain
 * WAL forever.
 */
function leftBehind({ config, standby, mem }: Context, { members, status }: ClusterView): ReadonlySet<string> {
  const kept = [...Object.keys(config.permanentSlots), ...(mem.slots.carriedCopies ?? [])];
  const copies = standby !== undefined && mem.slots.hasCopies ? kept : [];
  return new Set([...members.map(({ name }) => slotNameOf(name)), ...status.retainSlots, ...copies]);
}

/** This agent took over a running server, and has not yet added that server's slots to `ignore_slots`. */
export function hasUnlistedSlots({ obs, mem, config }: Context): boolean {
  return obs.self.unmanagedPid !== undefined && config.useSlots && !mem.slots.hasKeptExisting;
}

/** The actual and the wanted slots; undefined if PostgreSQL cannot be queried. */
export function slotInputOf(ctx: Context, keepsAll: boolean): SlotInput | undefined {
  const server = ctx.primary ?? ctx.standby;
  if (server === undefined || ctx.view === undefined) return undefined;
  return {
    wanted: wantedSlots(slotContextOf(ctx)),
    actual: server.slots,
    ignored: ctx.config.ignoreSlots,
    memberSlots: new Set(ctx.view.members.map(({ name }) => slotNameOf(name))),
    isPrimary: server.kind === 'primary',
    syncsSlots: ctx.standby?.syncsSlots === true,
    keepsAll: keepsAll || ctx.paused || hasUnlistedSlots(ctx) || isDemotedForSwitch(ctx.view),
    droppable: ctx.config.useSlots ? undefined : leftBehind(ctx, ctx.view),
    reachedLsn: server.kind === 'primary' ? server.flushLsn : server.replayedLsn,
    fates: fatesOf(ctx),
    broken: ctx.obs.postgres.brokenSlots ?? {},
  };
}

/** Undefined unless this member is a primary that has, or has had, logical slots. */
export function recordInputOf(ctx: Context): RecordInput | undefined {
  const { view, primary, me, config, nowMs } = ctx;
  if (view === undefined || primary === undefined) return undefined;
  if (view.slots === undefined && !primary.slots.some(isFeedSlot)) return undefined;
  const stored = view.slots?.value ?? NO_SLOT_RECORD;
  return {
    stored,
    me,
    primary,
    config,
    nowMs,
    memory: ctx.mem.slots,
    wasHandedOver: wasHandedOver(view, stored),
    evidence: view,
    freeBytes: freeBytes(ctx, view),
    wallAt: ctx.obs.wallAt,
  };
}

function wasHandedOver({ last: { value: last }, term }: ClusterView, stored: SlotRecord): boolean {
  const from = term.value?.from;
  if (last?.final !== true || last.name !== stored.leader || from === undefined) return false;
  return from.timeline === last.timeline && from.lsn >= last.lsn;
}

/** Copies retain as much WAL on the replicas. One replica that runs out of space is no reason to end a feed, but all of several are. */
function freeBytes(ctx: Context, { members }: ClusterView): number {
  const replicas = members
    .filter(({ name }) => name !== ctx.me)
    .map(({ data }) => data.kornak?.walRoomMiB ?? data.kornak?.walFreeMiB ?? Infinity);
  return Math.min(walRoomMiB(ctx) ?? Infinity, replicas.length < 2 ? Infinity : Math.max(...replicas)) * 2 ** 20;
}
