// Whether the state of the cluster allows replacing its data.
import type { ClusterView } from '../../../core/model/cluster.ts';
import { unfinishedRestore } from '../../../core/model/restore.ts';
import { isNeverLeader } from '../../../core/model/tags.ts';
import { RESTORE_ERRORS } from '../../../errors/features/restore.ts';
import type { Problem } from '../../../errors/problem.ts';

/** `resumable` is the restore in this member's journal. One whose member or journal is gone can be replaced by a new one. */
export function whyNotRestorable(view: ClusterView, me: string, resumable: string | undefined): Problem | undefined {
  const run = unfinishedRestore(view);
  const canResume = run?.member === me ? run.id === resumable : view.members.some(({ name }) => name === run?.member);
  if (run !== undefined && canResume) return RESTORE_ERRORS.unfinished(run);
  const [reason, remedy] = obstacleIn(view, me) ?? [];
  return reason === undefined ? undefined : RESTORE_ERRORS.clusterNotReady({ reason, remedy: remedy ?? '' });
}

function obstacleIn(view: ClusterView, me: string): readonly [reason: string, remedy: string] | undefined {
  const { config, members } = view;
  if (config.value?.standbyCluster !== undefined)
    return ['it is a standby cluster', 'restore the cluster that it follows, or promote it first'];
  if (config.value?.paused === true) return ['it is in maintenance mode', 'run "kornakctl resume" first'];
  const unguarded = view.unguarded[0]?.name;
  if (unguarded !== undefined)
    return [
      `${unguarded} may still be running as an unguarded primary`,
      `start its agent; if its host is lost, delete kornak/unguarded/${unguarded} in etcd`,
    ];
  const older = members.find(({ data }) => data.kornak?.can.includes('restore') !== true)?.name;
  if (older !== undefined)
    return [`${older} runs Patroni or an older Kornak, which would not stop for it`, `upgrade ${older}, or stop it`];
  if (isNeverLeader(members.find(({ name }) => name === me)?.data.tags))
    return [`${me} may not become the leader`, 'choose another member with --member'];
  return undefined;
}
