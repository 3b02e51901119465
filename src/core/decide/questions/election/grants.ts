// How failsafe mode limits an election: only the members in /failsafe may lead, and none may vote while its grant lasts.
import { shortLeaseMs } from '../../../settings/leader-lease.ts';
import type { Context } from '../../context/context.ts';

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
export function sharedTtlMs({ view, mem, config }: Context): number {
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
