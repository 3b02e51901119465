import { unlistedText } from '../../election/unlisted.ts';
import type { ClusterView } from '../../model/cluster.ts';
import type { Context, HeldLease, Rule, Ruling } from '../context.ts';
import { boundMs, failsafeListed, wasKornaks, whyNotAgain } from './failsafe.ts';
import { LIMITS } from '../limits.ts';
import { takeOverAgain } from '../failover/take-over.ts';
import { vacant } from '../failover/vacant.ts';
import { leaseVerdict } from '../lease/verdict.ts';

/** A primary inside its deadline whose key is gone, while nobody has reigned since. */
function keyless(ctx: Context): { readonly held: HeldLease; readonly view: ClusterView } | undefined {
  const { held, view } = ctx;
  if (held === undefined || ctx.primary === undefined || view === undefined) return undefined;
  if (ctx.leader !== undefined || view.revision < held.term || held.unguarded) return undefined;
  return ctx.config.failsafeMode && whyNotAgain(ctx, held, view) === undefined ? { held, view } : undefined;
}

/** The lease keeper asks the store, and holds on to a lease that was ended early. */
function isKeptOn(ctx: Context): boolean {
  const verdict = leaseVerdict(ctx, ctx);
  return verdict.kind === 'renew' && verdict.failsafe?.mayOutliveLease === true;
}

/** The key ran out behind promises, or the store ended its lease early. One that was deleted by hand fences, by the lease keeper. */
function leadAgain(ctx: Context): Ruling | undefined {
  const it = keyless(ctx);
  if (it === undefined) return undefined;
  const { held, view } = it;
  const { failsafeSinceMs } = held;
  if (failsafeSinceMs === undefined && !isKeptOn(ctx)) return undefined;
  if (failsafeSinceMs === undefined && held.isEnded !== true)
    return { why: 'the leader key is gone: the store is asked for its lease', wakeInMs: LIMITS.paceMs };
  const after = failsafeSinceMs === undefined ? 'the store ended its lease early' : 'the store was away';
  return {
    why: `the leader key is gone after ${after}: created again, PostgreSQL serves on`,
    steps: [{ kind: 'takeKey', takeOver: takeOverAgain(ctx, view) }],
    events: [
      {
        kind: 'leader.acquired',
        text: `${ctx.me} creates its leader key again after ${after}`,
        evidence: { reign: held.term, carriedMs: ctx.nowMs - (failsafeSinceMs ?? ctx.nowMs) },
      },
    ],
    wakeInMs: LIMITS.paceMs,
  };
}

export const LEAD_AGAIN: Rule = { id: 'F25', title: 'create the key again that the store let go of', match: leadAgain };

/** The leader may be alive and counts on it: its stream is left alone, too. */
function keepGrant(ctx: Context): Ruling | undefined {
  if (ctx.view === undefined || ctx.leader !== undefined || ctx.held !== undefined || ctx.standby === undefined)
    return undefined;
  const leftMs = boundMs(ctx);
  if (leftMs === 0) return undefined;
  const { grant } = ctx.obs;
  const whom = grant.kind === 'given' ? `${grant.leader} has our promise` : 'an earlier agent may have promised';
  return {
    why: `nobody holds the key, but ${whom} not to lead for ${Math.ceil(leftMs / 1000)} s more`,
    wakeInMs: Math.min(leftMs, LIMITS.primaryQuietMs),
  };
}

export const KEEP_GRANT: Rule = { id: 'V02', title: 'keep a promise not to lead', match: keepGrant };

/** Whom the last leader did not ask must not lead: it may be leading still. */
function notListed(ctx: Context): Ruling | undefined {
  if (ctx.view === undefined || vacant(ctx) === undefined) return undefined;
  // The only one that could be carried by promises now is this member itself.
  if (ctx.view.term.value?.name === ctx.me && wasKornaks(ctx)) return undefined;
  if (ctx.view.nonsense.some(({ key }) => key.endsWith('/failsafe'))) return unreadableMap(ctx, ctx.view);
  const listed = failsafeListed(ctx);
  if (listed === undefined || listed.has(ctx.me)) return undefined;
  return { why: unlistedText([...listed]), wakeInMs: LIMITS.primaryQuietMs };
}

/** A leader without the store may go on by the leave of members that nobody else knows; only that leader itself is not bound. */
function unreadableMap(ctx: Context, { term }: ClusterView): Ruling | undefined {
  const last = term.value?.name;
  if (!ctx.config.failsafeMode) return undefined;
  return {
    why: `/failsafe cannot be read: ${last ?? 'the last leader'}, who led last, may lead on by it; start that member, or delete /failsafe once it is surely down`,
    wakeInMs: LIMITS.primaryQuietMs,
  };
}

export const NOT_LISTED: Rule = { id: 'V47', title: 'leave the lead to the members in /failsafe', match: notListed };
