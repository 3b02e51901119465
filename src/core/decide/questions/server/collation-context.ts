import type { ClusterView, MemberData } from '../../../model/cluster.ts';
import type { CollationContext } from '../../../model/collations.ts';
import { concernText, needsReindex } from '../../../model/fitness.ts';
import { isNeverLeader } from '../../../model/tags.ts';

/** What the adapter needs to judge the collations of the member `me`. A standby cluster can rebuild nothing, so it is exempt. */
export function collationContext({ members, leader, config }: ClusterView, me: string): CollationContext {
  const others = members.filter(({ name, data }) => name !== me && data.state === 'running');
  const primary = others.find(({ name, data }) => name === leader?.name && data.role === 'primary')?.data;
  return {
    isEnabled: config.value?.reindexOnCollationChange !== false && config.value?.standbyCluster === undefined,
    isPaused: config.value?.paused === true,
    primary: primary && { libraries: primary.kornak?.sortLibraries, state: stateOf(primary) },
    ownTerm: leader?.name === me ? leader.term : undefined,
    hasSuccessor: others.some(({ data }) => !needsReindex(data) && !isNeverLeader(data.tags)),
  };
}

function stateOf(primary: MemberData): NonNullable<CollationContext['primary']>['state'] {
  if (needsReindex(primary)) return 'closed';
  return concernText(primary, 'collation') === undefined ? 'matching' : 'mismatched';
}
