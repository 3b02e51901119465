import { containsName } from '../../../election/sync-set.ts';
import { leaderMember } from '../../../layout/decode-cluster.ts';
import { LOGIN_PURPOSES, type LoginTarget } from '../../../model/fitness.ts';
import type { Observation } from '../../../model/observation.ts';
import { known } from '../../../model/seen.ts';
import { flagOf, isNeverLeader } from '../../../model/tags.ts';
import { effectiveConfig } from '../../../settings/effective-config.ts';
import { upstreamOf } from '../../../topology/upstream.ts';

/** The logins that this member needs to follow the leader, or any successor. A replica that is not replaying may have old passwords. */
export function loginTargets({ cluster, self }: Observation): readonly LoginTarget[] {
  const view = known(cluster);
  if (view?.config.value === undefined || flagOf(self.tags?.['nostream']) === true) return [];
  const { usePgRewind } = effectiveConfig(view.config.value, self.overrides);
  const purposes = LOGIN_PURPOSES.filter((purpose) => usePgRewind || purpose !== 'rewind');
  return view.members.flatMap(({ name, data }) => {
    const address = upstreamOf(data.connUrl);
    if (name === self.name || address === undefined || data.state !== 'running') return [];
    const isCurrent = data.replicationState === 'streaming' && data.kornak?.replayStall === undefined;
    const isCandidate = (isCurrent || containsName(view.sync.value.voters, name)) && !isNeverLeader(data.tags);
    const mayLead = name === view.leader?.name || isCandidate;
    return mayLead ? purposes.map((purpose) => ({ purpose, server: name, address })) : [];
  });
}

/** The leader, if it is running as the primary and this standby does not stream. It soon decides whether to continue without its standbys. */
export function unreachedLeader({ cluster, postgres }: Observation): string | undefined {
  const view = known(cluster);
  const sql = known(postgres.sql);
  const leader = view && leaderMember(view);
  if (sql?.kind !== 'standby' || sql.upstream === undefined || sql.receiver !== undefined) return undefined;
  return leader?.data.state === 'running' && leader.data.role === 'primary' ? leader.name : undefined;
}
