// KN06xx: stats, sessions, doctor and logs.
import { defineError } from '../problem.ts';

export const MONITOR_ERRORS = {
  noLocalMember: defineError({
    code: 'KN0601',
    message: 'this machine runs no cluster member',
    hint: 'send the request to the REST API of a member',
  }),
  invalidParameter: defineError({
    code: 'KN0602',
    message: 'invalid value for {name}: {value}',
    hint: 'it must be {expected}',
  }),
  queryFailed: defineError({
    code: 'KN0603',
    message: 'cannot read statistics from PostgreSQL on {member}: {detail}',
    hint: 'run "kornakctl doctor", or choose another member with --member',
  }),
  noSuchDatabase: defineError({
    code: 'KN0604',
    message: 'database "{database}" does not exist or accepts no connections',
    hint: 'choose one of: {databases}',
  }),
  statementsOff: defineError({
    code: 'KN0605',
    message: 'pg_stat_statements is not set up on {member}: {detail}',
    hint: 'run "kornakctl stats queries --enable"',
  }),
  statementsMissing: defineError({
    code: 'KN0606',
    message: 'pg_stat_statements is not installed on {member}; nothing was changed',
    hint: "install PostgreSQL's contrib package on every member, and run the command again",
  }),
  preloadOverridden: defineError({
    code: 'KN0607',
    message: 'shared_preload_libraries on {member} is set in {place}, which overrides the cluster configuration',
    hint: 'add pg_stat_statements to it there, run "kornakctl reload CLUSTER", and run the command again',
  }),
  noLeader: defineError({
    code: 'KN0608',
    message: 'cluster {cluster} has no leader',
    hint: 'choose a member with --member, or run "kornakctl doctor" to find the cause',
  }),
  noSuchMember: defineError({
    code: 'KN0609',
    message: 'cluster {cluster} has no running member named {member}',
    hint: 'choose one of: {members}',
  }),
  noMemberFound: defineError({
    code: 'KN0610',
    message: 'cannot find any member of cluster {cluster}: {detail}',
    hint: 'run the command with the file of a running member (-c FILE), or give the REST API of a member with --member-url',
  }),
  bundleFailed: defineError({
    code: 'KN0611',
    message: 'cannot write the bundle {path}: {detail}',
    hint: 'give the name of a new file in a writable directory, and check that tar and gzip are installed',
  }),
  noLogs: defineError({
    code: 'KN0612',
    message: 'no member returned its logs',
    hint: 'see the messages above, and run "kornakctl doctor"',
  }),
  preloadDiffers: defineError({
    code: 'KN0613',
    message: 'the members have different values of shared_preload_libraries: {values}',
    hint: 'set one list that includes pg_stat_statements with "kornakctl edit-config -p shared_preload_libraries=LIST", and run the command again',
  }),
  preloadNotApplied: defineError({
    code: 'KN0614',
    message: 'shared_preload_libraries was changed in the cluster configuration, but has not been applied on {members}',
    hint: 'run "kornakctl doctor" to see whether the setting was rejected, and then run the command again',
  }),
  noSuchSession: defineError({
    code: 'KN0630',
    message: 'session {pid} does not exist on {member}, or has another start time',
    hint: 'run "kornakctl sessions" again; the session may have ended, or be on another member',
  }),
  serverProcess: defineError({
    code: 'KN0631',
    message: 'process {pid} on {member} is not a client session: its type is {type}',
    hint: 'only client sessions and autovacuum workers can be cancelled or ended',
  }),
  preparedTransaction: defineError({
    code: 'KN0632',
    message: 'pid 0 stands for prepared transactions, which have no session',
    hint: 'find it in pg_prepared_xacts, and run COMMIT PREPARED or ROLLBACK PREPARED in its database',
  }),
  waitsForStandby: defineError({
    code: 'KN0633',
    message: 'the commit of session {pid} on {member} waits for a synchronous standby; nothing was changed',
    hint: 'repair the standby, or pass --allow-unreplicated to release a commit that a failover can lose',
  }),
  noRunningQuery: defineError({
    code: 'KN0634',
    message: 'session {pid} on {member} runs no query that could be cancelled',
    hint: 'to release its locks, end it with "kornakctl sessions end"',
  }),
  sessionChanged: defineError({
    code: 'KN0635',
    message: 'session {pid} on {member} no longer does what was shown; nothing was changed',
    hint: 'list the sessions again; to end one whatever its transaction is, run "kornakctl sessions end" with --force',
  }),
  signalUnconfirmed: defineError({
    code: 'KN0636',
    message: 'cannot confirm that session {pid} on {member} has stopped: {detail}',
    hint: 'check with "kornakctl sessions"; do not use kill -9, because PostgreSQL then ends all sessions',
  }),
  signalDeclined: defineError({
    code: 'KN0637',
    message: 'the action on session {pid} was not confirmed; nothing was changed',
    hint: 'answer y, or pass --force',
  }),
  historyOff: defineError({
    code: 'KN0650',
    message: 'the load history is turned off on {member}',
    hint: "set kornak.history.enabled to true, in the dynamic configuration or in the member's file",
  }),
  historyUnsaved: defineError({
    code: 'KN0651',
    message: 'cannot save the load history: {detail}',
    hint: 'check the free space and the permissions of the state directory; only the history is affected',
  }),
  periodNotKept: defineError({
    code: 'KN0652',
    message: 'the period is outside the load history',
    hint: 'choose a period in the last 14 days',
  }),
};
