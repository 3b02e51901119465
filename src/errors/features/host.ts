import { defineError } from '../problem.ts';

export const HOST_ERRORS = {
  unavailable: defineError({
    code: 'KN0001',
    message: 'the feature host is not available: {detail}',
    hint: "the agent restarts it; try again, and check the agent's log if this persists. Failover is not affected",
  }),
  exited: defineError({
    code: 'KN0002',
    message: 'the feature host stopped ({detail}); restarting it in {seconds} s',
    hint: 'backups, routing updates, alerts and the dashboard on this member resume after the restart. Failover is not affected',
  }),
  timedOut: defineError({
    code: 'KN0003',
    message: 'the {feature} feature did not respond within {seconds} s',
    hint: 'the request may still take effect; check its result before you repeat it',
  }),
  busy: defineError({
    code: 'KN0004',
    message: 'the feature host is handling too many requests',
    hint: 'try again in a few seconds',
  }),
  noRoute: defineError({
    code: 'KN0005',
    message: 'the {feature} feature has no route {method} {path}',
    hint: 'see docs/reference/rest.md, and check that the member runs the same version of Kornak as the client',
  }),
  invalidSettings: defineError({
    code: 'KN0006',
    message: 'the settings of the {feature} feature are invalid: {detail}',
    hint: 'correct them with "kornakctl edit-config" or in the local file; until then, the last valid settings stay in effect',
  }),
  failed: defineError({
    code: 'KN0007',
    message: 'the {feature} feature failed: {detail}',
    hint: "see the agent's log, and report the error if its cause is not clear",
  }),
  etcdUnreachable: defineError({
    code: 'KN0008',
    message: 'could not {action} {key} in etcd: {detail}',
    hint: 'check the health of etcd, then try again',
  }),
  keyConflict: defineError({
    code: 'KN0009',
    message: 'could not update {key} in etcd, because other members kept changing it',
    hint: 'try again',
  }),
  noTask: defineError({
    code: 'KN0010',
    message: 'this member has no task {id}',
    hint: 'ask the member that started the task; each feature keeps its last 50 tasks',
  }),
  taskInterrupted: defineError({
    code: 'KN0011',
    message: 'the {kind} task was interrupted, because the feature host stopped',
    hint: 'run the command again',
  }),
  taskCancelled: defineError({
    code: 'KN0012',
    message: 'the {kind} task was cancelled',
    hint: 'run the command again if it is still needed',
  }),
  tooManyTasks: defineError({
    code: 'KN0013',
    message: 'the {feature} feature is already running {count} tasks',
    hint: 'wait for one of them to finish',
  }),
  unsupported: defineError({
    code: 'KN0014',
    message: 'member {name} does not have the {feature} feature',
    hint: 'it runs Patroni; migrate it to Kornak, or choose another member',
  }),
  taskLost: defineError({
    code: 'KN0015',
    message: 'lost contact with {name} while task {id} was running: {detail}',
    hint: 'the task may still be running; check its result before you repeat the command',
  }),
  replyTooLarge: defineError({
    code: 'KN0016',
    message: 'the response of the {feature} feature is larger than {bytes} bytes',
    hint: 'request less data at a time',
  }),
  localOnly: defineError({
    code: 'KN0017',
    message: '{path} cannot be stored in etcd, because it is a secret or selects a local file or program',
    hint: "set it in each member's file",
  }),
  nothingToRun: defineError({
    code: 'KN0018',
    message: '{path} configures nothing for the router to run',
    hint: 'add a kornak.routing section; see docs/install/by-hand.md',
  }),
  routerUsage: defineError({
    code: 'KN0019',
    message: 'cannot start the router: {detail}',
    hint: 'run "kornak router FILE" with a file that has scope, etcd3 and kornak.routing; see docs/install/by-hand.md',
  }),
  invalidRequest: defineError({
    code: 'KN0020',
    message: 'the request is invalid: {detail}',
    hint: 'openapi.json describes the body and the parameters of each route',
  }),
  invalidResponse: defineError({
    code: 'KN0021',
    message: 'member {name} sent an invalid {subject}: {detail}',
    hint: 'a change may have taken effect, so check before you repeat it; compare the versions with "kornakctl version", and use the kornakctl of that member',
  }),
  workSuspended: defineError({
    code: 'KN0022',
    message: '{work} is suspended, because PostgreSQL on {member} died during it',
    hint: 'find the cause with "kornakctl logs", repair it, and run "kornakctl alerts retry {id}"',
  }),
  workDelayed: defineError({
    code: 'KN0023',
    message: '{work} is delayed, because it may have crashed PostgreSQL',
    hint: 'wait ten seconds; it continues by itself if it was not the cause',
  }),
};
