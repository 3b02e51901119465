// Decides what a migration may do next, from its record and from what the members report.
import { type IdentifiedMember, namesRunning } from '../../client/members/identify.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import type { Migration } from '../../core/model/migration.ts';
import { MIGRATE_ERRORS } from '../../errors/features/migrate.ts';
import type { Problem } from '../../errors/problem.ts';

export interface MigrationState {
  readonly migration: Migration;
  readonly revision: number;
  readonly view: ClusterView;
  readonly members: readonly IdentifiedMember[];
}

/** Undefined unless PostgreSQL is running. */
export function roleOf({ status }: IdentifiedMember): string | undefined {
  return status?.state === 'running' ? status.role : undefined;
}

export function whyNotRunning(member: IdentifiedMember): string | undefined {
  if (member.agent === undefined) return `its REST API does not answer (${member.why})`;
  return roleOf(member) === undefined ? 'PostgreSQL is not running' : undefined;
}

/** How a running member differs from the record. A replica may be on an older timeline while it replays. */
export function roleChange({ leader, timeline, systemId }: Migration, member: IdentifiedMember): string | undefined {
  const { name, status } = member;
  const role = roleOf(member);
  if (role === undefined) return undefined;
  if (status?.systemId !== systemId) return `${name} has another system identifier`;
  if ((role === 'primary') !== (name === leader)) return `${name} is running as a ${role}`;
  const current = status.timeline ?? timeline;
  return current > timeline ? `${name} is on timeline ${current} instead of ${timeline}` : undefined;
}

function whyNotJoined({ migration, view }: MigrationState, { name }: IdentifiedMember): string | undefined {
  if (!view.members.some((member) => member.name === name && member.data.state === 'running'))
    return 'its agent has not registered in this etcd';
  return name === migration.leader && view.leader?.name !== name ? 'it has not acquired the leader lock' : undefined;
}

/** Until the primary's Patroni holds the lock in the old store again, a resume would start an election there. */
function whyNotBack({ status }: IdentifiedMember): string | undefined {
  return status?.isUnlocked === true ? 'Patroni does not see a leader yet' : undefined;
}

function memberObstacle(
  state: MigrationState,
  without: readonly string[],
  agent: 'Kornak' | 'Patroni',
): Problem | undefined {
  const { migration, members } = state;
  const wrong = without.find((name) => name === migration.leader || !Object.hasOwn(migration.members, name));
  if (wrong !== undefined) return MIGRATE_ERRORS.notAReplica({ name: wrong });
  const detail = members.flatMap((member) => roleChange(migration, member) ?? []).join('; ');
  if (detail !== '') return MIGRATE_ERRORS.rolesChanged({ detail });
  for (const member of members.filter(({ name }) => !without.includes(name))) {
    const reason = whyNotRunning(member) ?? (agent === 'Kornak' ? whyNotJoined(state, member) : whyNotBack(member));
    if (reason !== undefined) return MIGRATE_ERRORS.unaccounted({ name: member.name, reason, agent });
  }
  return undefined;
}

/** `without` names replicas that the operator has given up. */
export function finishObstacle(state: MigrationState, without: readonly string[] = []): Problem | undefined {
  const { phase } = state.migration;
  if (phase === 'pausing') return MIGRATE_ERRORS.interrupted({ command: 'start' });
  if (phase === 'aborting') return MIGRATE_ERRORS.interrupted({ command: 'abort' });
  if (phase === 'aborted') return MIGRATE_ERRORS.aborted();
  if (phase === 'finished') return undefined;
  const names = namesRunning('patroni', state.members).join(', ');
  return names === '' ? memberObstacle(state, without, 'Kornak') : MIGRATE_ERRORS.patroniRuns({ names });
}

export function abortObstacle(state: MigrationState, without: readonly string[]): Problem | undefined {
  const { migration, members, view } = state;
  if (migration.phase === 'finished') return MIGRATE_ERRORS.finished();
  // The key of a stopped agent remains until its lease expires.
  const replaced = namesRunning('patroni', members);
  const registered = view.members.map(({ name }) => name).filter((name) => !replaced.includes(name));
  const names = [...new Set([...namesRunning('kornak', members), ...registered])].join(', ');
  if (names !== '') return MIGRATE_ERRORS.kornakRuns({ names });
  // Before the copy, only Patroni can have changed a role.
  return migration.phase === 'moving' ? memberObstacle(state, without, 'Patroni') : undefined;
}

/** What the operator has left to do on a member. */
export function remainingStep(state: MigrationState, member: IdentifiedMember): string | undefined {
  const { phase } = state.migration;
  if (phase === 'finished') return member.agent === 'patroni' ? 'stop and mask Patroni' : undefined;
  if (phase !== 'moving') return member.agent === 'kornak' ? 'stop and disable Kornak' : undefined;
  if (member.agent === undefined) return 'start Kornak once every Patroni has stopped';
  if (member.agent === 'kornak')
    return roleChange(state.migration, member) ?? whyNotRunning(member) ?? whyNotJoined(state, member);
  return member.status?.isPaused === true
    ? 'stop and mask Patroni'
    : 'Patroni is not paused; run "kornakctl migrate start" again';
}
