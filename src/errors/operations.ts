import { defineError } from './problem.ts';

export const OPERATION_ERRORS = {
  excluded: defineError({
    code: 'KN0050',
    message: 'cannot start the {kind} operation while {other} is running',
    hint: 'wait for it with "kornakctl operations follow {id}", or stop it with "kornakctl operations cancel {id}"',
  }),
  unfinished: defineError({
    code: 'KN0051',
    message: 'cannot start the {kind} operation, because {other} has stopped halfway',
    hint: 'finish that operation first: {recovery}',
  }),
  ownerLost: defineError({
    code: 'KN0052',
    message: 'the {kind} operation was interrupted: its process on {member} has ended or cannot reach etcd',
    hint: '{recovery}',
    advice: 'run "kornakctl operations resume", or repeat the command',
  }),
  recordLost: defineError({
    code: 'KN0053',
    message: 'the {kind} operation stopped, because it no longer holds its record in etcd',
    hint: 'check the health of etcd, and see in "kornakctl operations" whether another operation has taken over',
  }),
  irreversible: defineError({
    code: 'KN0054',
    message: 'cannot cancel {kind} {id}: it has passed its point of no return',
    hint: 'wait for it with "kornakctl operations follow {id}"',
  }),
  notRunning: defineError({
    code: 'KN0055',
    message: 'cannot cancel {kind} {id}: its state is "{state}"',
    hint: '{recovery}',
    advice: 'only a running operation can be cancelled, so resume or undo one that stopped halfway',
  }),
  notFound: defineError({
    code: 'KN0056',
    message: 'the cluster has no operation {id}',
    hint: '"kornakctl operations" lists the running and the recent ones',
  }),
  unexpected: defineError({
    code: 'KN0057',
    message: 'the {kind} operation failed: {detail}',
    hint: 'see the log or the output of the process that ran it, and report the error if its cause is not clear',
  }),
  stillRunning: defineError({
    code: 'KN0059',
    message: 'cannot abandon {kind} {id}: it is still running',
    hint: 'cancel it without --abandon, or wait for it to end',
  }),
  finishedFirst: defineError({
    code: 'KN0060',
    message: '{name} finished before it could be cancelled',
    hint: 'see its result with "kornakctl operations show"',
  }),
  requestFailed: defineError({
    code: 'KN0061',
    message: 'the request to {member} failed: {detail}',
    hint: 'check with "kornakctl list" whether it took effect before you repeat it',
  }),
  unconfirmed: defineError({
    code: 'KN0062',
    message: 'the configuration was changed, but the {change} was not complete when the command stopped waiting',
    hint: 'follow it with "kornakctl list"',
  }),
  noStep: defineError({
    code: 'KN0063',
    message: 'cannot {step} {name}: {reason}',
    hint: '"kornakctl operations show ID" shows the state of an operation, and what to do if it has failed',
  }),
  needsArguments: defineError({
    code: 'KN0064',
    message: 'cannot {step} {name} without arguments that its record does not have',
    hint: 'pass them as you did the first time: "kornakctl operations {step} {id} -- {needs}"',
  }),
};
