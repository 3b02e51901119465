// Commits that wait for a standby under kornak.require_standby, and "kornakctl continue-alone".
import { defineError } from './problem.ts';

export const ALONE_ERRORS = {
  commitsWait: defineError({
    code: 'KN8501',
    message: 'commits wait on {member}, because it has no synchronous standby and kornak.require_standby is on',
    hint: 'start or repair a replica; to accept commits with one copy until then, run "kornakctl continue-alone"',
  }),
  strictMode: defineError({
    code: 'KN8502',
    message: 'the primary cannot continue alone, because synchronous_mode_strict is on',
    hint: 'start or repair a replica, or run "kornakctl edit-config -s synchronous_mode_strict=false" and turn it on again later',
  }),
  noPrimary: defineError({
    code: 'KN8503',
    message: 'cluster {cluster} has no primary that could continue alone',
    hint: 'run "kornakctl explain" to see why',
  }),
  notRequired: defineError({
    code: 'KN8504',
    message: '{member} needs no permission to continue alone: {reason}',
    hint: 'if commits hang, run "kornakctl doctor"',
  }),
  hasStandby: defineError({
    code: 'KN8505',
    message: '{member} does not continue alone, because it has a synchronous standby',
    hint: 'if commits hang, run "kornakctl stats replication"; stop a standby that does not confirm WAL, and run this command again',
  }),
  conflict: defineError({
    code: 'KN8506',
    message: 'the leader or its synchronous standbys changed while the command ran',
    hint: 'run "kornakctl list", and run the command again if commits still wait',
  }),
  unconfirmed: defineError({
    code: 'KN8507',
    message:
      'the permission is stored, but {member} has not confirmed within {duration} that commits no longer wait: {detail}',
    hint: 'the permission stays in effect until a standby is synchronous; run "kornakctl explain" and "kornakctl doctor"',
  }),
  leaderGone: defineError({
    code: 'KN8508',
    message:
      '{member} cannot continue alone: it still has the leader lock, but its agent has stopped reporting to etcd',
    hint: 'run "kornakctl explain" to see what the failover waits for; if that machine is lost, run "kornakctl recover --plan"',
  }),
} as const;
