// What an operator can do now to end an outage, given a recovery plan. Each piece of advice must be one that the agents accept.
import { unguardedLeaderOf } from '../election/unguarded.ts';
import type { ClusterView, MemberData } from '../model/cluster.ts';
import { hasLostFiles } from '../model/fitness.ts';
import type { RecoveryFacts, RecoveryPlan } from './recovery-plan.ts';

/**
 * promote: run a manual failover. start: repair what keeps PostgreSQL down. untag: allow the member to lead.
 * await: bring back the plan's unseen members instead of promoting this one.
 * open: promote a standby that accepts no connections with pg_ctl. compare: first find which of the plan's rivals has the most WAL.
 */
export interface RecoveryAdvice {
  readonly kind: 'promote' | 'start' | 'untag' | 'await' | 'open' | 'compare';
  readonly member: string;
}

/** The agent keeps this member's server down, and starts it only if a manual failover names the member. */
export function awaitsManualFailover(data: MemberData | undefined): boolean {
  return hasLostFiles(data) || data?.kornak?.wal?.state === 'lost';
}

/** Undefined if an intact primary is running, if etcd is unreachable, or if no member that answered has data. */
export function recoveryAdvice(
  plan: RecoveryPlan,
  all: readonly RecoveryFacts[],
  view: ClusterView | undefined,
): RecoveryAdvice | undefined {
  if (view === undefined) return undefined;
  const chosen = all.find(({ name }) => name === (plan.winner ?? plan.fallback?.name));
  return manualAdvice(plan, chosen, view) ?? usualAdvice(plan, chosen, view);
}

function manualAdvice(
  { rivals = [], unseen }: RecoveryPlan,
  chosen: RecoveryFacts | undefined,
  view: ClusterView,
): RecoveryAdvice | undefined {
  // Unlike a failover, pg_ctl does not check that no other primary runs.
  if (view.leader !== undefined || unguardedLeaderOf(view) !== undefined || unseen !== undefined) return undefined;
  if (rivals[0] !== undefined) return { kind: 'compare', member: rivals[0] };
  return chosen?.promoteCommand === undefined ? undefined : { kind: 'open', member: chosen.name };
}

function usualAdvice(
  { tagged, unseen }: RecoveryPlan,
  chosen: RecoveryFacts | undefined,
  view: ClusterView,
): RecoveryAdvice | undefined {
  // A leader that has not answered may be serving.
  if (chosen === undefined)
    return tagged && view.leader === undefined ? { kind: 'untag', member: tagged.name } : undefined;
  const { name: member, server } = chosen;
  if (server === 'primary' && tagged !== undefined) return { kind: 'untag', member: tagged.name };
  if (needsStart(chosen, view)) return { kind: 'start', member };
  return view.leader === undefined ? { kind: unseen === undefined ? 'promote' : 'await', member } : undefined;
}

function needsStart({ name, server }: RecoveryFacts, view: ClusterView): boolean {
  if (server !== 'down') return server === 'starting';
  return !awaitsManualFailover(view.members.find((member) => member.name === name)?.data);
}
