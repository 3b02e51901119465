import { leaderMember } from '../../../core/layout/decode-cluster.ts';
import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import { callMember } from '../../cluster/call-member.ts';
import { localStamp } from '../../output/local-time.ts';
import { refusedExit, type Session } from '../../session.ts';

const BUDGET_MS = 15_000;

/** Takes a scheduled switchover back, by the leader's API, else by another's, else in the store. */
export async function flushSwitchover(cluster: string, session: Session): Promise<number> {
  const { view } = await session.dcs.read(cluster);
  const { terminal } = session;
  if (view.failover.value?.scheduledAt === undefined) {
    terminal.out('No pending scheduled switchover');
    return 0;
  }
  for (const member of leaderFirst(view)) {
    const reply = await callMember(member, { method: 'DELETE', path: '/switchover', budgetMs: BUDGET_MS }, session);
    if (reply.kind === 'answered' && (reply.status === 200 || reply.status === 404)) {
      terminal.out(`${reply.status === 200 ? 'Success' : 'Failed'}: ${reply.body}`);
      return reply.status === 200 ? 0 : refusedExit(session);
    }
    if (reply.kind === 'answered')
      terminal.out(`Failed: member=${member.name}, status_code=${reply.status}, (${reply.body})`);
  }
  terminal.out(`${localStamp(terminal.now())} Could not find any accessible member of cluster ${cluster}`);
  await session.dcs.writeFailover(cluster, undefined, view.failover.revision);
  await session.dcs.record(cluster, 'flush switchover: written to the store');
  return 0;
}

function leaderFirst(view: ClusterView): readonly Member[] {
  const leader = leaderMember(view);
  const others = view.members.filter(({ name }) => name !== leader?.name);
  return leader === undefined ? others : [leader, ...others];
}
