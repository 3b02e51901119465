// Failsafe mode (docs/internals/safety.md): the leader continues without etcd while every member in /failsafe grants it.
import { changed } from '../../../basics/changed.ts';
import { containsName } from '../../../election/union.ts';
import type { ClusterView, FailsafeMembers } from '../../../model/cluster.ts';
import type { Lsn } from '../../../model/lsn.ts';
import type { Memory } from '../../../model/memory.ts';
import type { Observation } from '../../../model/observation.ts';
import type { FailsafeCall, Plan, GrantVerdict } from '../../../model/plan.ts';
import { stoppingFor } from '../../../model/restore.ts';
import { known } from '../../../model/seen.ts';
import { isNeverLeader } from '../../../model/tags.ts';
import { shortLeaseMs } from '../../../settings/leader-lease.ts';
import { statusOfLeader } from '../../../slots/status-of-leader.ts';
import type { Context, HeldLease } from '../../context/context.ts';
import { brokenLink } from '../leader/broken-link.ts';
import { rejectedAgent, unfitOf } from '../server/unfit.ts';
import { slotContextOf } from '../slots/slot-context.ts';
import { wantedLeaseMs } from './lease-length.ts';

const NO_MEMBERS: FailsafeMembers = {};
const LONG_GRANTS_WITHIN_MS = 6_000;

/** For a resumed term. What the previous agent wrote to /failsafe is known only after one of this agent's writes has succeeded. */
export const UNKNOWN_MAP: Memory['failsafe'] = { stored: undefined, asked: {} };

/** The contents of /failsafe, and what an unanswered write may still put there. */
export function failsafeSeen(mem: Memory, view: ClusterView, obs: Observation): Memory['failsafe'] {
  const stored = view.failsafe.value;
  if (!obs.unsettled.has('failsafe')) return changed(mem.failsafe, { stored, asked: stored ?? NO_MEMBERS });
  const isKnown = mem.failsafe.stored !== undefined;
  return changed(mem.failsafe, { stored: isKnown ? stored : undefined, asked: { ...mem.failsafe.asked, ...stored } });
}

