// KN4xxx: REST API. A response has the message as its body and the code in the X-Kornak-Error-Code header.
import { defineError } from './problem.ts';

export const API_ERRORS = {
  // Any request
  internal: defineError({
    code: 'KN4001',
    message: 'internal error; see the log of the agent',
    hint: 'report this as a bug, with the log of the agent',
  }),
  unsupportedMethod: defineError({
    code: 'KN4002',
    message: 'Server does not support this operation ({method})',
    hint: 'check the method and the path in docs/reference/rest.md',
    isPatroniText: true,
  }),
  lengthRequired: defineError({
    code: 'KN4003',
    message: 'Content-Length is required',
    hint: 'send the body with a Content-Length header, without chunked encoding',
  }),
  bodyTooLarge: defineError({
    code: 'KN4004',
    message: 'The request body exceeds {bytes} bytes',
    hint: 'send a smaller body',
  }),
  bodyIncomplete: defineError({
    code: 'KN4005',
    message: 'The connection closed before the request body was complete',
    hint: 'send the request again',
  }),
  bodyTooDeep: defineError({
    code: 'KN4006',
    message: 'The request body is nested more than {depth} levels deep',
    hint: 'send a body with fewer levels',
  }),
  bodyNotObject: defineError({
    code: 'KN4007',
    message: 'The request body must be a non-empty JSON object',
    hint: 'check the JSON syntax and the quoting in your shell',
  }),
  invalidField: defineError({
    code: 'KN4008',
    message: '{field} must be {expected}',
    hint: 'correct that field of the request body',
  }),
  tooManyRequests: defineError({
    code: 'KN4009',
    message: 'too many requests are waiting',
    hint: 'send fewer requests at a time, and try again',
  }),
  timedOut: defineError({
    code: 'KN4010',
    message: 'the request did not complete within {seconds} seconds',
    hint: 'it may still take effect; check the result before you repeat it',
  }),
  starting: defineError({
    code: 'KN4011',
    message: 'the agent is starting and has not completed its first HA cycle',
    hint: 'try again in a few seconds; if this persists, see the log of the agent',
  }),
  etcdUnreachable: defineError({
    code: 'KN4012',
    message: 'etcd is unreachable',
    hint: 'check etcd with "etcdctl endpoint health", or send the request to another member',
  }),
  conflict: defineError({
    code: 'KN4013',
    message: 'the request conflicts with a concurrent change',
    hint: 'check the state of the cluster, and try again',
  }),
  outcomeUnknown: defineError({
    code: 'KN4014',
    message: '{reason}',
    hint: 'the request may still take effect; check "kornakctl list" before you repeat it',
    isPatroniText: true,
  }),
  listenerFailed: defineError({
    code: 'KN4015',
    message: 'the REST API could not accept a connection: {detail}',
    hint: 'check the limit on open files (ulimit -n) and the free memory',
  }),

  // Access control
  accessDenied: defineError({
    code: 'KN4101',
    message: 'Access is denied',
    hint: 'add the address of the client to restapi.allowlist',
    isPatroniText: true,
  }),
  certificateRequired: defineError({
    code: 'KN4102',
    message: 'client certificate required',
    hint: 'send a certificate signed by restapi.cafile; for kornakctl, set ctl.certfile',
    isPatroniText: true,
  }),
  credentialsMissing: defineError({
    code: 'KN4103',
    message: 'no auth header received',
    hint: 'send the user name and password of restapi.authentication',
    isPatroniText: true,
  }),
  credentialsWrong: defineError({
    code: 'KN4104',
    message: 'not authenticated',
    hint: 'use the user name and password of restapi.authentication on that member',
    isPatroniText: true,
  }),
  // The message has the fix, because patronictl and curl show nothing else.
  loginRequired: defineError({
    code: 'KN4105',
    message:
      "a login is required: use kornakctl with a member's file, or set restapi.authentication, or restapi.allowlist with allowlist_include_members, in the file of every member",
    hint: "the default login is derived from the scope and the database passwords, so the client needs the member's current ones; if the agent gets them from variables such as PATRONI_SUPERUSER_PASSWORD or from a password_file, the client needs the same variables, or access to that file",
  }),

  // Dynamic configuration
  noConfig: defineError({
    code: 'KN4201',
    message: 'There is no valid config key',
    hint: 'wait until the cluster is initialized, or replace the configuration with PUT /config',
  }),
  configInvalid: defineError({
    code: 'KN4202',
    message: '{reason}',
    hint: 'correct that setting; docs/reference/config.md lists the valid values',
  }),
  configConflict: defineError({
    code: 'KN4203',
    message: 'The configuration was changed by another client at the same time',
    hint: 'read the configuration again, and repeat the change',
  }),
  configNotWritten: defineError({
    code: 'KN4204',
    message: 'the configuration was not written: {reason}',
    hint: 'check that etcd accepts writes, and try again',
  }),
  configWriteUnknown: defineError({
    code: 'KN4205',
    message: 'the configuration may or may not have been written: {reason}',
    hint: 'check with "kornakctl show-config" before you repeat the change',
  }),
  trialRunning: defineError({
    code: 'KN4206',
    message: 'another configuration is being tested',
    hint: 'try again in a few seconds',
  }),

  // Switchover and failover
  failoverNeedsCandidate: defineError({
    code: 'KN4301',
    message: 'Failover could be performed only to a specific candidate',
    hint: 'set "candidate" to the member to promote',
    isPatroniText: true,
  }),
  switchoverNeedsLeader: defineError({
    code: 'KN4302',
    message: 'Switchover could be performed only from a specific leader',
    hint: 'set "leader" to the current leader',
    isPatroniText: true,
  }),
  pausedNeedsCandidate: defineError({
    code: 'KN4303',
    message: 'Switchover is possible only to a specific candidate in a paused state',
    hint: 'set "candidate", or run "kornakctl resume" first',
    isPatroniText: true,
  }),
  candidateIsLeader: defineError({
    code: 'KN4304',
    message: 'Switchover target and source are the same',
    hint: 'choose a replica as the candidate',
    isPatroniText: true,
  }),
  failoverScheduled: defineError({
    code: 'KN4305',
    message: "Failover can't be scheduled",
    hint: 'remove "scheduled_at", or schedule a switchover',
    isPatroniText: true,
  }),
  leaderMismatch: defineError({
    code: 'KN4306',
    message: 'leader name does not match',
    hint: 'set "leader" to the leader that "kornakctl list" shows',
    isPatroniText: true,
  }),
  candidateNotSynchronous: defineError({
    code: 'KN4307',
    message: 'candidate name does not match with sync_standby',
    hint: 'choose a synchronous standby, or run "kornakctl switchover --candidate NAME", which accepts any healthy replica if the leader runs Kornak; "kornakctl failover" also loses no commit as long as a Kornak leader stays healthy',
    isPatroniText: true,
  }),
  noSuchCandidate: defineError({
    code: 'KN4308',
    message: 'candidate does not exists',
    hint: 'choose a member that "kornakctl list" shows',
    isPatroniText: true,
  }),
  candidateNotInFailsafe: defineError({
    code: 'KN4309',
    message: '{action} is not possible: {candidate} is {reason}',
    hint: 'choose a member that GET /failsafe lists, or run "kornakctl recover --plan"',
  }),
  noSynchronousStandby: defineError({
    code: 'KN4310',
    message: '{action} is not possible: can not find sync_standby',
    hint: 'wait until a replica has become a synchronous standby',
    isPatroniText: true,
  }),
  noReplica: defineError({
    code: 'KN4311',
    message: '{action} is not possible: cluster does not have members except leader',
    hint: 'start a replica first',
    isPatroniText: true,
  }),
  noGoodCandidate: defineError({
    code: 'KN4312',
    message: '{action} is not possible: no good candidates have been found',
    hint: 'check that the REST API of a replica is reachable, that it has no nofailover tag, and that its watchdog works',
    isPatroniText: true,
  }),
  noCandidateInSite: defineError({
    code: 'KN4330',
    message: 'site {site} has no replica that can become the leader',
    hint: 'choose a site that has one ({sites}), or start a member without the nofailover tag there',
  }),
  candidateNotInSite: defineError({
    code: 'KN4331',
    message: '{candidate} is not a member of site {site}',
    hint: 'name only the site, or a candidate in that site',
  }),
  leaderWithoutSite: defineError({
    code: 'KN4332',
    message: 'cannot switch over to a site: the leader, {leader}, has no site',
    hint: 'set "site" in its file and reload it, or name a candidate instead of a site',
  }),
  noStandbyForSite: defineError({
    code: 'KN4333',
    message: 'a primary in site {site} would have no synchronous standby, so its commits would wait',
    hint: 'change synchronous_cross_site, or start a replica that it allows and that has no nosync tag',
  }),
  failoverKeyNotWritten: defineError({
    code: 'KN4313',
    message: 'failed to write failover key into DCS',
    hint: 'check that etcd accepts writes, and try again',
    isPatroniText: true,
  }),
  scheduleUnknown: defineError({
    code: 'KN4314',
    message: 'Switchover status unknown: etcd did not confirm that it was scheduled',
    hint: 'check "kornakctl list" for a scheduled switchover before you repeat the request',
  }),
  leaderChangeFailed: defineError({
    code: 'KN4315',
    message: '{action} failed',
    hint: 'run "kornakctl events" to see why the request was dropped',
    isPatroniText: true,
  }),
  leaderChangeUnknown: defineError({
    code: 'KN4316',
    message: '{action} status unknown after {seconds} seconds; operation may still be in progress',
    hint: 'check "kornakctl list" before you repeat the request',
    isPatroniText: true,
  }),
  noScheduledSwitchover: defineError({
    code: 'KN4317',
    message: 'no switchover is scheduled',
    hint: 'nothing needs to be cancelled; "kornakctl list" shows a scheduled switchover',
    isPatroniText: true,
  }),
  switchoverNotCancelled: defineError({
    code: 'KN4318',
    message: 'The scheduled switchover was changed by another client at the same time, or etcd is unreachable',
    hint: 'check "kornakctl list", and try again',
  }),

  // Restarts and schedules
  scheduledInPause: defineError({
    code: 'KN4401',
    message: "Can't schedule {action} in the paused state",
    hint: 'run "kornakctl resume" first, or omit the time',
    isPatroniText: true,
  }),
  timeZoneMissing: defineError({
    code: 'KN4402',
    message: 'Timezone information is mandatory for the scheduled {action}',
    hint: 'add an offset to the time, such as +00:00',
    isPatroniText: true,
  }),
  timeInvalid: defineError({
    code: 'KN4403',
    message: 'Unable to parse scheduled timestamp. It should be in an unambiguous format, e.g. ISO 8601',
    hint: 'write the time like 2030-01-31T03:00:00+00:00',
    isPatroniText: true,
  }),
  timeInPast: defineError({
    code: 'KN4404',
    message: 'Cannot schedule {action} in the past',
    hint: 'choose a later time, and check the clock of the member',
    isPatroniText: true,
  }),
  restartRoleInvalid: defineError({
    code: 'KN4405',
    message: 'PostgreSQL role should be either primary, standby_leader, or replica',
    hint: 'correct "role", or omit it',
    isPatroniText: true,
  }),
  restartVersionInvalid: defineError({
    code: 'KN4406',
    message: 'Invalid PostgreSQL version {version}: it should be X.Y (10 and later) or X.Y.Z',
    hint: 'write "postgres_version" as a string, such as "17.2"',
    isPatroniText: true,
  }),
  restartTimeoutInvalid: defineError({
    code: 'KN4407',
    message: 'Timeout should be a positive number of seconds',
    hint: 'correct "timeout", or omit it',
    isPatroniText: true,
  }),
  restartFilterUnknown: defineError({
    code: 'KN4408',
    message: 'Unknown filter for the scheduled restart: {key}',
    hint: 'use only schedule, role, postgres_version, restart_pending and timeout',
    isPatroniText: true,
  }),
  restartAlreadyScheduled: defineError({
    code: 'KN4409',
    message: 'Another restart is already scheduled',
    hint: 'cancel it first with "kornakctl flush CLUSTER MEMBER restart"',
    isPatroniText: true,
  }),
  restartNotDone: defineError({
    code: 'KN4410',
    message: '{reason}',
    hint: 'the restart was refused or has failed; run "kornakctl explain" for the state of the member',
    isPatroniText: true,
  }),
  restartNotCancelled: defineError({
    code: 'KN4411',
    message: '{reason}',
    hint: 'no restart was cancelled; "kornakctl list" shows the scheduled restarts',
    isPatroniText: true,
  }),

  // Bootstrap, reinitialize and divergence records
  bootstrapRefused: defineError({
    code: 'KN4501',
    message: '{reason}',
    hint: 'the bootstrap was refused; check with "kornakctl list" whether the cluster already exists',
  }),
  reinitializeRefused: defineError({
    code: 'KN4502',
    message: '{reason}',
    hint: 'only a replica of a running leader can be reinitialized; set "force" to cancel a running operation',
    isPatroniText: true,
  }),
  divergencesUnreadable: defineError({
    code: 'KN4503',
    message: 'could not read the divergence records: {detail}',
    hint: 'check the disk and the permissions of the state directory',
  }),
  noSuchDivergence: defineError({
    code: 'KN4504',
    message: 'divergence record {id} does not exist on this member',
    hint: 'GET /kornak/divergence lists the records',
  }),
  divergenceIdMissing: defineError({
    code: 'KN4505',
    message: 'the path must name a record: /kornak/divergence/ID',
    hint: 'GET /kornak/divergence lists the records',
  }),
  divergenceNotDiscarded: defineError({
    code: 'KN4506',
    message: 'could not discard the divergence record: {reason}',
    hint: 'check the disk and the permissions of the state directory, and try again',
  }),

  // Requests between members
  noFailsafeKey: defineError({
    code: 'KN4601',
    message: 'There is no failsafe key',
    hint: 'enable failsafe_mode with "kornakctl edit-config"',
  }),
  failsafeRefused: defineError({
    code: 'KN4602',
    message: '{reason}',
    hint: 'this member refused a failsafe grant; restore etcd so that the cluster can keep or elect a leader',
    isPatroniText: true,
  }),
  notLeader: defineError({
    code: 'KN4603',
    message: 'this member is not the leader',
    hint: 'send the request to the leader',
  }),
  tooManyStreams: defineError({
    code: 'KN4604',
    message: 'too many heartbeat streams are open',
    hint: 'close the clients of /kornak/heartbeat that are not members of the cluster',
  }),
} as const;
