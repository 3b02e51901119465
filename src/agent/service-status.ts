// The status line that `systemctl status` shows.
import type { MemberStatus } from '../core/model/feature-messages.ts';
import type { Snapshot } from '../core/model/snapshot.ts';
import { memberStatusOf } from './features/member-status.ts';
import { notifyService } from './notify-service.ts';

export function serviceStatusText(scope: string, status: MemberStatus): string {
  const { role, state, timeline, leader, isLeader, isEtcdReachable, isPaused } = status;
  const lock = leader === undefined ? 'the cluster has no leader' : `leader is ${leader}`;
  return [
    `${role.replace('_', ' ')} in ${scope}`,
    state,
    ...(timeline === undefined ? [] : [`timeline ${timeline}`]),
    ...(isEtcdReachable ? [isLeader ? 'holds the leader lock' : lock] : ['etcd is unreachable']),
    ...(isPaused ? ['maintenance mode'] : []),
  ]
    .join(', ')
    .replaceAll(/\p{Cc}/gu, ' ');
}

/** A snapshot listener that reports each change to the service manager. Without one, it does nothing. */
export function serviceStatusReporter(scope: string): (snapshot: Snapshot) => void {
  if (process.env['NOTIFY_SOCKET'] === undefined) return () => undefined;
  let reported: string | undefined;
  return (snapshot) => {
    const text = serviceStatusText(scope, memberStatusOf(snapshot, snapshot.atMs));
    if (text !== reported) void notifyService(`STATUS=${text}`).catch(() => undefined);
    reported = text;
  };
}
