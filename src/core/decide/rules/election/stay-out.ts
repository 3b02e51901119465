import { HA_ERRORS } from '../../../../errors/ha.ts';
import { unlistedText } from '../../../election/unlisted.ts';
import type { ClusterView } from '../../../model/cluster.ts';
import { takeOverAgain } from '../../actions/take-over.ts';
import type { Context, HeldLease, Rule, Ruling } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { areOldGrantsVoid } from '../../questions/election/handover.ts';
import { vacant } from '../../questions/election/vacant.ts';
import { boundMs, failsafeListed, wasKornakTerm, whyNotAgain } from '../../questions/lease/failsafe.ts';
import { leaseVerdict } from '../../questions/lease/verdict.ts';

/** A primary within its lease deadline whose leader key is gone, while no other member has led since. */
function keyless(ctx: Context): { readonly held: HeldLease; readonly view: ClusterView } | undefined {
  const { held, view } = ctx;
  if (held === undefined || ctx.primary === undefined || view === undefined) return undefined;
  if (ctx.leader !== undefined || view.revision < held.term || held.unguarded) return undefined;
  return ctx.config.failsafeMode && whyNotAgain(ctx, held, view) === undefined ? { held, view } : undefined;
}

/** The lease keeper checks with etcd, and continues if the lease was ended early. */
function isKeptOn(ctx: Context): boolean {
  const verdict = leaseVerdict(ctx, ctx);
  return verdict.kind === 'renew' && verdict.failsafe?.mayOutliveLease === true;
}

/** The key expired in failsafe mode, or etcd ended its lease early. If it was deleted by hand, the lease keeper fences instead. */
function leadAgain(ctx: Context): Ruling | undefined {
  const it = keyless(ctx);
  if (it === undefined) return undefined;
  const { held, view } = it;
  const { failsafeSinceMs } = held;
  if (failsafeSinceMs === undefined && !isKeptOn(ctx)) return undefined;
  if (failsafeSinceMs === undefined && held.isEnded !== true)
    return { why: 'the leader lock is gone; checking its lease in etcd', wakeInMs: LIMITS.paceMs };
  const after = failsafeSinceMs === undefined ? 'etcd ended its lease early' : 'an etcd outage';
  return {
    why: `the leader lock is gone after ${after}; acquiring it again while PostgreSQL keeps serving`,
    level: 'DEBUG',
    steps: [{ kind: 'takeKey', takeOver: takeOverAgain(ctx, view) }],
    events: [
      {
        kind: 'leader.acquired',
        text: `${ctx.me} is acquiring the leader lock again after ${after}`,
        evidence: { reign: held.term, carriedMs: ctx.nowMs - (failsafeSinceMs ?? ctx.nowMs) },
      },
    ],
    wakeInMs: LIMITS.paceMs,
  };
}

export const LEAD_AGAIN: Rule = {
  id: 'F25',
  title: 're-create the leader key after etcd has dropped it',
  match: leadAgain,
};

/** The leader may be alive and rely on the grant, so replication from it also continues. */
function keepGrant(ctx: Context): Ruling | undefined {
  if (ctx.view === undefined || ctx.leader !== undefined || ctx.held !== undefined || ctx.standby === undefined)
    return undefined;
  const leftMs = boundMs(ctx);
  const { grant } = ctx.obs;
  if (leftMs === 0 || (grant.kind === 'unread' && areOldGrantsVoid(ctx))) return undefined;
  const cause =
    grant.kind === 'given'
      ? `${grant.leader} has a failsafe grant from this member`
      : 'the previous agent may have given a failsafe grant';
  return {
    why: `the leader lock is free, but ${cause}; staying out of the election for ${Math.ceil(leftMs / 1000)} s`,
    wakeInMs: Math.min(leftMs, LIMITS.primaryQuietMs),
  };
}

export const KEEP_GRANT: Rule = {
  id: 'V02',
  title: 'stay out of the election during a failsafe grant',
  match: keepGrant,
};

/** A member that the last leader did not ask for grants must not lead, because that leader may still be running. */
function notListed(ctx: Context): Ruling | undefined {
  if (ctx.view === undefined || vacant(ctx) === undefined) return undefined;
  // Only this member itself could be leading in failsafe mode.
  if (ctx.view.term.value?.name === ctx.me && wasKornakTerm(ctx)) return undefined;
  if (ctx.view.nonsense.some(({ key }) => key.endsWith('/failsafe'))) return unreadableMap(ctx, ctx.view);
  const listed = failsafeListed(ctx);
  if (listed === undefined || listed.has(ctx.me)) return undefined;
  return { why: unlistedText([...listed]), wakeInMs: LIMITS.primaryQuietMs };
}

/** The leader may be running on grants from members that cannot be identified. Only that leader itself may acquire the lock. */
function unreadableMap(ctx: Context, { term }: ClusterView): Ruling | undefined {
  const last = term.value?.name;
  if (!ctx.config.failsafeMode) return undefined;
  const problem = HA_ERRORS.failsafeKeyUnreadable({ lastLeader: last ?? 'the last leader' });
  return { why: problem.message, level: 'ERROR', problem, wakeInMs: LIMITS.primaryQuietMs };
}

export const NOT_LISTED: Rule = {
  id: 'V47',
  title: 'leave the leader lock to the members in /failsafe',
  match: notListed,
};