/** Every member with a REST API address, including the leader. */
export function failsafeWanted(ctx: Context, view: ClusterView): FailsafeMembers {
  const others = view.members
    .filter((member) => member.name !== ctx.me)
    .flatMap(({ name, data }) => (data.apiUrl === undefined ? [] : [[name, data.apiUrl] as const]));
  const all = [...others, [ctx.me, ctx.obs.self.apiUrl] as const];
  return Object.fromEntries(all.toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

export function sameFailsafe(a: FailsafeMembers | undefined, b: FailsafeMembers | undefined): boolean {
  const ofA = Object.entries(a ?? {});
  return ofA.length === Object.keys(b ?? {}).length && ofA.every(([name, url]) => b?.[name] === url);
}

/** The members that may lead. Undefined if all may. */
export function failsafeListed(ctx: Context): ReadonlySet<string> | undefined {
  const names = Object.keys(ctx.view?.failsafe.value ?? {});
  // A Patroni leader leaves the key in place when failsafe mode is turned off, and no longer uses it.
  const binds = ctx.config.failsafeMode || wasKornakTerm(ctx);
  return names.length === 0 || !binds ? undefined : new Set(names);
}

/** The last leader seen was a Kornak member: only those write a term record. */
export function wasKornakTerm(ctx: Context): boolean {
  const previous = ctx.obs.vacancy?.previous;
  return previous === undefined || previous.term <= (ctx.view?.term.revision ?? 0);
}

/** Ignores local overrides, so that all members agree on it. No grant is longer, and a lost grant is assumed to last this long. */
function sharedTtlMs({ view, mem, config }: Context): number {
  return shortLeaseMs(view?.config.value ?? mem.lastConfig ?? config);
}

/** How much longer this member is bound by a failsafe grant, or by one that it may have given and could not read back. */
export function boundMs(ctx: Context): number {
  const { grant } = ctx.obs;
  if (grant.kind === 'none') return 0;
  if (grant.kind === 'given') return Math.max(0, grant.untilMs - ctx.nowMs);
  const mayHaveGranted = ctx.config.failsafeMode || ctx.view?.failsafe.value !== undefined;
  const longestMs = Math.max(shortLeaseMs(ctx.config), sharedTtlMs(ctx));
  return mayHaveGranted ? Math.max(0, grant.sinceMs + longestMs - ctx.nowMs) : 0;
}

/** How much longer a newly started agent must stay out of elections because of a possible grant. Undefined if it need not. */
export function boundByStartMs(ctx: Context): number | undefined {
  const leftMs = ctx.obs.grant.kind === 'unread' ? boundMs(ctx) : 0;
  return leftMs > 0 ? leftMs : undefined;
}

function slotsOf(ctx: Context): Readonly<Record<string, Lsn>> {
  if (ctx.primary === undefined) return {};
  return statusOfLeader(slotContextOf(ctx), ctx.primary, undefined).slots;
}

/** PostgreSQL serves in this term, or has served and is being restarted. */
function servesIn(ctx: Context, held: HeldLease): boolean {
  return ctx.primary !== undefined || ctx.mem.servingTerm === held.term;
}

/** Long grants delay a failover, so they are asked for only once the lease itself is nearly over. */
function feedsWatchdog({ obs, nowMs }: Context, held: HeldLease): boolean {
  return obs.watchdog.kind === 'armed' && held.deadlineMs - nowMs < LONG_GRANTS_WITHIN_MS;
}

/** The request for failsafe grants. Undefined if only etcd may extend the lease. */
export function failsafeCall(ctx: Context): FailsafeCall | undefined {
  const { held, mem, config } = ctx;
  const { failsafe } = mem;
  if (held === undefined || !config.failsafeMode || !servesIn(ctx, held)) return undefined;
  // Until /failsafe has been written, any member may lead.
  if (failsafe.stored?.[ctx.me] === undefined) return undefined;
  const others = Object.entries(failsafe.asked).filter(([name]) => name !== ctx.me);
  return {
    members: others.map(([name, apiUrl]) => ({ name, apiUrl })),
    // A member that cannot read back its grant waits for `leader_ttl`. A Patroni member always grants its own `ttl`.
    grantMs: Math.min(held.ttlMs, shortLeaseMs(config), sharedTtlMs(ctx), config.ttlMs),
    ...(feedsWatchdog(ctx, held) && { watchdogGrantMs: Math.min(held.ttlMs, config.ttlMs) }),
    connUrl: ctx.obs.self.connUrl,
    apiUrl: ctx.obs.self.apiUrl,
    slots: slotsOf(ctx),
    mayLeadAgain:
      ctx.view === undefined || ctx.view.revision < held.term || whyNotAgain(ctx, held, ctx.view) === undefined,
    mayOutliveLease: mayOutliveLease(ctx, held),
    ...((unfitOf(ctx) ?? rejectedAgent(ctx) ?? brokenLink(ctx)) !== undefined && { isUnfit: true }),
  };
}

/**
 * Whether the primary may continue after etcd has ended its lease early. To other members that may look like an expiry,
 * so it is safe only if a takeover needs votes, which stop this primary from acknowledging commits. A Patroni member
 * does not vote and keeps streaming. The next lease must also cover the current deadline.
 */
function mayOutliveLease(ctx: Context, held: HeldLease): boolean {
  const { view, me, mem } = ctx;
  if (view?.sync.value.leader !== me || held.ttlMs > wantedLeaseMs(ctx)) return false;
  return view.sync.value.voters.every((name) => mem.votingStandbys.includes(name));
}

/** The synchronous standbys that can vote. If a member key has expired, its last known value applies. */
export function votingStandbys({ votingStandbys: before }: Memory, { sync, members }: ClusterView): readonly string[] {
  const now = sync.value.voters.filter((name) => {
    const member = members.find((each) => each.name === name);
    return member === undefined ? before.includes(name) : member.data.kornak?.can.includes('pledge') === true;
  });
  return now.length === before.length && now.every((name) => before.includes(name)) ? before : now;
}

/** Why this member's leader key must not be re-created after it has disappeared. Undefined if it may be. */
export function whyNotAgain(ctx: Context, held: HeldLease, view: ClusterView): string | undefined {
  if (view.term.revision !== held.term) return `${view.term.value?.name ?? 'another member'} has been the leader since`;
  if (view.leader !== undefined && view.leader.name !== ctx.me) return `${view.leader.name} holds the leader lock`;
  const { leader } = view.sync.value;
  if (view.nonsense.some(({ key }) => key.endsWith('/sync'))) return '/sync is invalid';
  if (leader !== undefined && leader !== ctx.me) return `/sync names ${leader} as the leader`;
  if (view.failsafe.value?.[ctx.me] === undefined) return 'this member is not in /failsafe';
  return undefined;
}

/** The answer to give a leader that requests a failsafe grant, as of this cycle. */
export function grantVerdict(ctx: Context, steps: Plan['steps']): GrantVerdict {
  if (ctx.obs.lease.kind !== 'none' || ctx.mayWrite) return { kind: 'refuse', status: 500, why: 'Running as a leader' };
  // An agent that has not reached etcd yet does not know that failsafe mode is off.
  const shared = ctx.view?.config.value ?? ctx.mem.lastConfig;
  if (shared?.failsafeMode === false) return { kind: 'refuse', status: 502, why: 'failsafe_mode is off' };
  if (stoppingFor(ctx) !== undefined) return { kind: 'refuse', status: 503, why: 'the cluster is being stopped' };
  const contends = steps.some((step) => step.kind === 'putVote' || step.kind === 'takeKey');
  if (contends || mayHaveVoted(ctx))
    return { kind: 'refuse', status: 503, why: 'this member has voted, or may have voted, in a leader election' };
  return couldReplaceLeader(ctx) ? verdictOfSuccessor(ctx) : { kind: 'give', grantMs: ctx.config.ttlMs };
}

function verdictOfSuccessor(ctx: Context): GrantVerdict {
  return ctx.standby?.receiver?.status === 'streaming'
    ? { kind: 'give', grantMs: ctx.config.ttlMs, refusesUnfit: true }
    : { kind: 'refuse', status: 503, why: 'this synchronous standby is not streaming' };
}

/**
 * etcd works, and only the leader cannot reach it. Such a leader can neither hand over nor replace a synchronous standby, so grants
 * would keep it even when it no longer commits.
 */
function couldReplaceLeader(ctx: Context): boolean {
  const { view, leader, standby, me, paused } = ctx;
  if (view === undefined || leader !== undefined || standby === undefined || paused) return false;
  return containsName(view.sync.value.voters, me) && !isNeverLeader(ctx.obs.self.tags) && unfitOf(ctx) === undefined;
}

function mayHaveVoted(ctx: Context): boolean {
  const hasVote = known(ctx.obs.cluster)?.votes.some((vote) => vote.name === ctx.me) ?? false;
  return hasVote || ctx.mem.vote !== undefined || ctx.obs.unsettled.has('vote');
}
