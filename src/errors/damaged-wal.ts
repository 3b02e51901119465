// WAL that a member has lost, or cannot prove to be complete.
import { defineError } from './problem.ts';

export const DAMAGED_WAL_ERRORS = {
  primaryLostWal: defineError({
    code: 'KN8320',
    message: 'this former primary lost WAL: it is readable up to {end}, but was flushed up to {flushed}',
    hint: 'check the storage of pg_wal, and start the other members: one takes over, and this member is cloned again; if none can, run "kornakctl recover --plan", then "kornakctl failover --candidate NAME" to accept the loss',
  }),
  backlogUnreadable: defineError({
    code: 'KN8321',
    message: 'not promoting: WAL was received up to {received}, but the record at {end} cannot be read',
    hint: 'check the storage of pg_wal; start another member that has this WAL, or run "kornakctl failover --candidate NAME" to accept the loss',
  }),
  confirmedWalMissing: defineError({
    code: 'KN8322',
    message: 'not acquiring the leader lock: the local WAL ends at {end}, but WAL was confirmed up to {needed}',
    hint: 'check the storage of pg_wal; start another member that has this WAL, or run "kornakctl failover --candidate NAME" to accept the loss',
  }),
  laterWalUnsent: defineError({
    code: 'KN8329',
    message:
      'not voting: after a restart, the local WAL ends at {end}, and {member} could not send its WAL up to {position}',
    hint: 'that WAL may hold acknowledged commits: start the last leader, or run "kornakctl failover --candidate {member}"',
  }),
  aheadOfPrimary: defineError({
    code: 'KN8324',
    message: 'this replica has replayed WAL that its primary lost; keeping its data and not replicating',
    hint: 'it may hold the only copy of acknowledged commits: do not stop it or its agent; copy the missing rows, then run "kornakctl reinit CLUSTER {member}"',
  }),
  divergenceProtected: defineError({
    code: 'KN8325',
    message: '{reason}; keeping the data, because the leader was promoted without WAL that it should have had',
    hint: 'it may hold the only copy of acknowledged commits: copy the data directory, then run "kornakctl divergence discard" for member {member}, record {id}',
  }),
  walUnchecked: defineError({
    code: 'KN8326',
    message: 'could not check the WAL after a crash: {detail}',
    hint: 'make sure that pg_waldump runs on this member, and check the storage of pg_wal; unless a synchronous standby takes over, recovery runs without the check, and drops any commits after a damaged record',
  }),
} as const;
