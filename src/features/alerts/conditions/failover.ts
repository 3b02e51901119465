import { failoverChain, lastRoleChange, type StoredEvent } from '../../../core/explain/failover-chain.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { clusterVerdict, type Verdict } from './finding.ts';

export interface FailoverInput {
  readonly view: ClusterView;
  /** Called only if the last promotion is recent. */
  readonly events: () => readonly StoredEvent[];
  readonly nowMs: number;
  readonly windowMs: number;
}

/** The history tells that a promotion happened, and the events tell whether it was planned. Patroni records no events. */
export function failoverVerdict({ view, events, nowMs, windowMs }: FailoverInput): Verdict {
  const none = clusterVerdict('failover', undefined);
  const { at = '', newLeader, timeline: ended = 0 } = view.history.value?.at(-1) ?? {};
  const atMs = Date.parse(at);
  if (newLeader === undefined || !(Math.abs(nowMs - atMs) < windowMs)) return none;
  const isPatroni = view.members.some(({ name, data }) => name === newLeader && data.kornak === undefined);
  const previous = isPatroni ? 'the previous primary' : unplannedFrom(events(), newLeader, atMs);
  if (previous === undefined) return none;
  const summary = `${newLeader} took over from ${previous} at ${new Date(atMs).toISOString()}`;
  const event = `${view.initialize.value ?? ''}/${ended}`;
  return { ...none, findings: [{ alert: 'failover', member: '', summary, event }] };
}

/** The replaced leader. Undefined after a switchover or a bootstrap, and if the same member became primary again. */
function unplannedFrom(events: readonly StoredEvent[], leader: string, atMs: number): string | undefined {
  // A restarted agent acquires its lock again, which is not the promotion in question.
  const relevant = events.filter(({ kind, wallMs }) => kind !== 'leader.acquired' || wallMs <= atMs);
  const change = lastRoleChange(relevant, leader);
  if (change?.taken.member !== leader) return undefined;
  const { isSwitchover, previous } = failoverChain(change);
  return isSwitchover || previous === leader ? undefined : previous;
}
