// Every rule, in the order in which it is asked. The first one that matches decides, and the next cycle begins at the top again.
// Each line has the id that the log shows, what the rule does, and its file and function. Adjacent rules may share an id.
import type { RuleId } from '../../model/rule.ts';
import type { Context } from '../context/context.ts';
import { LIMITS } from '../context/limits.ts';
import type { LaterRules, Rule, Ruling } from '../context/ruling.ts';
import * as bootstrap from './bootstrap/bootstrap.ts';
import * as copyCluster from './bootstrap/copy-cluster.ts';
import * as existingSlots from './bootstrap/existing-slots.ts';
import * as identity from './bootstrap/identity.ts';
import * as runningServer from './bootstrap/running-server.ts';
import * as barred from './election/barred.ts';
import * as count from './election/count.ts';
import * as oldLeader from './election/old-leader.ts';
import * as spareReplicas from './election/spare-replicas.ts';
import * as standAside from './election/stand-aside.ts';
import * as stayOut from './election/stay-out.ts';
import * as vote from './election/vote.ts';
import * as adopted from './leader/adopted.ts';
import * as collationGate from './leader/collation-gate.ts';
import * as leading from './leader/leading.ts';
import * as promotion from './leader/promotion.ts';
import * as rejected from './leader/rejected.ts';
import * as fence from './lease/fence.ts';
import * as leaseMove from './lease/lease-move.ts';
import * as suspend from './lease/suspend.ts';
import * as watchdog from './lease/watchdog.ts';
import * as paused from './maintenance/paused.ts';
import * as resume from './maintenance/resume.ts';
import * as standbyLock from './maintenance/standby-lock.ts';
import * as beforeStop from './operator/before-stop.ts';
import * as overwrite from './operator/overwrite.ts';
import * as restart from './operator/restart.ts';
import * as restore from './operator/restore.ts';
import * as shutdown from './operator/shutdown.ts';
import * as switchover from './operator/switchover.ts';
import * as blockedStandby from './replica/blocked-standby.ts';
import * as copySlots from './replica/copy-slots.ts';
import * as follow from './replica/follow.ts';
import * as heal from './replica/heal.ts';
import * as repair from './replica/repair.ts';
import * as blockedElection from './server/blocked-election.ts';
import * as crash from './server/crash.ts';
import * as down from './server/down.ts';
import * as health from './server/health.ts';
import * as jobs from './server/jobs.ts';
import * as lostFiles from './server/lost-files.ts';
import * as noEtcd from './server/no-etcd.ts';
import * as slowStart from './server/slow-start.ts';
import * as volumes from './server/volumes.ts';
import * as clusterSwitch from './standby-cluster/cluster-switch.ts';
import * as standbyLeader from './standby-cluster/standby-leader.ts';
import * as doubt from './wal/doubt.ts';
import * as lostWal from './wal/lost-wal.ts';
import * as uncheckedWal from './wal/unchecked-wal.ts';

export const FALLBACK = rule('Z90', 'wait for the next event', awaitEvent);

