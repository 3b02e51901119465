import { defineError } from './problem.ts';

export const CLUSTER_SWITCH_ERRORS = {
  notReady: defineError({
    code: 'KN2500',
    message: 'cannot switch over to {target}: {reason}',
    hint: '{remedy}',
    advice: 'run "kornakctl doctor" on both clusters, and check again with --dry-run',
  }),
  inProgress: defineError({
    code: 'KN2501',
    message: 'cannot {action}: the switchover from cluster {source} to cluster {target} is not finished',
    hint: 'run "kornakctl switchover --to-cluster FILE" with --resume or --cancel; if the other cluster is lost, run "kornakctl switchover --abandon"',
  }),
  cancelled: defineError({
    code: 'KN2502',
    message: 'the switchover was cancelled, and {source} is still the primary cluster: {reason}',
    hint: 'remove the cause, and start the switchover again',
  }),
  unfinished: defineError({
    code: 'KN2503',
    message: 'the switchover is not finished, and both clusters may be read-only: {reason}',
    hint: 'run "kornakctl explain" in both clusters, remove the cause, and repeat this command with --resume',
  }),
  lacksWal: defineError({
    code: 'KN2504',
    message: 'cannot become the primary: the local WAL ends at {position}, but cluster {source} stopped at {final}',
    hint: 'start a member that has that WAL; if there is none, see "Switching between two clusters" in the manual',
  }),
  noSwitch: defineError({
    code: 'KN2505',
    message: 'found no unfinished switchover between clusters',
    hint: 'start one with "kornakctl switchover --to-cluster FILE"',
  }),
  wrongCluster: defineError({
    code: 'KN2506',
    message: '{other} has no record of the switchover from cluster {source} to cluster {target}',
    hint: 'check the file of --to-cluster; if the etcd data of that cluster is lost, run "kornakctl switchover --abandon"',
  }),
  abandoned: defineError({
    code: 'KN2507',
    message: '{other} has left the switchover, and may have been promoted by hand',
    hint: 'run "kornakctl switchover --abandon" in {cluster}, and make sure that exactly one cluster is promoted',
  }),
  tooLate: defineError({
    code: 'KN2508',
    message: 'cannot cancel the switchover: a member of {target} may have been promoted',
    hint: 'run the command with --resume to finish or confirm it, and then switch back',
  }),
  notFollowing: defineError({
    code: 'KN2509',
    message: '{target} is now the primary cluster, but {source} does not stream from it yet',
    hint: 'move the clients now; then run "kornakctl explain" in {source}, and check its standby_cluster section',
  }),
  needsFile: defineError({
    code: 'KN2510',
    message: '--resume, --cancel, --host, --port and --timeout need --to-cluster',
    hint: 'name the configuration file of the other cluster with --to-cluster FILE',
  }),
  noScope: defineError({
    code: 'KN2511',
    message: '{file} does not name a cluster',
    hint: 'set scope in that file',
  }),
};
