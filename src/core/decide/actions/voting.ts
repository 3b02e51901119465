// Stopping the WAL receiver before a vote, and withdrawing the vote before it starts again.
import type { Step } from '../../model/plan.ts';
import type { Context } from '../context/context.ts';
import { LIMITS } from '../context/limits.ts';
import { type Ruling, startJob } from '../context/ruling.ts';
import { isSyncCandidate } from '../questions/election/may-win.ts';
import { mayStream } from '../questions/election/own-vote.ts';
import { suspected } from '../questions/election/suspicion.ts';
import { whyNotMe } from '../questions/election/why-not-me.ts';
import { initialSyncNames, leaderSettings, settingsWith } from './settings.ts';

/**
 * Stops the WAL receiver for an election. A possible winner loads `synchronous_standby_names` with the same reload, which saves
 * one before the promotion. The setting has no effect on a standby. A switchover's candidate passes the members
 * that it expects to be `joining` /sync by then.
 */
export function cutOffForElection(ctx: Context, joining?: readonly string[]): Step {
  const settings = {
    ...settingsWith(ctx, isSyncCandidate(ctx) ? initialSyncNames(ctx, joining) : undefined),
    ...leaderSettings(ctx),
  };
  return startJob(ctx, { kind: 'cutOff', settings }, LIMITS.cutOffMs);
}

/** etcd must confirm that the vote is withdrawn before this member streams again (docs/internals/safety.md). */
export function voteWithdrawal(ctx: Context): Ruling | undefined {
  if (ctx.leader === undefined || ctx.leader.name === ctx.me || ctx.held !== undefined || mayStream(ctx))
    return undefined;
  if (suspected(ctx) !== undefined) return undefined;
  const hasVote = ctx.view?.votes.some((vote) => vote.name === ctx.me) ?? false;
  if (!hasVote && !ctx.obs.unsettled.has('vote'))
    return { why: 'the vote has been withdrawn', level: 'DEBUG', memory: { vote: undefined }, wakeInMs: 0 };
  return {
    why: [whyNotMe(ctx), `${ctx.leader.name} is the leader; withdrawing this member's vote`]
      .filter((part) => part !== undefined)
      .join('; '),
    steps: [{ kind: 'withdrawVote', term: ctx.leader.term }],
    wakeInMs: LIMITS.paceMs,
  };
}
