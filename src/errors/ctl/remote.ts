// Running a command on a node, with -c and a cluster file.
import { defineError } from '../problem.ts';

export const REMOTE_ERRORS = {
  noNode: defineError({
    code: 'KN2030',
    message: 'no node of cluster {cluster} can run the command:{detail}',
    hint: 'nothing was changed; check that ssh and sudo work without a prompt, or run kornakctl as root on a node, without -c',
  }),
  outcomeUnknown: defineError({
    code: 'KN2031',
    message: 'lost contact with "{name}" on {node}; its outcome is unknown, and it may still be running',
    hint: 'it was not repeated; check "{ctl} operations" and "{ctl} list" before you run it again',
  }),
  contactLost: defineError({
    code: 'KN2032',
    message: 'lost contact with "{name}" on {node}; its output may be incomplete',
    hint: 'run the command again',
  }),
  notStarted: defineError({
    code: 'KN2033',
    message: 'could not send the command to {node}: {detail}',
    hint: 'nothing was changed; run the command again, or choose another node with --on',
  }),
  notFromHere: defineError({
    code: 'KN2034',
    message: '"{what}" cannot be used with a cluster file',
    hint: '{instead}',
  }),
  needsNode: defineError({
    code: 'KN2035',
    message: '"{name}" acts on the machine that it runs on',
    hint: 'name that node with --on NODE',
  }),
  pathOnNode: defineError({
    code: 'KN2036',
    message: '{flag} cannot use {path} on this machine',
    hint: 'put it on a node, give its absolute path there, and add {option} NODE',
  }),
  unknownNode: defineError({
    code: 'KN2037',
    message: 'the cluster file has no node {name}',
    hint: 'choose one of {names}',
  }),
  notCollected: defineError({
    code: 'KN2038',
    message: 'could not copy the result from {node}: {detail}',
    hint: 'run the command again, or run it as root on a node',
  }),
  portInUse: defineError({
    code: 'KN2039',
    message: 'cannot listen on port {port} of this machine: {detail}',
    hint: 'choose a free port with --port',
  }),
} as const;
