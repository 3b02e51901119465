// Whether an operation may stop the whole cluster, and whether the cluster has stopped.
import { RESTORE_ERRORS } from '../../errors/features/restore.ts';
import { HA_ERRORS } from '../../errors/ha.ts';
import type { Problem } from '../../errors/problem.ts';
import { slotNameOf } from '../basics/slot-name.ts';
import type { ClusterView } from '../model/cluster.ts';
import { unfinishedRestore } from '../model/restore.ts';
import type { RuleId } from '../model/rule.ts';
import { isNeverLeader } from '../model/tags.ts';

/** The member that stops the cluster. It leads if it commits new data. */
export interface Requester {
  readonly member: string;
  /** Absent for a restore. etcd forgets a member that stays away, so any other operation must name all members, or accept `'any'`. */
  readonly other?: { readonly kind: string; readonly members: readonly string[] | 'any' } | undefined;
}

type Obstacle = readonly [reason: string, remedy: string];

/** The rule by which an agent keeps PostgreSQL stopped, with no job running and no failsafe grant in effect. */
export const STAYS_DOWN: RuleId = 'Q30';
/** For a last leader that did not record the length of its lease. */
const DEFAULT_TTL_MS = 30_000;

/** `resumable` is the operation that the member can continue. One whose member or journal is gone can be replaced by its own kind. */
export function whyNotStoppable(view: ClusterView, by: Requester, resumable: string | undefined): Problem | undefined {
  const run = unfinishedRestore(view);
  if (run === undefined) return whyNotReady(view, by);
  const canResume = run.member === by.member ? run.id === resumable : isPresent(view, run.member);
  if (!canResume && run.kind === by.other?.kind) return whyNotReady(view, by);
  return run.kind === undefined ? RESTORE_ERRORS.unfinished(run) : HA_ERRORS.stopTaken({ ...run, kind: run.kind });
}

export function whyNotReady(view: ClusterView, by: Requester): Problem | undefined {
  const obstacle = obstacleIn(view, by.member) ?? unawareMember(view, by);
  if (obstacle === undefined) return undefined;
  const [reason, remedy] = obstacle;
  return by.other === undefined
    ? RESTORE_ERRORS.clusterNotReady({ reason, remedy })
    : HA_ERRORS.cannotStop({ kind: by.other.kind, reason, remedy });
}

function obstacleIn({ config, members, unguarded }: ClusterView, me: string): Obstacle | undefined {
  if (config.value?.standbyCluster !== undefined)
    return ['it is a standby cluster', 'do this on the cluster that it follows, or promote it first'];
  if (config.value?.paused === true) return ['it is in maintenance mode', 'run "kornakctl resume" first'];
  const marked = unguarded[0]?.name;
  if (marked !== undefined)
    return [
      `${marked} may still be running as an unguarded primary`,
      `start its agent; if its host is lost, delete kornak/unguarded/${marked} in etcd`,
    ];
  if (isNeverLeader(members.find(({ name }) => name === me)?.data.tags))
    return [`${me} may not become the leader`, 'choose another member with --member'];
  return undefined;
}

/** A restore must work when members are lost, so only the other operations are refused because of an absent one. */
function unawareMember(view: ClusterView, { other }: Requester): Obstacle | undefined {
  const patroni = view.members.find(({ data }) => data.kornak === undefined)?.name;
  if (patroni !== undefined)
    return [
      `${patroni} runs Patroni, which would not stop for it`,
      `migrate ${patroni} to Kornak${other === undefined ? ', or stop it' : ''}`,
    ];
  const absent = other === undefined || other.members === 'any' ? undefined : absentMember(view, other.members);
  if (absent === undefined) return undefined;
  return [`${absent} is not running, so its version is unknown`, `start the agent of ${absent}, or remove that member`];
}

/** A member that etcd still names, and whose agent is not running. */
export function absentMember(view: ClusterView, expected: readonly string[]): string | undefined {
  const { members, sync, failsafe, term, status } = view;
  const named = [...expected, ...sync.value.voters, ...Object.keys(failsafe.value ?? {}), term.value?.name];
  return (
    named.find((name) => name !== undefined && !isPresent(view, name)) ??
    status.retainSlots.find((slot) => !members.some(({ name }) => slotNameOf(name) === slot))
  );
}

function isPresent({ members }: ClusterView, member: string): boolean {
  return members.some(({ name }) => name === member);
}

/** Since when the requester has seen no leader lock, and no new term. */
export interface Vacancy {
  readonly term: number;
  readonly sinceMs: number;
}

export function vacancyAt(view: ClusterView, nowMs: number, before: Vacancy | undefined): Vacancy | undefined {
  if (view.leader !== undefined) return undefined;
  return before?.term === view.term.revision ? before : { term: view.term.revision, sinceMs: nowMs };
}

/** Undefined once no primary can be running. `isStoppedHere`: the rule is `STAYS_DOWN`, and PostgreSQL has no process left. */
export function awaitedForStop(
  view: ClusterView,
  { member, isStoppedHere, vacantMs }: { member: string; isStoppedHere: boolean; vacantMs: number },
): string | undefined {
  if (view.leader !== undefined) return `${view.leader.name} to release the leader lock`;
  const marked = view.unguarded[0]?.name;
  if (marked !== undefined) return `${marked}, which may be running as an unguarded primary`;
  if (!isStoppedHere) return `${member} to stop`;
  const silent = silentLeader(view, member);
  const leaseMs = view.term.value?.grantedTtlMs ?? DEFAULT_TTL_MS;
  return silent !== undefined && vacantMs < leaseMs ? `the lease of ${silent} to expire` : undefined;
}

/** The last leader, unless it is this member or has reported its stop. */
export function silentLeader({ term, members }: ClusterView, me: string): string | undefined {
  const last = term.value?.name;
  const hasStopped = members.some(
    ({ name, data, modRevision }) => name === last && data.state === 'stopped' && modRevision > term.revision,
  );
  return last === me || hasStopped ? undefined : last;
}
