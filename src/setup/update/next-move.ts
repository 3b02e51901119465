// Decides how a host's turn goes on, in a cluster that may have changed since the plan was made. It does no I/O.
import { type AskedMember, configOf, isFollowing, lockHolder } from '../../client/planned-work/facts.ts';
import { hasFinding, stops } from '../../client/planned-work/findings.ts';
import { successorsOf } from '../../client/planned-work/successors.ts';
import { whyNotReady } from '../../client/planned-work/verdict.ts';
import type { ClusterSpec, Host } from '../cluster-file/cluster-spec.ts';
import type { HostCheck } from '../plan/update-steps.ts';
import { type Health, hostDowntime, hostObstacle } from './host-verdict.ts';

export type Move =
  | { readonly kind: 'continue' }
  | { readonly kind: 'wait'; readonly reason: string }
  | { readonly kind: 'switchover'; readonly candidates: readonly string[] }
  /** Only PostgreSQL, and only if it still has this role. */
  | { readonly kind: 'restart'; readonly role: 'primary' | 'replica' };

export function nextMove(host: Host, check: HostCheck, spec: ClusterSpec, health: Health): Move {
  const { mayLead, isOutdated } = check;
  const reason = whyWait(host, check, spec, health);
  const own = health.members.find(({ name }) => name === host.name);
  // In a healthy cluster, the planned restart comes next.
  const isHeldUp = reason !== undefined || (own !== undefined && !mayLead && !isFollowing(own, health));
  const repair = isOutdated === true && isHeldUp ? repairOf(host.name, health) : undefined;
  return repair ?? plannedMove(reason, !mayLead && own === lockHolder(health), health);
}

function whyWait(host: Host, { caution, stopped }: HostCheck, spec: ClusterSpec, health: Health): string | undefined {
  return hostObstacle({ caution, host }, spec, health)?.reason ?? hostDowntime(host, stopped, spec, health)[0];
}

function plannedMove(reason: string | undefined, mustHandOver: boolean, health: Health): Move {
  if (reason !== undefined) return { kind: 'wait', reason };
  if (!mustHandOver) return { kind: 'continue' };
  return handOver(health) ?? { kind: 'wait', reason: 'it has become the primary, and no replica can take over' };
}

/**
 * How to load the new packages into a server whose turn is held up while it runs the old ones. It may be unable to load its
 * libraries, so this does not wait for the rest of the cluster. It does wait for a leader, because an election may need this member.
 */
export function repairOf(name: string, health: Health): Move | undefined {
  const leader = lockHolder(health);
  const own = health.members.find((member) => member.name === name);
  if (leader === undefined || whyNotReady(leader, health) !== undefined || own?.status?.state !== 'running')
    return undefined;
  if (configOf(health).paused || health.findings.some((finding) => stops(finding, 'attended'))) return undefined;
  return own === leader ? (handOver(health) ?? primaryRepair(name, health)) : replicaRepair(own, health);
}

function handOver(health: Health): Move | undefined {
  const ready = successorsOf(health).filter((member) => whyNotReady(member, health) === undefined);
  return ready.length === 0 ? undefined : { kind: 'switchover', candidates: ready.map(({ name }) => name) };
}

/** Restarts a primary in place only if its sessions fail, and no successor is on its way. */
function primaryRepair(name: string, health: Health): Move | undefined {
  const isAlone = successorsOf(health).every(({ status }) => status === undefined);
  return isAlone && hasFinding(health, 'library_unloadable', name) ? { kind: 'restart', role: 'primary' } : undefined;
}

/** Restarts a replica that does not stream, or one that fails its sessions while no other could replace the primary. */
function replicaRepair(own: AskedMember, health: Health): Move | undefined {
  const hasSpare = successorsOf(health).some((member) => member !== own && isFollowing(member, health));
  const isDue = !isFollowing(own, health) || (!hasSpare && hasFinding(health, 'library_unloadable', own.name));
  return isDue ? { kind: 'restart', role: 'replica' } : undefined;
}
