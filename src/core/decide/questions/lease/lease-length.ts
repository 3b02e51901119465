// Which lease this member asks for, and how long another leader's lease may have been.
import type { ClusterView } from '../../../model/cluster.ts';
import { leaderLeaseMs, shortLeaseMs } from '../../../settings/leader-lease.ts';
import type { Context } from '../../context/context.ts';

/** The device is armed, or is expected to work once this member leads. */
function usesWatchdog({ obs, mem }: Context): boolean {
  const mode = obs.self.watchdog?.mode ?? 'off';
  return mode === 'required' || (mode === 'automatic' && !mem.watchdogFailed);
}

export function wantedLeaseMs(ctx: Context): number {
  return leaderLeaseMs(ctx.config, { etcdMinimumMs: ctx.obs.etcdMinimumLeaseMs, usesWatchdog: usesWatchdog(ctx) });
}

/** The lease that a restarted agent may count on: no longer than what a successor would wait for. */
export function adoptedLeaseMs({ view, leader, config }: Context): number {
  const record = view?.term.revision === leader?.term ? view?.term.value : undefined;
  return record?.grantedTtlMs ?? shortLeaseMs(config);
}

/** The longest that the last leader's lease can have been. A stored term may have no length, and etcd may have granted it more than it asked for. */
export function lastLeaseMs({ config, obs }: Context, { term }: ClusterView): number {
  return Math.max(shortLeaseMs(config), term.value?.grantedTtlMs ?? obs.etcdMinimumLeaseMs ?? 0);
}

/**
 * The current term's lease is not the one that the configuration calls for. The requested length is compared, because etcd may grant
 * more. Nothing is decided before etcd's minimum is known, or a restarted agent would change the lease twice.
 */
export function isLeaseOutdated(ctx: Context): boolean {
  const { held, view, paused, obs } = ctx;
  if (held === undefined || held.unguarded || paused || view?.leader?.term !== held.term) return false;
  if (obs.etcdMinimumLeaseMs === undefined) return false;
  // A key that was adopted from Patroni has no term record.
  if (view.term.revision !== held.term) return true;
  // After a failed move the lease counts as the shorter of the two.
  return view.term.value?.requestedTtlMs !== wantedLeaseMs(ctx) || held.ttlMs !== view.term.value.grantedTtlMs;
}
