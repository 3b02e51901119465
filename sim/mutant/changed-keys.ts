import type { KornakCapabilities, Member, MemberData } from '../../src/core/model/cluster.ts';
import type { Observation } from '../../src/core/model/observation.ts';

export type KeyChange = (kornak: KornakCapabilities) => Partial<KornakCapabilities>;

function changedKey(data: MemberData, change: KeyChange): MemberData {
  return data.kornak === undefined ? data : { ...data, kornak: { ...data.kornak, ...change(data.kornak) } };
}

/** Alters what an agent sees in the members' keys. */
export function withChangedKeys(observation: Observation, change: KeyChange): Observation {
  const { cluster } = observation;
  if (cluster.kind !== 'seen') return observation;
  const changed = (member: Member): Member => ({ ...member, data: changedKey(member.data, change) });
  return {
    ...observation,
    cluster: { ...cluster, value: { ...cluster.value, members: cluster.value.members.map(changed) } },
  };
}
