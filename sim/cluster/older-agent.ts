// An agent that knows nothing of damaged pages, as in version 0.6.0.
import { decide } from '../../src/core/decide/decide.ts';
import type { KornakCapabilities, Member, MemberData } from '../../src/core/model/cluster.ts';
import { DAMAGE_CAPABILITY } from '../../src/core/model/fitness.ts';
import type { Observation } from '../../src/core/model/observation.ts';
import type { Decide } from '../mutant/mutant.ts';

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

const withoutCapability: KeyChange = ({ can }) => ({ can: can.filter((each) => each !== DAMAGE_CAPABILITY) });

export const decideWithoutDamage: Decide = (observation, memory) => {
  const made = decide(
    withChangedKeys(observation, ({ concerns }) => (concerns === undefined ? {} : { concerns: [] })),
    memory,
  );
  const { publish } = made.plan;
  return publish === undefined
    ? made
    : { ...made, plan: { ...made.plan, publish: changedKey(publish, withoutCapability) } };
};
