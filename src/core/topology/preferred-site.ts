// Decides when the leader requests a switchover to `kornak.preferred_site`.
import { backOffMs } from '../model/back-off.ts';
import type { ClusterView, FailoverRequest, Member } from '../model/cluster.ts';
import type { Observation } from '../model/observation.ts';
import { known } from '../model/seen.ts';
import { siteOf } from '../model/sites.ts';
import { failoverPriority, isNeverLeader } from '../model/tags.ts';
import type { DynamicConfig } from '../settings/dynamic-config.ts';
import { lacksStandby, runningMembers } from './possible-standby.ts';
import { isWorseThan } from '../model/fitness.ts';
import { leaderMember } from '../layout/decode-cluster.ts';

const BACKOFF_MAX_MS = 3_600_000;

export interface SiteReturn {
  /** Since when each member of the preferred site has been able to take over without interruption. */
  readonly readySinceMs: ReadonlyMap<string, number>;
  /** Since when the leader has been in the preferred site. */
  readonly arrivedMs?: number | undefined;
  /** A switchover counts until the leader has stayed in the site, so that a site that keeps failing is tried less often too. */
  readonly attempts: number;
}

export const NO_SITE_RETURN: SiteReturn = { readySinceMs: new Map(), attempts: 0 };

/** The state after one more observation. */
export function noteSiteReturn(before: SiteReturn, obs: Observation): SiteReturn {
  const { attempts, arrivedMs = obs.nowMs } = before;
  const view = known(obs.cluster);
  const config = view?.config.value;
  if (view === undefined || config === undefined) return { ...NO_SITE_RETURN, attempts };
  if (config.preferredSite === undefined) return NO_SITE_RETURN;
  if (siteOf(view.members, view.leader?.name) === config.preferredSite)
    return obs.nowMs - arrivedMs < waitMs(before, config) ? { ...NO_SITE_RETURN, attempts, arrivedMs } : NO_SITE_RETURN;
  const ready = isUndisturbedLeader(obs, view, config) ? readyMembers(obs, view, config) : [];
  const since = ready.map(({ name }) => [name, before.readySinceMs.get(name) ?? obs.nowMs] as const);
  return { attempts, readySinceMs: new Map(since) };
}

/** The switchover to request now, if any. `state` must include this observation. */
export function dueSiteReturn(state: SiteReturn, { cluster, nowMs, self }: Observation): FailoverRequest | undefined {
  const view = known(cluster);
  const config = view?.config.value;
  if (view === undefined || config?.preferredSite === undefined) return undefined;
  const site = config.preferredSite;
  const inSite = view.members.filter(({ data }) => data.site === site);
  const stable = inSite.filter(({ name }) => nowMs - (state.readySinceMs.get(name) ?? nowMs) >= waitMs(state, config));
  const [best] = stable.toSorted((a, b) => failoverPriority(b.data.tags) - failoverPriority(a.data.tags));
  // Without a candidate, the leader could choose a member that has only just returned.
  return best && { leader: self.name, site, ...(stable.length < inSite.length && { candidate: best.name }) };
}

export function afterAttempt({ attempts }: SiteReturn): SiteReturn {
  return { ...NO_SITE_RETURN, attempts: attempts + 1 };
}

function waitMs({ attempts }: SiteReturn, { preferredSiteDelayMs: delayMs }: DynamicConfig): number {
  return Math.max(delayMs, backOffMs(attempts + 1, delayMs, BACKOFF_MAX_MS));
}

/** A leader without a site may be in the preferred one already. */
function isUndisturbedLeader({ self, lease }: Observation, view: ClusterView, { paused }: DynamicConfig): boolean {
  const isLeader = lease.kind === 'held' && view.leader?.term === lease.term;
  return isLeader && self.site !== undefined && !paused && view.failover.value === undefined;
}

function readyMembers({ postgres }: Observation, view: ClusterView, config: DynamicConfig): readonly Member[] {
  const senders = known(postgres.sql)?.senders ?? [];
  const healthy = runningMembers(view);
  return healthy.filter(
    ({ name, data }) =>
      data.site === config.preferredSite &&
      !isNeverLeader(data.tags) &&
      !isWorseThan(data, leaderMember(view)?.data) &&
      senders.some((sender) => sender.name === name && sender.state === 'streaming') &&
      // Otherwise the move would block commits, or make them asynchronous.
      !lacksStandby({ name, data }, healthy, config),
  );
}