// oxfmt-ignore
export const RULES: readonly Rule[] = [
  // The rules of maintenance mode need a postmaster that runs.
  rule('F02', 'resume a suspended postmaster', suspend.resumeServer),

  // Leaving maintenance mode: restore fencing before anything else happens.
  rule('Y05', 'clear the maintenance marker when nothing can write', resume.clearIdleMarker),
  rule('Y85', 'arm the guard when maintenance mode ends', resume.armGuardAgain),
  rule('Y86', 'clear the maintenance marker once the guard is armed', resume.clearGuardedMarker),
  rule('Y87', 'resume the lease when maintenance mode ends', resume.resumeLease),
  rule('Y88', 'acquire the leader lock again when maintenance mode ends', resume.acquireLockAgain),
  rule('Y89', 'wait for etcd when maintenance mode ends', resume.waitForEtcd),
  // A watchdog that gets no keepalives in maintenance mode would reset the host.
  rule('W10', 'disarm the watchdog when it is not needed', watchdog.disarm),

  // A primary in maintenance mode, one that no agent has managed yet, or one just initialized is not fenced.
  rule('Y10', 'write the maintenance marker and disarm the guard', paused.disarmGuard),
  rule('Y15', 'maintenance mode: shut down the agent and leave PostgreSQL running', paused.exitAgent),
  rule('Y20', "maintenance mode: report another cluster's data and release the leader lock", paused.reportForeignData),
  rule('Y25', 'maintenance mode: let a promotion or a start finish', paused.awaitJob),
  rule('Y28', 'maintenance mode: report the outcome of a restart without the leader lock', paused.reportRestart),
  rule('Y30', 'maintenance mode: disarm the guard of the previous agent', paused.disarmPreviousGuard),
  rule('Y35', 'write the maintenance marker for an unguarded primary', paused.writeMarker),
  rule('Y40', 'maintenance mode: resume the lease of the previous agent', paused.resumeLease),
  rule('Y45', 'maintenance mode: acquire the free leader lock for a running primary', paused.acquireLock),
  rule('Y50', 'maintenance mode: continue as primary without the leader lock', paused.stayPrimary),
  rule('F04', 'refuse to take over a running server that does not fit this cluster', runningServer.refuseServer),
  rule('F05', 'wait before taking over a running server', runningServer.waitBeforeTakeover),
  rule('F06', 'take over a running primary and acquire the first leader lock', runningServer.takeOverPrimary),
  rule('F07', 'acquire the first leader lock for the server that ran post_bootstrap', bootstrap.keepBootstrapServer),

  // Fencing: a server that may accept writes without the lease is handled whatever else is going on.
  rule('F10', 'resume the lease that the local guard is armed for', fence.resumeLease),
  rule('F20', 'wait for etcd under the guard of the previous agent', fence.waitForEtcd),
  rule('F25', 're-create the leader key after etcd has dropped it', fence.recreateLock),
  rule('F28', 'give up the lease when cut off from etcd and the synchronous standbys', fence.abandonLease),
  rule('F30', 'kill a server that may accept writes without the lease', fence.killWithoutLease),
  rule('F35', 'end a lease whose leader lock is lost', fence.endLeaseWithoutLock),
  rule('F40', 'discard a lost lease once nothing can write', fence.forgetLostLease),
  rule('F50', 'disarm a guard that is no longer needed', fence.disarmUnneededGuard),
  rule('H10', 'kill processes that outlived the postmaster', health.killLeftovers),
  rule('H15', 'kill a server whose files were deleted or replaced', lostFiles.killServer),
  rule('F60', 'wait while the postmaster is suspended', suspend.staySuspended),
  rule('F60', 'suspend the postmaster when cut off from etcd and the synchronous standbys', suspend.suspendServer),

  // The agent is shutting down or being replaced.
  rule('X10', 'shutdown: cancel the running job', shutdown.cancelJob),
  rule('X15', 'shutdown: leave /sync', shutdown.leaveSync),
  rule('X20', 'shutdown: stop PostgreSQL', shutdown.stopServer),
  rule('X30', 'shutdown: release the leader lock and exit', shutdown.releaseAndExit),
  rule('X40', 'extend the lease and exit for an agent upgrade', leaseMove.prepareUpgrade),

  // The primary is unfit to lead.
  rule('H20', 'kill an unfit primary when a healthier member can take over', health.killUnfit),
  // This continues a kill that one of the next two rules began.
  rule('H20', 'repeat the kill of a primary whose WAL reaches no standby', health.repeatKill),
  rule('H20', 'kill a primary whose pg_hba.conf refuses all standbys', health.killAfterLockout),
  rule('H20', 'kill a primary whose network link loses WAL', health.killBehindBrokenLink),
  rule('H30', 'release the leader lock of a stopped, unfit primary', health.releaseLock),
  rule('H40', 'switch over from a primary whose disk is full or whose new sessions fail', health.handOver),

  // Operator requests that must be answered while a job runs.
  rule('N10', 'refuse a reinitialize request', heal.refuseReinitialize),
  rule('N20', 'accept a reinitialize request', heal.reinitialize),
  rule('S05', 'cancel a switchover whose request was withdrawn', switchover.cancelWithdrawn),
  rule('T10', 'report the result of a restart', restart.reportOutcome),
  rule('T20', 'schedule a restart', restart.schedule),
  rule('T30', 'cancel a scheduled restart', restart.unschedule),
  rule('T40', 'refuse a restart that is not possible', restart.refuseRestart),

  // A restore needs this replica's disk.
  rule('Q02', 'cancel the repair of data that a restore will overwrite', overwrite.cancelRepair),

  // The running job is cancelled or awaited. The rules below run only when there is none, or a background one.
  rule('D11', 'end a WAL check or recovery when a synchronous standby is faster', crash.interruptRestart),
  rule('D15', 'kill a start that takes too long when another member can take over', slowStart.endRecovery),
  rule('D17', 'check whether another member can take over', slowStart.askOthers),
  rule('K05', 'let a voter that cannot finish starting fetch WAL from another standby', doubt.fetchToStart),
  rule('J10', 'cancel a job that is no longer valid', jobs.cancelJob),
  rule('J20', 'wait for the running job', jobs.awaitJob),

  // A restore is replacing the cluster's data.
  rule('Q10', 'stop PostgreSQL for a restore', restore.stopServer),
  rule('Q20', 'release the leader lock for a restore', restore.releaseLock),
  rule('Q25', 'wait for a failsafe grant to expire before a restore', restore.outlastGrant),
  rule('Q30', 'do not start PostgreSQL or hold an election during a restore', restore.stayDown),
  rule('Q35', 'leave the data directory alone while a major upgrade holds it', restore.obeyHold),
  rule('Q40', 'acquire the leader lock with the restored data', restore.acquireLock),
  rule('Q50', "move aside data that another cluster's backup has replaced", restore.replaceData),

  // A missing volume must not be mistaken for damage.
  rule('H45', 'stop a standby that has lost a volume', volumes.stopStandby),
  rule('H47', 'leave the data alone while a tablespace or the WAL directory is missing', tryingRulesAfter('H47', volumes.awaitVolumes)),

  // Damaged WAL. These come before every rule that starts PostgreSQL.
  // First act on damage that is known: keep a standby's extra WAL, and replace a primary that lost some.
  rule('K10', 'keep the data of a standby that is ahead of its primary', lostWal.keepAhead),
  rule('K20', 'release the leader lock of a primary that lost WAL', lostWal.releaseLock),
  rule('K30', 'reinitialize a member that lost WAL or files', lostWal.replaceData),
  // K40, K50 and K60 all ask which job the rules after K60 would start, so that they do not ask each other.
  rule('K40', 'do not start a member that lost WAL or files', tryingRulesAfter('K60', lostWal.stayDown)),

  // Then look for it: read a crashed primary's WAL, and compare its end with the standbys' positions.
  rule('K50', "check a crashed primary's WAL before recovery", tryingRulesAfter('K60', lostWal.checkWal)),
  rule('K55', 'hand over to a synchronous standby if the WAL cannot be checked', uncheckedWal.handOverUnchecked),
  rule('K60', 'compare the WAL with the standbys before restarting as primary', tryingRulesAfter('K60', lostWal.askStandbys)),

  // Conditions that block all other work: a refused login, maintenance mode, no etcd, another cluster's data.
  rule('G05', "exit when PostgreSQL refuses the agent's login", identity.exitOnRefusedLogin),
  rule('Y55', 'maintenance mode: do nothing while etcd is unreachable', paused.waitForEtcd),
  rule('Y60', 'record maintenance mode in the state directory', paused.notePause),
  rule('Y65', 'maintenance mode: release the leader lock of a stopped primary', paused.releaseStopped),
  rule('Y70', 'maintenance mode: release the leader lock of a primary that was demoted by hand', paused.releaseDemoted),
  rule('Y75', 'maintenance mode: do not start or bootstrap PostgreSQL', paused.leaveDown),
  rule('Y78', 'maintenance mode: acquire the free leader lock for a standby that follows the remote cluster', standbyLock.acquireLock),
  rule('Y80', 'maintenance mode: hold no election without a requested candidate', paused.holdNoElection),
  rule('U10', 'continue as primary while etcd is unreachable', noEtcd.stayPrimary),
  rule('U15', 'restart a primary under its lease while etcd is unreachable', noEtcd.restartPrimary),
  rule('U20', 'start read-only while etcd is unreachable', noEtcd.startReadOnly),
  rule('U25', "advance slots to the leader's positions while etcd is unreachable", noEtcd.advanceSlots),
  rule('U30', 'wait for etcd', noEtcd.waitForEtcd),
  rule('F65', 'write nothing to etcd while cut off from it and from the synchronous standbys', suspend.awaitContact),
  rule('Y95', 'remove the record of maintenance mode', resume.forgetPause),
  rule('G10', 'refuse data that belongs to another cluster', identity.refuseForeignData),
  rule('G20', 'write the system identifier to etcd', identity.writeSystemId),
  rule('G20', 'release the cluster name if the first start has failed', identity.releaseName),
  rule('G30', 'write the configuration to etcd', identity.writeConfig),
  rule('G40', 'keep the replication slots of a server that was taken over', existingSlots.keepExistingSlots),
  rule('M10', 'move aside unrecognized data when an operator requests a reinit', heal.setAsideForeign),

  // Before a clone, which may take hours: a member that may have voted cannot give a failsafe grant.
  rule('R10', 'withdraw the vote once there is a leader', follow.withdrawVote),

  // A restore is overwriting this replica, which may also take hours.
  rule('Q04', 'leave /sync before a restore overwrites the data', overwrite.leaveSync),
  rule('Q06', 'stop PostgreSQL before a restore overwrites the data', overwrite.stopServer),
  rule('Q08', 'do not start or clone PostgreSQL while a restore overwrites the data', overwrite.stayDown),

  // Bootstrap and clone. A standby cluster is cloned before B50 could initialize an ordinary one.
  rule('B05', 'release the leader lock when the local data is gone', bootstrap.releaseLock),
  rule('B10', 'refuse to bootstrap when the cluster or local data exists', bootstrap.refuseRequest),
  rule('B20', 'report that the new cluster is running', bootstrap.reportRunning),
  rule('B30', 'move aside the data of an unfinished bootstrap, clone or rewind', bootstrap.setAsideUnfinished),
  rule('B40', 'abandon a failed bootstrap', bootstrap.abandonBootstrap),
  rule('C72', 'create a standby cluster again when no member has data', copyCluster.startOver),
  rule('C75', 'release /initialize after a failed clone of the remote cluster', copyCluster.releaseClaim),
  rule('C77', 'let other members try to clone the remote cluster first', copyCluster.awaitTurn),
  rule('C80', 'clone the remote cluster', copyCluster.cloneRemote),
  rule('C85', 'acquire the first leader lock of a standby cluster', copyCluster.acquireFirstLock),
  rule('B50', 'initialize the cluster', bootstrap.initializeCluster),
  rule('B55', 'acquire the first leader lock', bootstrap.acquireFirstLock),
  rule('B60', 'try to acquire the /initialize key', bootstrap.raceToInitialize),
  rule('B65', 'leave /sync before filling an empty data directory', bootstrap.leaveSync),
  rule('B70', 'clone from the leader', bootstrap.clone),
  rule('B75', 'restore from a backup when the cluster has no leader', bootstrap.restoreBackup),
  rule('B80', 'wait for a cluster to join', bootstrap.waitForCluster),

  // Conversion to and from a standby cluster. These precede every rule that would restart the stopped server as primary.
  rule('C05', 'run a checkpoint before a switchover to another cluster', clusterSwitch.checkpointFirst),
  rule('C10', 'demote the primary of a standby cluster', standbyLeader.demote),
  rule('C15', 'disarm the guard of a standby leader', standbyLeader.standDown),
  rule('C20', 'delay promotion until maintenance mode ends', standbyLeader.awaitResume),
  rule('C25', "end the standby leader's term to elect a primary", standbyLeader.endTerm),

  // Switchover.
  rule('S07', 'restore a request that was changed after PostgreSQL stopped', switchover.restoreRequest),
  rule('S08', 'list the members that have all WAL in /sync', switchover.listSuccessors),
  rule('S10', 'release the leader lock once the candidate has all WAL', switchover.handOver),
  rule('S15', 'wait for the candidate to receive all WAL', switchover.askCandidate),
  rule('S18', 'settle an unanswered write to /sync before aborting', switchover.settleSync),
  rule('S20', 'abort the switchover and restart as primary', switchover.abortSwitchover),
  rule('S30', 'refuse an impossible switchover', switchover.refuseRequest),
  rule('S35', 'check the candidates before stopping PostgreSQL', switchover.checkCandidates),
  rule('S37', 'record the switchover candidate before stopping PostgreSQL', beforeStop.nameCandidate),
  rule('S38', 'run a checkpoint before stopping PostgreSQL', beforeStop.checkpointFirst),
  rule('S40', 'start a switchover: stop PostgreSQL', switchover.stopPrimary),

  // What must be in place before any rule makes this member a primary, then restarts.
  rule('W20', 'arm the watchdog', watchdog.arm),
  rule('W30', 'give up leadership if a required watchdog cannot be used', watchdog.giveUpLeadership),
  rule('P05', 'invalidate pending writes of /sync by the previous agent', adopted.settleSync),
  rule('T50', 'restart PostgreSQL on request', restart.restartNow),
  rule('T60', 'restart PostgreSQL as scheduled', restart.restartWhenDue),
  rule('T65', 'restart a server that has lost its shared memory', restart.restartFailing),
  rule('T65', 'stop a standby that has lost its shared memory, so that it can vote after a start', blockedElection.stopIfMemoryLost),
  rule('T65', 'stop a standby whose lock table is full, so that it can vote after a start', blockedElection.stopIfLockTableFull),
  rule('T67', 'stop or start background writers around a rebuild of the indexes', restart.restartForGate),
  rule('T70', 'release the leader lock after a failed restart', restart.releaseAfterFailure),

  // This member holds the leader lock and is not the primary yet.
  rule('L10', 'release a stale leader lock', promotion.releaseStaleLock),
  rule('L15', 'retry a release whose outcome is unknown', promotion.releaseAgain),
  rule('L20', 'stop the WAL receiver before promotion', promotion.stopReceiver),
  rule('L30', 'release the leader lock if promotion fails or the timeline is in use', promotion.giveUpPromotion),
  rule('L32', 'release the leader lock if pre_promote fails', promotion.giveUpVetoed),
  rule('L35', 'run pre_promote', promotion.runPrePromote),
  rule('L37', 'check the collations, and stop background writers, before promotion', collationGate.prepareGate),
  rule('L40', 'promote', promotion.promote),
  rule('L45', 'stop waiting for a lost standby while the primary cannot be queried', rejected.replaceVoters),
  rule('L50', 'wait for PostgreSQL to accept connections', promotion.waitToServe),

  // PostgreSQL is down, or must be stopped for a repair.
  rule('H50', 'do not start PostgreSQL on storage that is missing or accepts no writes', health.awaitStorage),
  rule('M20', 'stop PostgreSQL to reinitialize it', heal.stopForRepair),
  rule('M30', 'stop a standby that cannot finish starting', heal.stopStarting),
  rule('D10', 'start a newly initialized cluster', down.startNewCluster),
  rule('D12', 'hand over to a synchronous standby after a crash', crash.handOver),
  rule('D13', 'check the synchronous standbys after a crash', crash.askStandbys),
  rule('D20', 'restart a crashed primary under its lease', down.restartCrashed),
  rule('D30', 'stay down until the switchover candidate has taken over', down.awaitSuccessor),
  rule('D30', "stay down during the new primary's first commits", down.awaitFirstCommits),
  rule('D32', 'stay down after a crash while the successor takes over', crash.awaitPromotion),
  rule('D40', 'wait before retrying after a failure', down.awaitRetry),
  rule('D50', 'run crash recovery to find the end of the WAL', down.recoverCrash),
  rule('D52', 'reinitialize when recovery is impossible', repair.giveUpBroken),
  rule('D53', "wait for the leader's timeline history", repair.waitForLeader),
  rule('D54', 'leave /sync before discarding data', repair.leaveSync),
  rule('D55', 'record the data that a repair will discard', repair.recordDivergence),
  rule('D57', 'keep diverged data that is held until an operator discards it', repair.holdDiverged),
  rule('D60', 'rewind or reinitialize diverged data', repair.rewindOrClone),
  rule('D70', 'restart a standby that cannot finish starting without the new leader', down.restartStuckStandby),
  rule('D70', 'start as a standby', down.startStandby),

  // This member is the primary.
  rule('P07', 'move the leader lock to the lease that the configuration calls for', leaseMove.resizeLease),
  rule('P10', 'maintain synchronous standbys, checkpoint, slots, history, WAL position and settings', leading.upkeep),
  rule('S36', 'wait for the switchover candidate to replay its WAL', beforeStop.awaitReplay),
  rule('P90', 'continue as the leader', leading.stayLeader),

  // THE ELECTION: the cluster has no leader, or its leader is suspected. docs/internals/elections.md draws the phases,
  // and test/sim/traces has examples. A rule stops matching once its work is done, so a standby moves down this list.
  //
  // 1. Stay out while the old leader may continue, or its successor needs no help.
  rule('V02', 'stay out of the election during a failsafe grant', stayOut.keepGrant),
  rule('V05', 'delay the election while WAL still arrives', stayOut.awaitBackoff),
  rule('V08', 'leave a released lock to the successor without voting', stayOut.leaveToSuccessor),

  // 2. Find the final WAL position. A vote that is too low could elect a member without the acknowledged commits.
  // V07 acts after V10 has stopped the WAL receiver, to save a replica outside /sync a rewind. V10 then repeats.
  rule('V07', 'let the other replicas disconnect, and catch up with one that is ahead', spareReplicas.catchUpWithSpare),
  // V09 precedes V10, which would end the fetch.
  rule('V09', 'fetch WAL from another standby before voting', doubt.fetchWal),
  rule('V10', 'stop the WAL receiver when the cluster has no leader', vote.stopReceiver),
  rule('V20', 'replay local WAL before voting', vote.replayLocalWal),
  rule('V22', 'restart a voter with damaged WAL if another standby has that WAL', doubt.restartToFetch),
  rule('V25', 'do not vote with data that was restored to an earlier state', vote.withholdRolledBack),
  rule('V26', 'do not vote while the WAL is in doubt', doubt.withholdVote),

  // 3. Vote. This precedes the checks below, because the WAL of a member that may not lead still counts.
  rule('V28', 'acquire a released lock directly if no further vote is needed', tryingRulesAfter('V28', vote.acquireDirectly)),
  rule('V30', 'vote: publish the final WAL position', vote.publishVote),

  // 4. Stop here if this member is barred from leading.
  rule('V34', 'stay a replica without a valid configuration', barred.requireConfig),
  rule('V35', 'stay a replica because of the nofailover tag', barred.obeyNofailover),
  rule('V37', 'stay a replica: the data predates a restore', restore.stayReplica),
  rule('V38', 'stay a replica without the last WAL of the former primary cluster', clusterSwitch.stayReplica),
  rule('V40', 'hold no election without a system identifier', barred.requireSystemId),
  rule('V45', 'wait for the last leader while /sync is invalid', barred.requireValidSync),
  rule('V47', 'leave the leader lock to the members in /failsafe', barred.requireListing),
  rule('V46', 'wait for the requested candidate in maintenance mode', barred.awaitNamed),

  // 5. Wait for the old leader, where votes alone do not protect its commits.
  rule('V48', 'do not take over while an unguarded last leader may acknowledge commits', oldLeader.awaitUnguarded),
  rule('V49', "give a suspected leader time to renew its lease after etcd's election", oldLeader.awaitRenewal),
  rule('V50', 'wait until the lease of a vanished leader has expired', oldLeader.awaitLeaseExpiry),
  rule('V55', 'wait for the last leader after a total outage', oldLeader.awaitLastLeader),

  // 6. Leave the lock to others if this member is unfit, or may lack commits.
  rule('V60', 'stay a replica: the WAL that it received cannot be read', standAside.yieldIfWalUnreadable),
  rule('V60', 'stay a replica: it would have to rebuild the indexes first', standAside.yieldIfCollationDiffers),
  rule('V60', 'stay a replica: it cannot lead now, or another member is healthier', standAside.yieldIfUnable),
  rule('V60', 'leave the leader lock to the requested candidate', standAside.yieldToCandidate),
  rule('V60', 'leave the leader lock to another member after a switchover', standAside.yieldAfterSwitchover),
  rule('V62', 'stay a replica: WAL is known to be missing', doubt.stayReplica),
  rule('V65', 'acquire the leader lock without the votes of /sync in a manual failover', standAside.acquireAsOutsider),
  rule('V65', 'leave the leader lock to the synchronous members', standAside.yieldToSyncSet),
  rule('V70', 'stay a replica: lag exceeds maximum_lag_on_failover', standAside.yieldIfLagging),
  rule('V72', 'stay a replica: the timeline is outdated', standAside.yieldIfOnOldTimeline),

  // 7. Count the votes. These are the four results of elect() in core/election/election.ts.
  rule('V76', 'wait for the votes of other members', count.awaitVotes),
  rule('V78', 'wait for a better candidate', count.awaitBetter),
  // L20 to L40 above then promote this member, and R10 withdraws the votes of the others.
  rule('V80', 'acquire the leader lock', count.winElection),
  rule('V85', 'stay a replica: too few votes, or another primary is running', count.loseElection),

  // This member is a standby leader or a replica: choose the upstream and apply settings.
  rule('C30', 'switch over within a standby cluster', standbyLeader.handOver),
  rule('C40', 'follow the remote cluster', standbyLeader.followRemote),
  rule('C45', 'resume paused WAL replay on the standby leader', standbyLeader.resumeReplay),
  rule('C50', 'apply a changed configuration to the standby leader', standbyLeader.applyConfig),
  rule('R12', 'disconnect from a leader that a synchronous standby suspects', spareReplicas.leaveSuspectedLeader),
  rule('R15', 'follow the winner early if its commits will wait for this member', follow.followWinner),
  rule('R18', 'wait briefly for the winner to be promoted', follow.awaitPromotion),
  rule('R20', 'disconnect from a former leader', follow.leaveFormerLeader),
  rule('R22', 'disconnect from a leader that is about to hand over', follow.cutOffForHandOver),
  rule('R30', 'stop a diverged replica', follow.stopDiverged),
  rule('R40', 'follow the leader', follow.followLeader),
  rule('R57', 'resume paused WAL replay', follow.resumeReplay),
  rule('R60', 'apply a changed configuration', follow.applyConfig),

  // Diagnose why replication is down before restarting the WAL receiver.
  rule('M35', 'stream from the leader when a cascading upstream lacks the WAL', heal.makeDetour),
  rule('M37', 'restart a standby whose received WAL is damaged', heal.refetchWal),
  rule('M38', 'restart a standby that cannot load its WAL receiver', heal.restartForLibrary),
  rule('M40', 'reinitialize a replica whose missing WAL is not available anywhere', heal.leaveForClone),
  rule('M50', 'report why replication is down', heal.reportProblem),
  rule('C60', 'make a disconnected standby leader retry immediately', standbyLeader.retryConnection),
  rule('C70', 'maintain /sync, WAL position, /failsafe and slots in a standby cluster', standbyLeader.upkeep),
  rule('C90', 'continue as the standby leader', standbyLeader.stayLeader),
  rule('R80', 'end the sessions that block replay if the leader needs this standby', blockedStandby.unblockNeededStandby),
  rule('R80', 'make a disconnected standby retry immediately', follow.retryConnection),
  rule('R82', 'restart a WAL receiver that hangs while connecting', follow.endHungReceiver),

  // Routine work of a replica.
  rule('R50', 'create, advance and drop slots', follow.keepSlots),
  rule('R55', 'copy logical slots from the leader', copySlots.copySlots),
  rule('R85', 'replay local WAL of an older timeline before following the leader', follow.awaitLocalReplay),
  rule('R90', 'continue as a replica', follow.stayReplica),
  FALLBACK,
];

