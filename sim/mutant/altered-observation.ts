// Changes to what the core observes, from which mutants are built.
import type { Member } from '../../src/core/model/cluster.ts';
import type { Observation } from '../../src/core/model/observation.ts';

export function withPostgres(seen: Observation, change: Partial<Observation['postgres']>): Observation {
  return { ...seen, postgres: { ...seen.postgres, ...change } };
}

export function withMembers(seen: Observation, change: (member: Member) => Member): Observation {
  const { cluster } = seen;
  if (cluster.kind !== 'seen') return seen;
  const members = cluster.value.members.map((member) => change(member));
  return { ...seen, cluster: { ...cluster, value: { ...cluster.value, members } } };
}

export function withoutReports(
  seen: Observation,
  ...fields: readonly ('concerns' | 'healing' | 'refusedLogins')[]
): Observation {
  const erased = Object.fromEntries(fields.map((field) => [field, undefined]));
  return withMembers(seen, ({ data, ...member }) => ({
    ...member,
    data: data.kornak === undefined ? data : { ...data, kornak: { ...data.kornak, ...erased } },
  }));
}
