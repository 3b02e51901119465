// KN9xxx: the demo.
import { defineError } from './problem.ts';

export const DEMO_ERRORS = {
  // Command line.
  invalidArguments: defineError({
    code: 'KN9001',
    message: 'invalid arguments: {detail}',
    hint: 'run "kornak demo --help" to see the options',
  }),
  invalidMemberCount: defineError({
    code: 'KN9002',
    message: '--members must be 1 to {max}, not "{value}"',
    hint: 'choose a number in that range, or omit --members to get three',
  }),
  emptyDirectoryOption: defineError({
    code: 'KN9003',
    message: '--dir is empty',
    hint: 'name a directory, or omit --dir to use a temporary one',
  }),
  unknownScriptWord: defineError({
    code: 'KN9004',
    message: '--script: "{statement}" is not a valid statement',
    hint: 'use {words}, and separate statements with semicolons',
  }),
  statementAfterQuit: defineError({
    code: 'KN9005',
    message: '--script: nothing can follow "quit"',
    hint: 'move "quit" to the end of the script',
  }),

  // The demo's directory.
  directoryNotEmpty: defineError({
    code: 'KN9101',
    message: '{dir} is not empty and not a demo directory',
    hint: 'choose another directory with --dir',
  }),
  directoryInUse: defineError({
    code: 'KN9102',
    message: '{dir} is in use by a running demo (pid {pid})',
    hint: 'stop that demo, or choose another directory with --dir',
  }),
  noFreeDirectory: defineError({
    code: 'KN9103',
    message: 'all default demo directories in {dir} are in use',
    hint: 'choose a directory with --dir',
  }),
  cannotCreateDirectory: defineError({
    code: 'KN9104',
    message: 'cannot create {dir}: {detail}',
    hint: 'choose another directory with --dir',
  }),
  directoryNotAccessible: defineError({
    code: 'KN9105',
    message: 'user {user} cannot enter {dir}',
    hint: 'choose another directory with --dir, such as /var/tmp/demo',
  }),

  // Ports.
  noPortBlock: defineError({
    code: 'KN9201',
    message: 'ports {first} to {last}, which running demos reserve, are all in use',
    hint: 'stop another demo, or the programs that use these ports',
  }),
  peerPortInUse: defineError({
    code: 'KN9202',
    message: 'port {port}, which the kept etcd cluster needs, is in use',
    hint: 'stop the program that uses it, or start a new cluster with another --dir',
  }),
  noFreePort: defineError({
    code: 'KN9203',
    message: 'ports {first} to {last} are all in use',
    hint: 'free one of these ports',
  }),

  // Startup.
  noPostgresAccount: defineError({
    code: 'KN9301',
    message: 'PostgreSQL cannot run as root, and user {user} does not exist',
    hint: 'create it with "adduser --system --group {user}", or run as an ordinary user',
  }),
  etcdNotInstalled: defineError({
    code: 'KN9302',
    message: 'etcd was not found on PATH',
    hint: 'install it; on Debian, run "apt-get install etcd-server"',
  }),
  etcdNotReady: defineError({
    code: 'KN9303',
    message: 'etcd is not ready after {seconds} s',
    hint: 'look for the cause in {logFile}; --keep preserves the logs of a demo',
  }),
  agentExited: defineError({
    code: 'KN9304',
    message: 'the agent of {member} exited during startup ({status})',
    hint: 'look for the cause in the log lines below; --keep preserves the full logs',
  }),
  clusterNotReady: defineError({
    code: 'KN9305',
    message: 'the cluster is not ready after {seconds} s',
    hint: 'look for the cause in the log lines below; --keep preserves the full logs',
  }),
  interrupted: defineError({
    code: 'KN9306',
    message: 'the demo was interrupted before the cluster was ready',
    hint: 'start the demo again',
  }),
} as const;
