// KN7001 to KN7499: the leader lock, fencing, elections, maintenance mode and switchovers.
import { defineError } from './problem.ts';

export const HA_ERRORS = {
  failoverAfterCrash: defineError({
    code: 'KN7001',
    message: 'PostgreSQL stopped unexpectedly; failing over to a synchronous standby',
    hint: 'look for the cause in the PostgreSQL log and the kernel log of this host',
  }),
  primaryFenced: defineError({
    code: 'KN7002',
    message: 'killing PostgreSQL to prevent a second primary: {reason}',
    hint: 'run "kornakctl list" to see the current leader; the agent restarts PostgreSQL by itself, unless it is shutting down',
  }),
  leaderLeaseLost: defineError({
    code: 'KN7003',
    message: '{member} has lost the leader lease: {reason}',
    hint: 'run "kornakctl explain last-failover", and check PostgreSQL and the connection to etcd on {member}',
  }),
  processesSurvivedKill: defineError({
    code: 'KN7004',
    message: 'PostgreSQL processes survived SIGKILL; this member is not fenced',
    hint: 'the processes are probably blocked on I/O; repair the storage or power off the host',
  }),
  leaderIsolated: defineError({
    code: 'KN7005',
    message:
      'etcd and the synchronous standbys have been unreachable for retry_timeout ({seconds} s); another member may be the primary',
    hint: 'check the network of this host',
  }),
  promotionAbandoned: defineError({
    code: 'KN7006',
    message: '{member} is releasing the leader lock: promotion failed {tries} times',
    hint: 'look for the cause in the PostgreSQL log on {member}',
  }),
  promotionVetoed: defineError({
    code: 'KN7007',
    message: '{member} is releasing the leader lock: the pre_promote script failed',
    hint: 'check the output of the script; it must exit with status 0 to allow the promotion',
  }),
  requiredWatchdogUnusable: defineError({
    code: 'KN7008',
    message: 'the watchdog is required and cannot be used: {reason}',
    hint: 'fix the watchdog device or its settings, or set watchdog.mode to "automatic"',
  }),
  postmasterSuspended: defineError({
    code: 'KN7009',
    message:
      'etcd and the synchronous standbys are unreachable; the postmaster is suspended, so new connections and cancel requests wait',
    hint: 'check the network of this host, and do not send SIGCONT: canceled commits would report success and could be lost',
  }),

  clusterWithoutPrimary: defineError({
    code: 'KN7101',
    message: 'the cluster has no primary: {reason}',
    hint: '{action}',
    advice: '"kornakctl recover --plan" shows what to do',
  }),
  unguardedLastLeader: defineError({
    code: 'KN7102',
    message:
      'cannot fail over: PostgreSQL on {member} was left unguarded in maintenance mode and may still accept writes, and {danger}',
    hint: 'start the agent of {member}, or make sure that its PostgreSQL is stopped and run "kornakctl failover --candidate NAME"',
  }),
  dataRolledBack: defineError({
    code: 'KN7103',
    message:
      'not voting: the local WAL ends {size} before the position that this member last published, so its data directory was restored to an earlier state',
    hint: 'start the other synchronous members, or run "kornakctl failover --candidate NAME" to accept possible data loss',
  }),
  syncKeyUnreadable: defineError({
    code: 'KN7104',
    message: 'cannot fail over: the /sync key in etcd is invalid, so only {lastLeader} is known to have every commit',
    hint: 'start {lastLeader}, or correct the /sync key by hand',
  }),
  failsafeKeyUnreadable: defineError({
    code: 'KN7105',
    message:
      'cannot fail over: the /failsafe key in etcd is invalid, and {lastLeader} may still be the primary in failsafe mode',
    hint: 'start {lastLeader}, or make sure that it is down and delete the /failsafe key',
  }),
  noAcceptedConfig: defineError({
    code: 'KN7106',
    message:
      '/config is invalid, and this member has no valid earlier version; it will not acquire the leader lock, and shows the tag nofailover as a replica',
    hint: 'correct the value that KN6003 names with "kornakctl edit-config", which needs no leader',
  }),

  twoPrimariesInPause: defineError({
    code: 'KN7201',
    message: '{member} is running as a second primary while {leader} holds the leader lock',
    hint: 'stop one of the two servers by hand; nothing is demoted in maintenance mode',
  }),
  foreignDataInPause: defineError({
    code: 'KN7202',
    message: 'the data directory belongs to another cluster: its system identifier is {local}, but etcd has {expected}',
    hint: 'move the data directory aside, or this member is refused when maintenance mode ends',
  }),
  replacedPrimaryInPause: defineError({
    code: 'KN7203',
    message: 'running as primary without the leader lock: {successor} was promoted in place of this member',
    hint: 'bring {successor} back, or run "kornakctl failover --candidate {member}" to discard its commits',
  }),

  switchoverRefusedByLeader: defineError({
    code: 'KN7301',
    message: 'switchover refused: {reason}',
    hint: 'check the candidates with "kornakctl list", then request the switchover again',
  }),
  siteReturnFailed: defineError({
    code: 'KN7330',
    message: 'could not move the primary to preferred site {site}: {reason}',
    hint: 'see "kornakctl events" for the cause; Kornak tries again after a longer delay',
  }),
  switchoverAborted: defineError({
    code: 'KN7302',
    message: 'switchover aborted: {candidate} did not receive the shutdown checkpoint; restarting as primary',
    hint: 'check replication on {candidate}, then request the switchover again',
  }),
  candidateNotReady: defineError({
    code: 'KN7303',
    message: 'switchover refused after waiting {seconds} s: {reason}',
    hint: 'let the candidate catch up or choose another; "kornakctl failover" does not wait, and ends the queries that block replay',
  }),

  stoppedForRestore: defineError({
    code: 'KN7401',
    message: 'the cluster is stopped while {member} restores it from a backup',
    hint: 'if the restore was interrupted, run "kornakctl restore --resume" or "kornakctl restore --undo"',
  }),
  stoppedForOperation: defineError({
    code: 'KN7403',
    message: 'the cluster is stopped for the {kind} that {member} is running',
    hint: 'run "kornakctl operations" to see its progress, or how to resume or undo it',
  }),
  declaredLost: defineError({
    code: 'KN7408',
    message: 'the cluster is stopped on the machines that were declared lost, and continues on a surviving host',
    hint: 'leave the survivors as they are; run "kornakctl setup recover cluster.yml --returned NAMES" and then "kornakctl setup apply cluster.yml"',
  }),
  stoppedForOverwrite: defineError({
    code: 'KN7420',
    message: 'PostgreSQL stays stopped while a restore overwrites the data of this member',
    hint: '"kornakctl restore --resume" follows or continues the restore; after "kornakctl restore --undo", this member is cloned again',
  }),
  heldForUpgrade: defineError({
    code: 'KN7406',
    message: 'PostgreSQL stays stopped until this member has completed or rolled back its part of a major upgrade',
    hint: "it does so by itself once it can reach etcd; if it does not, see the agent's log",
  }),
  keptForUndo: defineError({
    code: 'KN7407',
    message: 'PostgreSQL stays stopped, because this member keeps the data from before a major upgrade',
    hint: 'run "kornakctl upgrade --finish" to upgrade it, or "kornakctl upgrade --undo" to return to that data',
  }),
  cannotStop: defineError({
    code: 'KN7404',
    message: 'cannot stop the cluster for the {kind}: {reason}',
    hint: '{remedy}',
    advice: '"kornakctl list" and "kornakctl operations" show what is in the way',
  }),
  stopTaken: defineError({
    code: 'KN7405',
    message: '{kind} {id} on {member}, which stops the cluster, has not finished',
    hint: 'run "kornakctl operations" to see its progress, or how to resume or undo it',
  }),
  dataPredatesRestore: defineError({
    code: 'KN7402',
    message:
      'not acquiring the leader lock: the data is on timeline {timeline}, but the cluster was restored to timeline {restored}',
    hint: 'start a member that has the restored data; if all of them are lost, run "kornakctl restore" again',
  }),
} as const;
