// Whether this member's WAL can be trusted in an election, and what it publishes about that.
import type { Problem } from '../../../../errors/problem.ts';
import { DAMAGED_WAL_ERRORS } from '../../../../errors/damaged-wal.ts';
import { slotNameOf } from '../../../basics/slot-name.ts';
import { holdsEverything } from '../../../election/remembered.ts';
import { containsName, currentVotes, syncSetOf } from '../../../election/sync-set.ts';
import { confirmedPosition, highest, lacksRecord } from '../../../election/wal-evidence.ts';
import type { ClusterView, KornakCapabilities } from '../../../model/cluster.ts';
import { hasLostFiles } from '../../../model/fitness.ts';
import type { StandbyStatus } from '../../../model/local-postgres.ts';
import { lsnToText, positionToText, type WalPosition } from '../../../model/lsn.ts';
import type { WalLoss } from '../../../model/memory/wal.ts';
import { predatesRestore } from '../../../model/restore.ts';
import { isNeverLeader } from '../../../model/tags.ts';
import type { WalReport } from '../../../model/wal-report.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { positionOf } from '../election/vacant.ts';

/** The candidate of a manual failover, with which an operator accepts data loss. */
export function forcedCandidate(view: ClusterView | undefined): string | undefined {
  const request = view?.failover.value;
  return request?.leader === undefined && request?.scheduledAt === undefined ? request?.candidate : undefined;
}

/** Other members that the last leader knew, and that have no member key. They are named by their slots. */
export function absentMembers({ me }: Context, view: ClusterView): readonly string[] {
  const present = new Set([me, ...view.members.map(({ name }) => name)].map((name) => slotNameOf(name)));
  const listed = [...syncSetOf(view), ...Object.keys(view.failsafe.value ?? {})].map((name) => slotNameOf(name));
  return [...new Set([...listed, ...view.status.retainSlots])].filter((slot) => !present.has(slot));
}

/** How much longer a leader that lost WAL leaves the lock to the others. There is no limit if /sync names one of them. */
export function lossWaitMs(ctx: Context): number {
  const { view, config, mem, me, nowMs } = ctx;
  if (view === undefined || syncSetOf(view).some((name) => !containsName([me], name))) return Infinity;
  const waitMs = config.lastLeaderWaitMs ?? config.primaryStartTimeoutMs;
  const isAlone =
    config.useSlots && view.members.every(({ name }) => name === me) && absentMembers(ctx, view).length === 0;
  return isAlone ? 0 : Math.max(0, (mem.candidateSinceMs ?? nowMs) + waitMs - nowMs);
}

/**
 * Whether the members that have not lost files could elect one of themselves. An absent member counts, because neither its files nor
 * its tags are known.
 */
function mightOthersTakeOver(ctx: Context, view: ClusterView): boolean {
  const syncSet = syncSetOf(view);
  const withData = view.members.filter(({ data }) => data.role !== 'uninitialized').map(({ name }) => name);
  const intact = (syncSet.length > 0 ? syncSet : [...withData, ...absentMembers(ctx, view)])
    .filter((name) => !containsName([ctx.me], name))
    .map((name) => view.members.find((member) => containsName([name], member.name))?.data)
    .filter((data) => !hasLostFiles(data));
  return intact.length > view.sync.value.quorum && intact.some((data) => !isNeverLeader(data?.tags));
}

/**
 * How long the cluster must be without a leader before a member that has lost files starts on what is there now. Nothing proves that
 * those are the right files, so other members go first. They get at least `ttl`, because both other settings may be 0.
 */
export function lostFilesWaitMs(ctx: Context): number {
  const { obs, view, config, leader } = ctx;
  const { isIncomplete, isReplaced } = obs.postgres.lostFiles ?? {};
  if (isIncomplete === true || isReplaced === true || view === undefined || leader !== undefined) return Infinity;
  if (!mightOthersTakeOver(ctx, view)) return 0;
  return Math.max(config.lastLeaderWaitMs ?? config.primaryStartTimeoutMs, config.ttlMs);
}

/** This member lost WAL as the primary, and no other member has taken over in time. */
export function leadsDespiteLoss(ctx: Context): boolean {
  return ctx.mem.walLoss !== undefined && lossWaitMs(ctx) === 0;
}

