// Whether a member would find a synchronous standby if it were the primary.
import { needsStandby } from '../model/alone.ts';
import type { ClusterView, Member } from '../model/cluster.ts';
import type { JsonRecord } from '../basics/json-record.ts';
import { allowsSite, sitePolicyOf } from '../model/sites.ts';
import { isNeverSync } from '../model/sync-tags.ts';
import type { DynamicConfig } from '../settings/dynamic-config.ts';

/** A member, or a node of a cluster file. */
interface Node {
  readonly name: string;
  readonly data: { readonly site?: string | undefined; readonly tags?: JsonRecord | undefined };
}

/** Synchronous mode is on, but tags and `synchronous_cross_site` exclude all other `nodes`. */
export function lacksStandby(primary: Node, nodes: readonly Node[], config: DynamicConfig | undefined): boolean {
  if (config === undefined || config.synchronousMode === 'off') return false;
  const policy = sitePolicyOf(config.synchronousCrossSite, primary.data.site);
  return !nodes.some(
    ({ name, data }) => name !== primary.name && !isNeverSync(data.tags) && allowsSite(policy, data.site),
  );
}

export function blocksCommits(primary: Node, nodes: readonly Node[], config: DynamicConfig | undefined): boolean {
  return needsStandby(config) && lacksStandby(primary, nodes, config);
}

export function runningMembers({ members }: ClusterView): readonly Member[] {
  return members.filter(({ data }) => data.state === 'running' && data.kornak?.unfit === undefined);
}
