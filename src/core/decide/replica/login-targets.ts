import { LOGIN_PURPOSES, type LoginTarget } from '../../model/fitness.ts';
import type { Observation } from '../../model/observation.ts';
import { known } from '../../model/seen.ts';
import { flagOf, isNeverLeader } from '../../model/tags.ts';
import { upstreamOf } from './upstream.ts';
import { effectiveConfig } from '../../settings/effective-config.ts';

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
    const mayLead = name === view.leader?.name || (isCurrent && !isNeverLeader(data.tags));
    return mayLead ? purposes.map((purpose) => ({ purpose, server: name, address })) : [];
  });
}
