// The remote cluster that a standby cluster replicates from.
import { isDemotedForSwitch } from '../../model/cluster-switch.ts';
import type { FollowTarget } from '../../model/job.ts';
import { remoteName } from '../../settings/remote-name.ts';
import { upstreamText } from '../../topology/upstream.ts';
import type { Context } from './context.ts';

/** This member holds the leader lock of a standby cluster, and its PostgreSQL is read-only. */
export function leadsStandby({ held, config, mayWrite }: Context): boolean {
  return held !== undefined && config.standbyCluster !== undefined && !mayWrite;
}

/**
 * The current lease is, or was, a standby leader's. It has no guard and reserves no timeline, so only a standby may
 * start under it. A primary needs a new term.
 */
export function isStandbyClusterTerm({ config, mem }: Context): boolean {
  return config.standbyCluster !== undefined || mem.standbyLedMs !== undefined;
}

/** The remote cluster's address; undefined if there is none, if its WAL comes only from an archive, or if it has yet to take over. */
export function remoteTarget({ config, obs, me, view }: Context): FollowTarget | undefined {
  const { standbyCluster } = config;
  if (standbyCluster?.host === undefined || isDemotedForSwitch(view)) return undefined;
  const { host, port, ports, primarySlotName } = standbyCluster;
  const upstream = { host, port, ...(ports && { ports }) };
  return {
    member: upstreamText(upstream),
    upstream,
    slot: config.useSlots ? primarySlotName : undefined,
    remote: { applicationName: remoteName(config, obs.self.scope, me) },
  };
}

/** The upstream of a standby leader. */
export function remoteToFollow(ctx: Context): FollowTarget | undefined {
  return leadsStandby(ctx) ? remoteTarget(ctx) : undefined;
}

/** A key that identifies the configured upstream, to detect changes. */
export function remoteText(target: FollowTarget | undefined): string {
  return target === undefined ? '' : `${target.member} ${target.slot ?? ''} ${target.remote?.applicationName ?? ''}`;
}
