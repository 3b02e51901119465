// Which members are asked for their status in this cycle.
import type { PeerAddress } from '../../model/plan.ts';
import { type Context, memberOf } from '../context/context.ts';
import { LIMITS } from '../context/limits.ts';
import type { Ruling } from '../context/ruling.ts';
import { allowsHandover, deferralMs, isHandedOver } from '../questions/election/handover.ts';
import { healthyVoters } from '../questions/leader/broken-link.ts';
import { awaitedStandbys, crashChoice, restartWork } from '../questions/leader/crash-choice.ts';
import { isIsolationWatched } from '../questions/lease/isolation.ts';

/**
 * The members whose status to request now. Requests begin as soon as replication from the leader breaks, so that the
 * answers are available when the leader key disappears.
 */
export function peersToAsk(ctx: Context, ruling: Ruling): readonly PeerAddress[] {
  const voters = votersToAsk(ctx);
  if (voters.length > 0) return voters;
  const successors = successorsToAsk(ctx);
  if (successors.length > 0) return successors;
  const named = ruling.probe ?? [...standbysToAsk(ctx), ...missedVotersToAsk(ctx)];
  const others =
    named.length === 0 && mayMatter(ctx) && !areAnswersNeedless(ctx)
      ? (ctx.view?.members ?? []).map((member) => member.name)
      : named;
  return others.flatMap((name) => {
    const apiUrl =
      ctx.view === undefined
        ? ctx.mem.voters.members.find((member) => member.name === name)?.apiUrl
        : memberOf(ctx, name)?.data.apiUrl;
    return name === ctx.me || apiUrl === undefined ? [] : [{ name, apiUrl }];
  });
}

/**
 * The election needs every standby in /sync, or has a requested candidate, so the answers would change nothing. They are requested
 * if it does not end soon.
 */
function areAnswersNeedless(ctx: Context): boolean {
  const { view, mem } = ctx;
  if (mem.suspicion !== undefined || !allowsHandover(ctx)) return false;
  // The successor has just acquired the lock, and a request would only delay its promotion.
  if (isJustElected(ctx)) return true;
  const { voters = [], quorum = 0 } = view?.sync.value ?? {};
  const needsAll = voters.length > 0 && voters.length <= quorum + 1;
  if (!needsAll && !isSwitchingOver(ctx)) return false;
  return deferralMs(ctx, isHandedOver(ctx) ? mem.candidateSinceMs : mem.notStreamingSinceMs) > 0;
}

function isJustElected(ctx: Context): boolean {
  const role = ctx.leader && memberOf(ctx, ctx.leader.name)?.data.role;
  return (role === 'replica' || role === 'promoted') && deferralMs(ctx, ctx.mem.termSeen?.sinceMs) > 0;
}

function isSwitchingOver({ view }: Context): boolean {
  const { leader, candidate, scheduledAt } = view?.failover.value ?? {};
  return leader !== undefined && candidate !== undefined && scheduledAt === undefined;
}

function mayMatter({ standby, leader, held, mem, nowMs, me }: Context): boolean {
  if (standby === undefined || held !== undefined || leader?.name === me) return false;
  if (nowMs - mem.probedMs < LIMITS.probeEveryMs) return false;
  return leader === undefined || mem.suspicion !== undefined || standby.receiver?.status !== 'streaming';
}

/** The synchronous standbys, once a second while the lease cannot be renewed. */
function votersToAsk(ctx: Context): readonly PeerAddress[] {
  if (!isIsolationWatched(ctx) || ctx.nowMs - ctx.mem.probedMs < LIMITS.probeEveryMs) return [];
  return ctx.mem.voters.members.flatMap(({ name, apiUrl }) => (apiUrl === undefined ? [] : [{ name, apiUrl }]));
}

/** The synchronous standbys, while the link is in doubt or their logins are refused. */
function successorsToAsk({ mem: { link, lockedOutMs, probedMs }, nowMs }: Context): readonly PeerAddress[] {
  if (
    (link.doubt ?? lockedOutMs) === undefined ||
    link.view === undefined ||
    nowMs - probedMs < LIMITS.probeEveryMs / 2
  )
    return [];
  return healthyVoters(link.view).flatMap(({ name, data: { apiUrl } }) =>
    apiUrl === undefined ? [] : [{ name, apiUrl }],
  );
}

/** The synchronous standbys to ask now whether they can take over. They are asked throughout a restart in place. */
function standbysToAsk(ctx: Context): readonly string[] {
  if (restartWork(ctx) === undefined) return awaitedStandbys(ctx);
  return ctx.nowMs - ctx.mem.probedMs >= LIMITS.crashProbeMs ? (crashChoice(ctx)?.voters ?? []) : [];
}

/** The standbys in /sync, while they may be about to be removed. */
function missedVotersToAsk({ view, mem, nowMs }: Context): readonly string[] {
  const isDue = mem.votersMissedMs !== undefined && nowMs - mem.probedMs >= LIMITS.crashProbeMs;
  return isDue ? (view?.sync.value.voters ?? []) : [];
}