/** An election relies on this member's WAL, and nothing has shown since its restart that all of it is still there. */
export function isInDoubt({ me, mem, config }: Context, view: ClusterView, standby: StandbyStatus): boolean {
  if (config.standbyCluster !== undefined || predatesRestore(view, standby.timeline)) return false;
  if (mem.walLoss !== undefined) return true;
  if (!containsName(syncSetOf(view), me) || holdsEverything(view, positionOf(standby))) return false;
  return standby.mayLackWal === true || mem.walFetch?.term === view.term.revision;
}

/** A position that this member must reach before it may lead, if it has not. */
export function shortfallOf(ctx: Context, view: ClusterView, standby: StandbyStatus): WalPosition | undefined {
  if (!containsName(syncSetOf(view), ctx.me) || ctx.config.standbyCluster !== undefined || leadsDespiteLoss(ctx))
    return undefined;
  const voted = currentVotes(view).find(({ name }) => name === ctx.me)?.position;
  const own = isInDoubt(ctx, view, standby) ? [ctx.mem.flushed, voted] : [];
  return highest(
    [confirmedPosition(view), ...own].filter((each) => each !== undefined && lacksRecord(positionOf(standby), each)),
  );
}

/** Replay can also seem to have given up for a moment after the WAL receiver exits. */
export function isWalUnreadable({ standby, mem, nowMs }: Context): boolean {
  return standby?.hasUnreadableWal === true && nowMs - (mem.unreadableSinceMs ?? nowMs) >= LIMITS.voteWaitMs;
}

/** The last leader lost its files, and may have sent garbage from then on. No member will ever read beyond that point. */
export function isStuckAtLostFiles(ctx: Context, view: ClusterView): boolean {
  const last = view.members.find(({ name }) => name === view.term.value?.name);
  return isWalUnreadable(ctx) && last?.name !== ctx.me && hasLostFiles(last?.data);
}

/** In a standby cluster, the remote cluster's history always wins. */
export function isKeptAhead({ obs, mem, config, view }: Context): boolean {
  const { data, isAheadOfPrimary } = obs.postgres;
  if (isAheadOfPrimary !== true || data.kind !== 'cluster' || config.standbyCluster !== undefined) return false;
  const timeline = Math.max(data.control.checkpointTimeline, data.control.minRecoveryEndTimeline);
  return mem.reclone?.cause !== 'reinitialize' && (view === undefined || !predatesRestore(view, timeline));
}

/** For the member key, from which the alert is raised. */
export function uncheckedReportOf({ mem, nowMs }: Context): Pick<KornakCapabilities, 'walUnchecked'> {
  return nowMs - (mem.walCheckFailedMs ?? -Infinity) < LIMITS.uncheckedWalAlertMs ? { walUnchecked: true } : {};
}

export function walReportOf(ctx: Context): { readonly wal?: WalReport } {
  const { mem, standby } = ctx;
  if (isKeptAhead(ctx)) return { wal: { state: 'ahead' } };
  if (mem.walLoss !== undefined) return { wal: { state: 'lost', end: mem.walLoss.end } };
  if (mem.recorded?.isProtected === true) return { wal: { state: 'held' } };
  const wal = standby?.replayedAll === true ? reportOfStandby(ctx, standby) : undefined;
  return wal === undefined ? {} : { wal };
}

function reportOfStandby(ctx: Context, standby: StandbyStatus): WalReport | undefined {
  const { view, leader, mem } = ctx;
  if (isWalUnreadable(ctx))
    return { state: 'unreadable', end: { timeline: standby.timeline, lsn: standby.replayedLsn } };
  if (view === undefined || (leader !== undefined && mem.suspicion === undefined)) return undefined;
  if (!isInDoubt(ctx, view, standby)) return undefined;
  return {
    state: shortfallOf(ctx, view, standby) === undefined ? 'unverified' : 'incomplete',
    end: positionOf(standby),
  };
}

export function lossProblem({ end, flushed }: WalLoss): Problem {
  return DAMAGED_WAL_ERRORS.primaryLostWal({ end: lsnToText(end.lsn), flushed: positionToText(flushed) });
}
