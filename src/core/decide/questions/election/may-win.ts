import { containsName, unionOf } from '../../../election/union.ts';
import { needsReindex } from '../../../model/fitness.ts';
import type { Step } from '../../../model/plan.ts';
import { isNeverLeader } from '../../../model/tags.ts';
import { namesOfNewTerm } from '../../../sync/first-names.ts';
import { waitsForStandby } from '../../../sync/waiting-commits.ts';
import { type Context, leaderSettings, memberOf, settingsWith, startJob, syncManner } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { unfitOf } from '../server/unfit.ts';

/** An older standby must be restarted to clear its upstream, and cannot tell the leader meanwhile that it is ready. */
export const RELOADS_UPSTREAM = 130_000;

/** A new term first waits for every member that could elect another leader. /sync may shrink only afterwards. */
export function initialSyncNames(ctx: Context, joining: readonly string[] = []): string | undefined {
  if (ctx.view === undefined) return undefined;
  const others = [...new Set([...unionOf(ctx.view), ...joining])].filter(
    (name) => name.toLowerCase() !== ctx.me.toLowerCase(),
  );
  return namesOfNewTerm(others.toSorted(), ctx.view.sync.value.quorum, syncManner(ctx));
}

function canWin({ view, me, paused }: Context): boolean {
  return view !== undefined && !paused && containsName(unionOf(view), me);
}

/** Whether this member's own vote is enough to elect it. */
function canWinAlone(ctx: Context): boolean {
  return canWin(ctx) && ctx.view?.sync.value.quorum === 0;
}

/** Whether the leader's PostgreSQL has crashed, and rule D12 will release the lock to this member. */
export function expectsLockAfterCrash(ctx: Context, leader: string): boolean {
  const data = memberOf(ctx, leader)?.data;
  if (data?.state !== 'crashed' || !waitsForStandby(data.kornak?.synchronousCommit)) return false;
  return ctx.config.failoverOnCrash && ctx.config.usePgRewind && canWinAlone(ctx) && isReadyToLead(ctx);
}

function isReadyToLead(ctx: Context): boolean {
  const { standby } = ctx;
  if (standby === undefined || standby.serverVersion < RELOADS_UPSTREAM) return false;
  if (needsReindex({ kornak: ctx.obs.postgres.fitness })) return false;
  const hasReplayed = standby.receivedLsn - standby.replayedLsn <= LIMITS.replayAheadBytes;
  return hasReplayed && unfitOf(ctx) === undefined && !isNeverLeader(ctx.obs.self.tags);
}

/**
 * Stops the WAL receiver for an election. A possible winner loads `synchronous_standby_names` with the same reload, which saves
 * one before the promotion. The setting has no effect on a standby. `joining` are expected in /sync by then.
 */
export function cutOffForElection(ctx: Context, joining: readonly string[] = []): Step {
  const settings = {
    ...settingsWith(ctx, canWin(ctx) ? initialSyncNames(ctx, joining) : undefined),
    ...leaderSettings(ctx),
  };
  return startJob(ctx, { kind: 'cutOff', settings }, LIMITS.cutOffMs);
}