export function firstMatch(ctx: Context): { readonly rule: Rule; readonly ruling: Ruling } {
  for (const each of RULES) {
    const ruling = each.match(ctx);
    if (ruling !== undefined) return { rule: each, ruling };
  }
  return { rule: FALLBACK, ruling: awaitEvent(ctx) };
}

function rule(id: RuleId, title: string, match: Rule['match']): Rule {
  return { id, title, match };
}

/** For a rule that first asks what the rules after `id` would do. */
function tryingRulesAfter(id: RuleId, match: (ctx: Context, later: LaterRules) => Ruling | undefined): Rule['match'] {
  const later: LaterRules = () => RULES.slice(RULES.findLastIndex((each) => each.id === id) + 1);
  return (ctx) => match(ctx, later);
}

/** Rule Z90. In practice no other rule applies only while PostgreSQL runs and cannot be queried. */
function awaitEvent(ctx: Context): Ruling {
  const { sql, starting } = ctx.obs.postgres;
  const level = sql.kind === 'seen' || starting ? 'DEBUG' : undefined;
  return { why: waitingFor(ctx), level, wakeInMs: LIMITS.primaryQuietMs };
}

function waitingFor({ obs: { postgres } }: Context): string {
  if (postgres.sql.kind === 'seen') return 'PostgreSQL is running; waiting for a change in the cluster';
  if (postgres.starting) return 'waiting for PostgreSQL to accept connections';
  return postgres.loginRefused ?? `cannot query PostgreSQL: ${postgres.sql.why}`;
}
