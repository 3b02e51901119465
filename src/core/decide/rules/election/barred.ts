// Phase 4 of an election: decides whether this member is barred from leading. It has already voted, and its vote
// counts.
import { HA_ERRORS } from '../../../../errors/ha.ts';
import { unlistedText } from '../../../election/unlisted.ts';
import type { ClusterView } from '../../../model/cluster.ts';
import { isNeverLeader } from '../../../model/tags.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { asError, type Ruling } from '../../context/ruling.ts';
import { failsafeListed, wasKornakTerm } from '../../questions/election/grants.ts';
import { vacant } from '../../questions/election/vacant.ts';
import { isSystemId } from '../../questions/server/system-id.ts';

/** Rule V34. With the defaults or `bootstrap.dcs`, it would lead without the protections that /config asks for. */
export function requireConfig(ctx: Context): Ruling | undefined {
  if (vacant(ctx) === undefined || ctx.mem.rejectedConfig?.barsLock !== true) return undefined;
  return { ...asError(HA_ERRORS.noAcceptedConfig()), wakeInMs: LIMITS.primaryQuietMs };
}

/** Rule V35. The text is Patroni's. The member still votes, because the WAL that it has matters to the election. */
export function obeyNofailover(ctx: Context): Ruling | undefined {
  if (vacant(ctx) === undefined || !isNeverLeader(ctx.obs.self.tags)) return undefined;
  return { why: 'following a different leader because I am not allowed to promote', wakeInMs: LIMITS.primaryQuietMs };
}

/** Rule V40. */
export function requireSystemId(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it === undefined || isSystemId(it.view.initialize.value)) return undefined;
  return {
    why: 'the cluster has no leader, and /initialize in etcd has no system identifier',
    wakeInMs: LIMITS.primaryQuietMs,
  };
}

/** Rule V45. Without a valid /sync, only the last leader certainly has every acknowledged commit. It rewrites /sync once it leads. */
export function requireValidSync(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it === undefined || !it.view.nonsense.some(({ key }) => key.endsWith('/sync'))) return undefined;
  const last = it.view.term.value?.name;
  if (last === ctx.me) return undefined;
  const problem = HA_ERRORS.syncKeyUnreadable({ lastLeader: last ?? 'the last leader' });
  return { why: problem.message, level: 'ERROR', problem, wakeInMs: LIMITS.primaryQuietMs };
}

/** The leader may be running on grants from members that cannot be identified. Only that leader itself may acquire the lock. */
function unreadableMap(ctx: Context, { term }: ClusterView): Ruling | undefined {
  const last = term.value?.name;
  if (!ctx.config.failsafeMode) return undefined;
  const problem = HA_ERRORS.failsafeKeyUnreadable({ lastLeader: last ?? 'the last leader' });
  return { why: problem.message, level: 'ERROR', problem, wakeInMs: LIMITS.primaryQuietMs };
}

/** Rule V47. A member that the last leader did not ask for grants must not lead, because that leader may still be running. */
export function requireListing(ctx: Context): Ruling | undefined {
  if (ctx.view === undefined || vacant(ctx) === undefined) return undefined;
  // Only this member itself could be leading in failsafe mode.
  if (ctx.view.term.value?.name === ctx.me && wasKornakTerm(ctx)) return undefined;
  if (ctx.view.nonsense.some(({ key }) => key.endsWith('/failsafe'))) return unreadableMap(ctx, ctx.view);
  // I1: only the listed members gave grants. With asynchronous replication, this one could otherwise take over while
  // the leader acknowledges writes.
  const listed = failsafeListed(ctx);
  if (listed === undefined || listed.has(ctx.me)) return undefined;
  return { why: unlistedText([...listed]), wakeInMs: LIMITS.primaryQuietMs };
}

/** Rule V46. In maintenance mode only a requested candidate may lead. The other members only vote. */
export function awaitNamed(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  // I9: a manual failover opens the election. Without this rule, a member that no operator has named could win it.
  if (it === undefined || !ctx.paused || it.view.failover.value?.candidate === ctx.me) return undefined;
  return {
    why: 'PAUSE: waiting for the requested candidate to acquire the leader lock',
    wakeInMs: LIMITS.primaryQuietMs,
  };
}
