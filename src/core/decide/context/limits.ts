import { backOffMs } from '../../model/back-off.ts';
import { SLOW_WORK_MS } from '../../model/long-work.ts';

/** Timeouts, intervals and retry limits of the decision rules. Times are in milliseconds. */
export const LIMITS = {
  /** How long a candidate waits for the votes of running members. */
  voteWaitMs: 1_000,
  /** The same wait for a live member that may be ahead or has a higher failover_priority. */
  rivalWaitMs: 4_000,
  /** How long a member whose WAL is in doubt waits for the position of a member that does not answer. */
  absentWalMs: 5_000,
  /** The same wait for a member whose agent answers. One that makes progress gets `primary_start_timeout`. */
  startingWalMs: 30_000,
  /** Fetching WAL from another standby is given up after this long without progress. */
  fetchStalledMs: 10_000,
  checkWalMs: SLOW_WORK_MS,
  /** How long an inspection of the last leader's PostgreSQL is valid for a takeover. */
  inspectionFreshMs: 3_000,
  /** After this long without a primary, members log a warning. */
  outageNoticeMs: 10_000,
  /** How long a better candidate has to acquire the leader lock before the next one may. */
  betterWaitMs: 2_000,
  /** How long the candidate named by a switchover has to acquire the leader lock. */
  namedCandidateWaitMs: 3_000,
  /** For this long in each phase of a change of leader, members put off work that the successor does not need. */
  successorFirstMs: 500,
  /** How long a former primary stays down after its successor has acquired the lock, unless it is needed as a standby. */
  firstCommitsMs: 1_500,
  /** How long a named candidate that is not in /sync waits for the members that are. */
  outsiderWaitMs: 15_000,
  /** A leader may be suspected after this long without a sign of life: three heartbeats. */
  silentLeaderMs: 750,
  /** Refused connections to the leader's host are sufficient evidence for this long. After that, the age of its lease decides. */
  refusedMs: 1_000,
  /**
   * The lease renewal interval. An outage then begins with most of the lease left, and a missed renewal shows that the
   * leader is down.
   */
  renewMs: 1_000,
  /** A leader without etcd and its synchronous standbys fails its health checks after this. It is longer than an etcd election. */
  isolatedMs: 3_500,
  /** It suspends its postmaster once it has asked those standbys for this long, without an answer or a confirmation. */
  suspendMs: 700,
  /** A leader is replaced in any state once its lease has not been renewed for this long and nothing on its host answers. */
  abandonedMs: 3_000,
  /** Only a reply from etcd at most this old can show that a renewal is overdue. */
  leaseReportedMs: 1_500,
  /** WAL received within this time shows that the leader is still writing. */
  streamingMs: 1_000,
  /** A server process that has not reloaded synchronous_standby_names for this long is reported. */
  unreadMs: 3_000,
  /** The interval between status requests to other members, while their status matters. */
  probeEveryMs: 1_000,
  /** How long the candidates of a switchover may take to answer before PostgreSQL is stopped. */
  candidateAnswerMs: 2_000,
  /** How long a switchover without a named candidate waits for replay on the best one before it accepts a lower priority. */
  preferredReplayMs: 5_000,
  /** Timeout of the checkpoint before a switchover, which only shortens the shutdown. */
  checkpointFirstMs: 30_000,
  /** After a crash, how long the leader waits for its synchronous standbys to answer before it restarts PostgreSQL. */
  crashAnswerMs: 1_000,
  /** After a crash, how long the former leader leaves the leader lock to its synchronous standbys. */
  crashAsideMs: 2_000,
  /** The interval between status requests to the synchronous standbys while the primary restarts. */
  crashProbeMs: 250,
  /** After the crash of a backend, a handover must save the replay of at least this much WAL. */
  shortRecoveryBytes: 64 * 2 ** 20,
  /** How long a primary whose WAL could not be checked waits for etcd before it recovers in place. */
  uncheckedWalMs: 10_000,
  /** What a restart costs besides its replay, as an amount of WAL. */
  restartCostBytes: 16 * 2 ** 20,
  /** A rewind waits until the leader has run for this long after a crash, but no longer than the maximum. */
  stableLeaderMs: 15_000,
  stableLeaderMaxMs: 600_000,
  /** With more WAL than this to replay, a promotion is not immediate. */
  replayAheadBytes: 16_777_216n,
  /** How long the old leader stays out of the election after a switchover. */
  switchedAwayMs: 10_000,
  /** How long a stopped leader waits for its candidate to have received the shutdown checkpoint. */
  handOverMs: 5_000,
  /** PostgreSQL must serve within this time of acquiring the leader lock, or the lock is released. */
  takeUpMs: 60_000,
  /** How long the server of a finished bootstrap may run without the leader lock before it is fenced. */
  firstLockMs: 10_000,
  /** How long a new member waits for its replication slot on the leader before it clones anyway. */
  slotWaitMs: 5_000,
  /** How long a member stays out of the election after a failed promotion. At least `betterWaitMs`. */
  othersFirstMs: 5_000,
  /** How long a standby that was started without the current leader may take to come up, unless it makes progress. */
  startAloneMs: 10_000,
  /** How long a restart waits for a configuration change to be tested. The test may wait a minute for another member's. */
  settingsTestMs: 90_000,
  /** Time for PostgreSQL to load tested settings and report whether they need a restart. */
  settingsLoadMs: 2_000,
  /** A scheduled switchover is stale once it is overdue by this multiple of `loop_wait`. */
  staleScheduleLoops: 1.5,

  /** Server and storage problems that end sooner than this are not reported. */
  troubleReportedMs: 2_000,
  /** The multiple of `health_timeout` for which a server may ignore new connections while existing sessions still write WAL. */
  patienceWhileServing: 3,
  /** How long the remaining processes of a dead postmaster have to exit by themselves. */
  leftoversMs: 200,
  /** A killed process is gone after this time, unless it is in uninterruptible sleep. */
  killedByMs: 1_000,
  /** The free space that a member needs to be worth a handover: four WAL segments. */
  roomMiB: 64,
  /** The interval between attempts to hand over because of a full disk. */
  handOverAgainMs: 60_000,
  /** How long a leader that stepped down as unfit stays out of the election. */
  unfitAsideMs: 10_000,
  /** The least time for which every new session must have failed before the agent acts. */
  failingSessionsMs: 10_000,
  /** How far replay may stay behind the received WAL, whose last record can be incomplete. */
  partialRecordBytes: 16_384n,
  /** If they fail again within this time of a restart, the leader hands over instead. */
  restartAgainMs: 120_000,

  /** How long a new leader waits for the running synchronous standbys of the previous term to connect. */
  reconnectMs: 3_000,
  /** The same after a major upgrade, when they are starting too. */
  upgradeReconnectMs: 10_000,
  /** The same after the primary has restarted within its term. */
  restartReconnectMs: 5_000,
  /** How long PostgreSQL may take to report a new `synchronous_standby_names`. */
  reloadMs: 2_000,

  /** The multiple of `loop_wait` for which a member that is shutting down waits to be removed from /sync. */
  leaveSyncLoops: 2,
  /** How long a request to leave /sync stays published after its cause has ended. */
  leavingMs: 3_000,

  /** A clone that has run for this long continues for as long again when the cluster has no leader. */
  copyGraceMs: 10_000,
  /** The deadline of jobs that are cancelled earlier if they make no progress. */
  slowWorkMs: SLOW_WORK_MS,
  cloneMs: 7 * 24 * 3_600_000,
  startStandbyMs: SLOW_WORK_MS,
  followMs: 30_000,
  /** Longer than the largest hook timeout, so that the hook's own timeout applies. */
  prePromoteMs: 65_000,
  cutOffMs: 10_000,
  stopMs: 60_000,
  plannedStopMs: 3_600_000,
  crashRecoveryMs: SLOW_WORK_MS,
  rewindMs: SLOW_WORK_MS,
  checkpointMs: 600_000,
  setAsideMs: 30_000,
  removeDataMs: 3_600_000,
  recordMs: SLOW_WORK_MS,
  /** The time allowed for releasing the leader lock cleanly before the lease is left to expire. */
  giveUpMs: 2_000,

  startTries: 3,
  /** With the delays between them, these take at least a minute. */
  crashRecoveryTries: 6,
  rewindTries: 2,
  /** With the delays after them, these take about 25 s, so a brief obstacle costs no clone. */
  unstartedRewinds: 3,
  promoteTries: 2,
  /** The first delay after a failed job. It doubles with each attempt, up to the maximum. */
  holdOffMs: 1_000,
  holdOffMaxMs: 30_000,

  /** How often an idle primary checks its standbys. */
  primaryQuietMs: 1_000,
  /** How long a standby waits for WAL that no member seems to have before it is reinitialized. */
  walGoneMs: 15_000,
  /** A standby that has not streamed for this long reports the reason. */
  reportMs: 5_000,
  replayStuckMs: 60_000,
  /** How often to check whether an operator has discarded the retained diverged data. */
  heldLookMs: 5_000,
  /** How long etcd must be unreachable before PostgreSQL is started without it. */
  silentMs: 3_000,
  /** The delay before retrying to create, drop or advance a slot. */
  slotPauseMs: 1_000,
  /** Replicas restart this far apart to copy logical slots, in up to `copyTurns` groups. */
  copyTurnMs: 1_000,
  copyTurns: 3,
  /** How long a replica announces its restart for carried slots. A slot that is dropped by then causes none. */
  copySettleMs: 3_000,
  /** How long a synchronous standby then waits for a replacement, before it asks to leave /sync without one. */
  copyReplaceMs: 30_000,
  /** The first delay between copies of logical slots. It doubles up to the maximum, and resets after a quiet period. */
  copyPauseMs: 2_000,
  copyPauseMaxMs: 600_000,
  /** The most that remains of that delay when a new term begins. */
  copyPauseOfTermMs: 160_000,
  copySlotsMs: 600_000,
  /** The minimum interval between updates of logical slots. */
  logicalPauseMs: 2_000,
  /** How often a disconnected standby is made to reconnect. */
  nudgeMs: 500,
  /** The delay of the first such attempt after the stream has ended. An election may begin meanwhile. */
  firstNudgeMs: 200,
  /** The interval for an upstream in another cluster, which may be down for a long time. */
  nudgeRemoteMs: 5_000,
  /** The initial time that a WAL receiver has to connect, and the maximum after repeated failures. */
  connectingMs: 10_000,
  connectingMaxMs: 300_000,
  /** The polling interval while waiting for something that sends no event. */
  paceMs: 100,
  /** How long a member reports that its WAL could not be checked. */
  uncheckedWalAlertMs: 86_400_000,
} as const;

/** An older standby must be restarted to clear its upstream, and cannot tell the leader meanwhile that it is ready. */
export const RELOADS_UPSTREAM = 130_000;

export function holdOffMs(tries: number): number {
  return backOffMs(Math.max(1, tries), LIMITS.holdOffMs, LIMITS.holdOffMaxMs);
}
