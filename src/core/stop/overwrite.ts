// Whether a restore may delete a member's data to make room, and the write with which it asks that member to stop.
import { RESTORE_ERRORS } from '../../errors/features/restore.ts';
import type { Problem } from '../../errors/problem.ts';
import { containsName, syncSetOf } from '../election/sync-set.ts';
import type { ClusterView, Member } from '../model/cluster.ts';
import { isKeptForUndo } from '../model/restore.ts';
import type { RuleId } from '../model/rule.ts';
import { isNeverLeader } from '../model/tags.ts';
import { WAL_PROBLEMS } from '../model/wal-report.ts';
import { type StopState, type StopWrite, whyLost, write } from './writes.ts';

/** The rule by which an agent leaves its data directory to a restore, while the other members keep running. */
export const STAYS_DOWN_ALONE: RuleId = 'Q08';

export function isInSync(view: ClusterView, member: string): boolean {
  return containsName(syncSetOf(view), member);
}

/** Undefined if another member is known to have all that this one has. It must still leave /sync. */
export function whyNotOverwritable(view: ClusterView, member: string): Problem | undefined {
  const reason = obstacleIn(view, member);
  return reason === undefined ? undefined : RESTORE_ERRORS.cannotOverwrite({ member, reason });
}

function dataOf({ members }: ClusterView, member: string | undefined): Member['data'] | undefined {
  return members.find(({ name }) => name === member)?.data;
}

function obstacleIn(view: ClusterView, member: string): string | undefined {
  const leader = view.leader?.name;
  if (leader === member) return 'it is the leader';
  const wal = dataOf(view, member)?.kornak?.wal?.state;
  if (wal === 'ahead' || wal === 'held') return WAL_PROBLEMS[wal];
  if (mayHaveDiverged(view, member)) return 'it is not streaming, and may have commits that the leader lacks';
  return isHealthyPrimary(dataOf(view, leader)) ? undefined : obstacleWithoutPrimary(view, member);
}

function isHealthyPrimary(data: Member['data'] | undefined): boolean {
  return data?.role === 'primary' && data.state === 'running' && hasIntactData(data);
}

function isBeingOverwritten({ restore }: ClusterView, member: string): boolean {
  const run = restore?.value?.run;
  return run?.overwrites === true && run.member === member;
}

function hasIntactData(data: Member['data'] | undefined): boolean {
  if (data === undefined || data.role === 'uninitialized') return false;
  // A server that cannot start alternates between `starting` and `start failed`.
  if (data.state !== 'running' && data.state !== 'stopped') return false;
  // A missing tablespace or WAL directory is also published as `failing`.
  const unfit = data.kornak?.unfit;
  if (unfit === 'failing' || unfit === 'stalled') return false;
  const wal = data.kornak?.wal?.state;
  return wal !== 'lost' && wal !== 'unreadable' && wal !== 'incomplete';
}

/** A member with data that does not stream from the primary may have diverged, unless the restore stopped it. */
function mayHaveDiverged(view: ClusterView, member: string): boolean {
  if (isBeingOverwritten(view, member)) return false;
  const own = dataOf(view, member);
  const hasPrimary = dataOf(view, view.leader?.name)?.role === 'primary';
  return hasPrimary && own?.role !== 'uninitialized' && own?.replicationState !== 'streaming';
}

function isOnOlderTimeline(view: ClusterView, member: string): boolean {
  const own = dataOf(view, member)?.timeline;
  if (own === undefined || isBeingOverwritten(view, member)) return false;
  const hasEnded = view.history.value?.some(({ timeline }) => timeline >= own) ?? false;
  return hasEnded || view.members.some(({ data }) => (data.timeline ?? 0) > own);
}

function obstacleWithoutPrimary(view: ClusterView, member: string): string | undefined {
  const last = view.term.value?.name;
  if (last === member) return 'it was the last leader';
  if (isInSync(view, member)) return 'it is in /sync, and no healthy primary is running that could remove it';
  if (isOnOlderTimeline(view, member)) return 'it is on an older timeline, and may have commits that the others lack';
  const hasData = (name: string | undefined): boolean => hasIntactData(dataOf(view, name));
  const { voters, quorum } = view.sync.value;
  if (hasData(last) || voters.filter((name) => hasData(name)).length > quorum) return undefined;
  return 'no other member is known to have the latest commits';
}

/** The member to suggest. One outside /sync is preferred, because commits do not depend on it. */
export function memberToOverwrite(view: ClusterView): string | undefined {
  const isUsable = (member: Member): boolean =>
    !isNeverLeader(member.data.tags) && !isKeptForUndo(member) && obstacleIn(view, member.name) === undefined;
  const names = view.members.filter(isUsable).map(({ name }) => name);
  return names.find((name) => !isInSync(view, name)) ?? names[0];
}

/** Has no effect once the whole cluster is being stopped. */
export function requestOverwrite(state: StopState): StopWrite {
  const { view, request } = state;
  const problem = whyLost(view, request) ?? whyNotOverwritable(view, request.member);
  if (problem !== undefined) return { kind: 'refused', problem };
  const record = view.restore?.value;
  if (record?.run?.phase !== 'preparing' || record.run.overwrites === true) return { kind: 'none' };
  return write(state, { ...record, run: { ...record.run, overwrites: true } });
}
