// Decides which standbys commits wait for while the primary cannot be queried. A primary that rejects its agent keeps
// its lease (see `rejectedAgent`), so its commits must not wait for a standby that is gone. Without SQL, the member
// keys show who streams, and nothing can prove that a standby has every commit. So /sync only shrinks.
import { containsName } from '../../../election/sync-set.ts';
import { holdsCommits } from '../../../model/alone.ts';
import type { MemberData } from '../../../model/cluster.ts';
import { namesOfNewTerm } from '../../../sync/first-names.ts';
import { parseSyncNames } from '../../../sync/sync-names.ts';
import { whomToFollow } from '../../../topology/whom-to-follow.ts';
import { settingsWith, syncManner } from '../../actions/settings.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import type { Ruling } from '../../context/ruling.ts';
import { replayOfVoters } from '../../questions/leader/missed-voters.ts';
import { reportsStreamOrReceiver } from '../../questions/members/streaming.ts';
import { runningOthers } from '../../questions/members/sync-standbys.ts';
import { changeEvent } from '../../tasks/sync-task.ts';

/** A replica that is further behind the leader's last published position would hold up commits while it catches up. */
const SPARE_LAG_BYTES = 16n * 2n ** 20n;

/** One large record, or a conflict with a query, can hold up replay for this long. */
const REPLAY_PAUSE_MS = 30_000;

/**
 * If no replica streams, the primary may be refusing their logins too. A standby that is still replaying is then its only possible
 * successor, and passes the leader's check when it has finished.
 */
function awaitReplay(ctx: Context): Ruling | undefined {
  const { mem, nowMs, config } = ctx;
  const voters = replayOfVoters(ctx);
  if (mem.votersReplay === undefined || voters.length === 0) return undefined;
  const hasBacklog = voters.some(({ backlog }) => backlog > LIMITS.partialRecordBytes);
  if (nowMs - mem.votersReplay.sinceMs > (hasBacklog ? REPLAY_PAUSE_MS : config.healthTimeoutMs)) return undefined;
  const why = 'cannot query PostgreSQL; waiting for a synchronous standby to replay its WAL, so that it can take over';
  return { why, level: 'WARNING', wakeInMs: LIMITS.crashProbeMs };
}

/**
 * The leader's published position no longer advances, so it counts only for the first list, and later lists only shrink.
 * A standby that shares the fault has no position, but has replayed the WAL that caused the fault.
 */
function hasCaughtUp({ mem, view }: Context, name: string, { xlogLocation }: MemberData): boolean {
  const { syncNamesSet = '', syncNamesSetMs = -Infinity, votersMissedMs = Infinity } = mem;
  if (syncNamesSetMs > votersMissedMs) return containsName(parseSyncNames(syncNamesSet).names, name);
  return xlogLocation === undefined || (view?.status.optime ?? 0n) - xlogLocation <= SPARE_LAG_BYTES;
}

function streamingSpares(ctx: Context): readonly string[] {
  return runningOthers(ctx)
    .filter(
      ({ name, data }) => reportsStreamOrReceiver(data) && (whomToFollow(ctx.topology, name) ?? ctx.me) === ctx.me,
    )
    .filter(({ name, data }) => holdsCommits(ctx.config, ctx.view) || hasCaughtUp(ctx, name, data))
    .map(({ name }) => name);
}

/** The setting cannot be read back, so it is written again after each `health_timeout`. */
function waitFor(ctx: Context, spares: readonly string[]): Ruling | undefined {
  const { config, mem, nowMs } = ctx;
  if (nowMs - (mem.syncNamesSetMs ?? -Infinity) < config.healthTimeoutMs) return undefined;
  const names = namesOfNewTerm(spares, Math.max(0, spares.length - config.synchronousNodeCount), syncManner(ctx));
  return {
    why: `cannot query PostgreSQL; commits wait for ${names ?? 'no standby'}`,
    level: names === mem.syncNamesSet ? 'DEBUG' : 'WARNING',
    steps: [{ kind: 'applySettings', settings: settingsWith(ctx, names) }],
    memory: { syncMark: undefined, syncNamesSet: names, syncNamesSetMs: nowMs },
  };
}

/** Rule L45. */
export function replaceVoters(ctx: Context): Ruling | undefined {
  const { view, held, config, mem, nowMs } = ctx;
  if (view === undefined || held === undefined || config.synchronousMode === 'off') return undefined;
  if (nowMs - (mem.votersMissedMs ?? nowMs) <= config.healthTimeoutMs) return undefined;
  const spares = streamingSpares(ctx);
  if (holdsCommits(config, view) && spares.length === 0) return undefined;
  const waiting = spares.length === 0 ? awaitReplay(ctx) : undefined;
  if (waiting !== undefined) return waiting;
  if (view.sync.value.voters.length === 0 && !ctx.obs.unsettled.has('sync')) return waitFor(ctx, spares);
  const value = { leader: ctx.me, voters: [], quorum: 0 };
  const why = 'a synchronous standby is not streaming, and PostgreSQL cannot be queried';
  return {
    why,
    level: 'WARNING',
    steps: [{ kind: 'writeSync', term: held.term, value, revision: view.sync.revision }],
    events: [changeEvent(value, why)],
    wakeInMs: LIMITS.paceMs,
  };
}
