import { comparePreference, compareRanked } from '../../../election/order.ts';
import { containsName } from '../../../election/sync-set.ts';
import type { FailoverRequest } from '../../../model/cluster.ts';
import {
  drawbackOf,
  isWorseThan,
  refusedLoginText,
  streamRefusal,
  whyUnfit,
  needsReindex,
} from '../../../model/fitness.ts';
import type { Sender } from '../../../model/local-postgres.ts';
import { LSN_ZERO } from '../../../model/lsn.ts';
import { known } from '../../../model/seen.ts';
import { isSameSite } from '../../../model/sites.ts';
import { failoverPriority, neverLeaderBecause } from '../../../model/tags.ts';
import { blocksCommits, runningMembers } from '../../../topology/possible-standby.ts';
import { type Context, memberOf, tagsOf } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { replayShortfall } from './replay-target.ts';

export type Successor =
  | { readonly kind: 'found'; readonly name: string }
  /** These members could take over, but have not answered yet or are lagging. `why` is the refusal if that does not change. */
  | { readonly kind: 'ask'; readonly names: readonly string[]; readonly why: string }
  /** A member could take over, but has not replayed the WAL that was written before the request. */
  | { readonly kind: 'replaying'; readonly why: string }
  | { readonly kind: 'refused'; readonly why: string };

/** The member that can take over without data loss: the requested candidate, or else the best eligible one. */
export function chooseSuccessor(ctx: Context, request: FailoverRequest): Successor {
  const named = request.candidate;
  const bar = named === undefined ? undefined : barOf(ctx, request, named);
  if (bar !== undefined) return { kind: 'refused', why: `${named} ${bar}` };
  const names = named === undefined ? candidatesOf(ctx, request) : [named];
  if (names.length === 0) return { kind: 'refused', why: noCandidateText(request) };
  const quorum = quorumFor(ctx, request);
  // The others wait for a named candidate. Without one, the winner needs the votes of the other candidates.
  if (named === undefined && names.length - 1 < quorum)
    return {
      kind: 'refused',
      why: `only ${names.join(', ')} could take over, and ${quorum + 1} are needed to elect one`,
    };
  const lacks = names.map((name) => lagOf(ctx, name) ?? (isThere(ctx, name) ? undefined : `${name} did not answer`));
  // A planned change waits for a better member, or is refused, instead of falling back on a last resort.
  const isWorse = (name: string): boolean =>
    isWorseThan(memberOf(ctx, name)?.data, memberOf(ctx, names[0] ?? name)?.data);
  const available = names.filter((name, index) => lacks[index] === undefined && !isWorse(name));
  const [best] = available;
  return best === undefined
    ? { kind: 'ask', names, why: lacks.filter(Boolean).join('; ') }
    : firstReplayed(ctx, best, available);
}

function noCandidateText({ site }: FailoverRequest): string {
  return `no streaming replica${site === undefined ? '' : ` in site ${site}`} is eligible to become the leader`;
}

/** A site may have a single member, so it is treated like a named candidate. */
function quorumFor({ view }: Context, { site }: FailoverRequest): number {
  return site === undefined ? (view?.sync.value.quorum ?? 0) : 0;
}

function preferenceOf(ctx: Context, name: string): { readonly priority: number; readonly isLocal: boolean } {
  const isLocal = isSameSite(memberOf(ctx, name)?.data.site, ctx.obs.self.site);
  return { priority: failoverPriority(tagsOf(ctx, name)), isLocal };
}

/** A moment of replay lag does not outweigh the site or failover_priority. */
function firstReplayed(ctx: Context, best: string, available: readonly string[]): Successor {
  const isAsGood = (name: string): boolean => comparePreference(preferenceOf(ctx, name), preferenceOf(ctx, best)) <= 0;
  const isEarly = ctx.nowMs - (ctx.mem.replayTarget?.sinceMs ?? ctx.nowMs) < LIMITS.preferredReplayMs;
  const names = isEarly ? available.filter((name) => isAsGood(name)) : available;
  const shortfalls = names.map((name) => replayShortfall(ctx, name));
  const name = names[shortfalls.indexOf(undefined)];
  return name === undefined ? { kind: 'replaying', why: shortfalls.join('; ') } : { kind: 'found', name };
}

/** Best first. Fitness comes before the position here, because the successor receives all WAL before it takes over. */
function candidatesOf(ctx: Context, request: FailoverRequest): readonly string[] {
  const fit = sendersOf(ctx).filter(({ name }) => barOf(ctx, request, name) === undefined);
  const ranked = fit.map(({ name, flushLsn }) => ({
    name,
    position: { timeline: (ctx.primary ?? ctx.standby)?.timeline ?? 0, lsn: flushLsn ?? LSN_ZERO },
    ...preferenceOf(ctx, name),
    drawback: drawbackOf(memberOf(ctx, name)?.data),
  }));
  return ranked.toSorted((a, b) => a.drawback - b.drawback || compareRanked(a, b)).map(({ name }) => name);
}

