// Decides from the cluster's keys what is expected of a member. It does no I/O.
import { followsLeader, isRunningPrimary, promotableStandbys } from '../../client/members/roles.ts';
import { leaderMember } from '../../core/layout/decode-cluster.ts';
import type { ClusterView, Member } from '../../core/model/cluster.ts';

const REPLAY_BEHIND_BYTES = 64n * 2n ** 20n;

/** The primary whose buffers this replica could read now. There is none once its stream has ended, as in an election. */
export function sourceFor(name: string, view: ClusterView): Member | undefined {
  const leader = leaderMember(view);
  const own = view.members.find((member) => member.name === name);
  if (own === undefined || leader?.name === name || !followsLeader(own.data)) return undefined;
  return isRunningPrimary(leader?.data) && leader?.data.kornak !== undefined ? leader : undefined;
}

/** A synchronous standby, or the target of a scheduled switchover. In asynchronous mode, any eligible replica may win. */
export function isLikelySuccessor(name: string, view: ClusterView): boolean {
  const own = promotableStandbys(view).find((member) => member.name === name);
  const { candidate, site } = view.failover.value ?? {};
  if (candidate === name) return true;
  if (own === undefined) return false;
  if (view.config.value?.synchronousMode === 'off' || (site !== undefined && own.data.site === site)) return true;
  return view.sync.value.voters.some((voter) => voter.toLowerCase() === name.toLowerCase());
}

export function isReplayBehind(name: string, view: ClusterView | undefined): boolean {
  const { receiveLsn, replayLsn } = view?.members.find((member) => member.name === name)?.data ?? {};
  return receiveLsn !== undefined && replayLsn !== undefined && receiveLsn - replayLsn > REPLAY_BEHIND_BYTES;
}

/** When this leader is scheduled to stop, in milliseconds since the epoch. */
export function scheduledStopMs(name: string, view: ClusterView | undefined): number | undefined {
  if (view?.leader?.name !== name || view.config.value?.paused === true) return undefined;
  const times = [view.failover.value?.scheduledAt, restartTimeOf(leaderMember(view))]
    .map((time) => (typeof time === 'string' ? Date.parse(time) : Number.NaN))
    .filter(Number.isFinite);
  return times.length === 0 ? undefined : Math.min(...times);
}

/** A restart that is only for pending settings does not count while there are none. */
function restartTimeOf(member: Member | undefined): unknown {
  const { scheduledRestart = {}, pendingRestart = false } = member?.data ?? {};
  return scheduledRestart['restart_pending'] === true && !pendingRestart ? undefined : scheduledRestart['schedule'];
}
