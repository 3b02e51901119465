// Keeps the backup repository out of the way of a change of leader. PostgreSQL asks it for several files, one after the other,
// before a promotion and before each connection to a new upstream.
import { containsName, syncSetOf } from '../../election/sync-set.ts';
import type { ClusterView } from '../../model/cluster.ts';
import { OVERDUE_MS } from '../../model/leader-signs.ts';
import type { StandbyStatus } from '../../model/local-postgres.ts';
import type { ArchiveUse } from '../../model/plan.ts';
import { isStoppingForSwitchover } from '../../operations/leader-change-quiet.ts';
import { toleratedSilenceMs } from '../../settings/pause-tolerance.ts';
import { type Context, isTagged } from '../context/context.ts';
import { nextTimeline } from '../questions/election/may-win.ts';
import { positionOf } from '../questions/election/vacant.ts';
import { leaderLine } from '../questions/replica/leader-line.ts';
import { dueOf } from '../questions/switchover/due.ts';

/** If a broken stream or a silent leader lasts longer than this, no quick change of leader is in progress. */
const RECENT_MS = 3_000;

function hasJustLostStream({ mem, nowMs }: Context): boolean {
  return nowMs - (mem.notStreamingSinceMs ?? -Infinity) < RECENT_MS;
}

/** A late heartbeat alone does not count while WAL arrives. */
function hasLeaderJustFallenSilent({ obs, nowMs, config }: Context, { receiver }: StandbyStatus): boolean {
  const silentMs = nowMs - (obs.leaderSigns?.beat?.atMs ?? nowMs);
  const isRecent = silentMs < toleratedSilenceMs(config.pauseToleranceMs) + RECENT_MS;
  return silentMs >= OVERDUE_MS && isRecent && (receiver?.lastMessageAgeMs ?? Infinity) >= OVERDUE_MS / 2;
}

function questionOf(ctx: Context, view: ClusterView, standby: StandbyStatus): ArchiveUse['question'] {
  const request = view.failover.value;
  // A leader that stops for a switchover sends all its WAL first.
  if (request?.leader !== undefined && dueOf(ctx, request) === 'now')
    return request.candidate === ctx.me ? { timeline: nextTimeline(ctx, view), position: undefined } : undefined;
  // The promotion of a member outside /sync asks again.
  if (syncSetOf(view).length > 0 && !containsName(syncSetOf(view), ctx.me)) return undefined;
  const isInTrouble =
    hasLeaderJustFallenSilent(ctx, standby) || (hasJustLostStream(ctx) && ctx.obs.leaderSigns?.beat !== undefined);
  return isInTrouble ? { timeline: nextTimeline(ctx, view), position: positionOf(standby) } : undefined;
}

/** The archive is the usual source of WAL for a standby cluster, a `nostream` member, and one that is still catching up. */
function reliesOnArchive(ctx: Context, standby: StandbyStatus): boolean {
  return standby.mayLackWal === true || ctx.config.standbyCluster !== undefined || isTagged(ctx, ctx.me, 'nostream');
}

export function archiveUse(ctx: Context): ArchiveUse | undefined {
  const { view, standby, held } = ctx;
  if (view === undefined || standby?.hasArchive !== true || held !== undefined) return undefined;
  if (reliesOnArchive(ctx, standby)) return undefined;
  const question = questionOf(ctx, view, standby);
  const skip = skipOf(ctx, view, standby);
  return (question ?? skip.streamsFirstIn) === undefined ? undefined : { question, ...skip };
}

function skipOf(ctx: Context, view: ClusterView, { receiver }: StandbyStatus): Omit<ArchiveUse, 'question'> {
  // Without synchronous replication, no commit waits for this standby to connect.
  if (syncSetOf(view).length === 0) return { streamsFirstIn: undefined };
  const term = view.term.revision;
  if (receiver?.status === 'streaming' && isStoppingForSwitchover(view)) return { streamsFirstIn: term, isAhead: true };
  return { streamsFirstIn: hasJustLostStream(ctx) ? term : undefined };
}

export function leaderTimeline(ctx: Context): number | undefined {
  return ctx.config.standbyCluster === undefined ? leaderLine(ctx)?.timeline : Infinity;
}