/** Why a member cannot take over. Undefined if this leader sees no obstacle. */
function barOf(ctx: Context, request: FailoverRequest, name: string): string | undefined {
  return (
    ownBar(ctx, name) ??
    orderBar(ctx, request, name) ??
    siteBar(ctx, request, name) ??
    syncBar(ctx, request, name) ??
    streamBar(ctx, name) ??
    loginBar(ctx, request, name)
  );
}

/** This member could not follow its successor. A manual failover accepts that. */
function loginBar({ obs, me }: Context, request: FailoverRequest, name: string): string | undefined {
  const refused = request.leader === undefined ? undefined : streamRefusal(obs.postgres.fitness?.refusedLogins, name);
  return refused && `could not be followed: ${refusedLoginText(me, refused)}`;
}

function ownBar(ctx: Context, name: string): string | undefined {
  const member = memberOf(ctx, name);
  if (member === undefined) return 'is not a member';
  const unfit = whyUnfit(member.data);
  if (unfit !== undefined) return `reports that it is unfit to lead: ${unfit}`;
  const never = neverLeaderBecause(tagsOf(ctx, name));
  if (never !== undefined) return `cannot become the leader: ${never}`;
  return watchdogFailed(ctx, name) ? 'cannot become the leader: its watchdog does not work' : undefined;
}

function orderBar(ctx: Context, { candidate }: FailoverRequest, name: string): string | undefined {
  return candidate !== name && needsReindex(memberOf(ctx, name)?.data) ? 'must rebuild the indexes' : undefined;
}

function siteBar(ctx: Context, { site }: FailoverRequest, name: string): string | undefined {
  if (site === undefined || ctx.view === undefined) return undefined;
  return memberOf(ctx, name)?.data.site === site ? standbyBar(ctx, name) : `is not in site ${site}`;
}

function standbyBar(ctx: Context, name: string): string | undefined {
  const member = memberOf(ctx, name);
  if (member === undefined || ctx.view === undefined) return undefined;
  return blocksCommits(member, runningMembers(ctx.view), ctx.config) ? 'would have no synchronous standby' : undefined;
}

/**
 * A manual failover or a switchover with `allowsAsync` may name any member, and a requested site may have no synchronous standby.
 * The member gets all WAL before the leader lock is released, or the handover is aborted.
 */
function syncBar(ctx: Context, request: FailoverRequest, name: string): string | undefined {
  const { leader, voters } = ctx.view?.sync.value ?? { leader: undefined, voters: [] };
  const isOrdered = request.site !== undefined || (request.leader === undefined && request.candidate === name);
  if (leader === undefined || isOrdered || containsName(voters, name)) return undefined;
  const isAllowed = request.allowsAsync === true && request.candidate === name && ctx.primary !== undefined;
  return isAllowed ? standbyBar(ctx, name) : 'is not a synchronous standby';
}

function sendersOf({ primary, standby }: Context): readonly Sender[] {
  return (primary ?? standby)?.senders ?? [];
}

/** Undefined if the member does not stream from this one. */
function lagBytes(ctx: Context, name: string): bigint | undefined {
  const sender = sendersOf(ctx).find((each) => each.name === name);
  const reached = ctx.primary?.flushLsn ?? ctx.standby?.receivedLsn;
  if (sender?.state !== 'streaming' || sender.flushLsn === undefined || reached === undefined) return undefined;
  return reached - sender.flushLsn;
}

function streamBar(ctx: Context, name: string): string | undefined {
  return lagBytes(ctx, name) === undefined ? 'is not streaming from the leader' : undefined;
}

/** Lag is not an immediate reason to refuse: a busy server writes that much within milliseconds. */
function lagOf(ctx: Context, name: string): string | undefined {
  const lag = lagBytes(ctx, name) ?? 0n;
  return lag <= BigInt(ctx.config.maximumLagOnFailoverBytes)
    ? undefined
    : `${name} is ${lag} bytes behind, which exceeds maximum_lag_on_failover`;
}

function watchdogFailed(ctx: Context, name: string): boolean {
  const answer = ctx.obs.peers.get(name);
  return answer !== undefined && known(answer)?.watchdogFailed === true;
}

function isThere(ctx: Context, name: string): boolean {
  const answer = ctx.obs.peers.get(name);
  const status = answer === undefined ? undefined : known(answer);
  return status !== undefined && status.state === 'running' && status.role !== 'primary';
}
