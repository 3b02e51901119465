// Failsafe mode (docs/internals/safety.md): the leader continues without etcd while every member in /failsafe grants it.
import type { ClusterView } from '../../../model/cluster.ts';
import type { Lsn } from '../../../model/lsn.ts';
import type { Memory } from '../../../model/memory.ts';
import type { FailsafeCall } from '../../../model/plan.ts';
import { shortLeaseMs } from '../../../settings/leader-lease.ts';
import { statusOfLeader } from '../../../slots/status-of-leader.ts';
import type { Context, HeldLease } from '../../context/context.ts';
import { sharedTtlMs } from '../election/grants.ts';
import { brokenLink } from '../leader/broken-link.ts';
import { rejectedAgent, unfitOf } from '../server/unfit.ts';
import { slotContextOf } from '../slots/slot-context.ts';
import { wantedLeaseMs } from './lease-length.ts';

const LONG_GRANTS_WITHIN_MS = 6_000;

/** For a resumed term. What the previous agent wrote to /failsafe is known only after one of this agent's writes has succeeded. */
export const UNKNOWN_MAP: Memory['failsafe'] = { stored: undefined, asked: {} };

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
