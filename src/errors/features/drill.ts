import { defineError } from '../problem.ts';

export const DRILL_ERRORS = {
  unknownFault: defineError({
    code: 'KN2800',
    message: 'the drill has no fault named "{name}"',
    hint: 'separate the names with commas, and choose from: {names}',
  }),
  declined: defineError({
    code: 'KN2801',
    message: 'the drill was not started, because the answer was not the name of the cluster',
    hint: 'type {cluster}, or pass --force',
  }),
  unhealthy: defineError({
    code: 'KN2802',
    message: 'the cluster is not ready for a drill: {reason}',
    hint: '{fix}',
  }),
  wouldNotSurvive: defineError({
    code: 'KN2803',
    message: 'refusing the fault {fault} on {host}: {reason}',
    hint: 'correct that, or select other faults with --only',
  }),
  mayLoseCommits: defineError({
    code: 'KN2804',
    message: "the fault {fault} can lose your applications' commits, because {reason}",
    hint: 'pass --only switchover,standby-network, or accept the loss with --allow-data-loss',
  }),
  noWriter: defineError({
    code: 'KN2805',
    message: 'the drill cannot write as kornak_probe: {detail}',
    hint: 'the client probe must be on; run "kornakctl probe --repair" on a node',
  }),
  noHelper: defineError({
    code: 'KN2806',
    message: '{host} does not answer the drill: {detail}',
    hint: 'check SSH and "kornakctl list" there',
  }),
  notCaused: defineError({
    code: 'KN2807',
    message: 'could not carry out {fault} on {host}: {detail}',
    hint: 'run "kornakctl doctor" on a node before you try again',
  }),
  noWrites: defineError({
    code: 'KN2808',
    message: 'writes did not resume within {duration} of {fault} on {host}: {detail}',
    hint: 'the steps below the table show how far the cluster came. If it had a primary, check the proxies and that the virtual IP can move',
  }),
  notRecovered: defineError({
    code: 'KN2809',
    message: 'the cluster did not recover within {duration} of {fault} on {host}: {reason}',
    hint: 'run "kornakctl doctor" on a node',
  }),
  commitsLost: defineError({
    code: 'KN2810',
    message: '{count} acknowledged commits were lost in {fault} on {host}',
    hint: 'applications may have lost commits too; run "kornakctl doctor --bundle" now, and keep the diverged WAL of that member',
  }),
};
