import { slotNameOf } from '../../../basics/slot-name.ts';
import { NO_STATUS } from '../../../layout/status-key.ts';
import { isDemotedForSwitch } from '../../../model/cluster-switch.ts';
import type { ClusterStatus, ClusterView } from '../../../model/cluster.ts';
import type { FollowTarget } from '../../../model/job.ts';
import type { DynamicConfig } from '../../../settings/dynamic-config.ts';
import { isStandbyCluster } from '../../../settings/is-standby-cluster.ts';
import { followedRecord, withCarriedSlots } from '../../../slots/carried-slots.ts';
import { nextRecord, slotFates } from '../../../slots/next-record.ts';
import type { SlotInput } from '../../../slots/plan-slots.ts';
import { type SlotContext, wantedSlots } from '../../../slots/wanted-slots.ts';
import { whomToFollow } from '../../../topology/whom-to-follow.ts';
import { type Context, followTarget } from '../../context/context.ts';
import { leadsStandby, remoteToFollow } from '../../context/standby-cluster.ts';
import { recordInputOf } from '../../tasks/record-task.ts';

/** The upstream and slot that this member should stream from; undefined if there is none or its address is unknown. */
export function targetToFollow(ctx: Context): FollowTarget | undefined {
  if (leadsStandby(ctx)) return remoteToFollow(ctx);
  const name = whomToFollow(ctx.topology, ctx.me);
  return name === undefined ? undefined : followTarget(ctx, name);
}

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
