import { leaderFirst } from '../../../client/read-cluster.ts';
import { callMember } from '../../../client/call-member.ts';
import { localStamp } from '../../output/local-time.ts';
import { endDryRun } from '../../confirm-plan.ts';
import { exitAfterReading, refusedExit, type Session, readOrWarn } from '../../session.ts';
import { printFailure } from '../../output/print-failure.ts';

const BUDGET_MS = 15_000;

/** Cancels a scheduled switchover through the leader, then any other member, and finally directly in etcd. */
export async function flushSwitchover(cluster: string, session: Session, isDryRun = false): Promise<number> {
  const { view, isAbsent } = await readOrWarn(cluster, session);
  const { terminal } = session;
  if (view.failover.value?.scheduledAt === undefined) {
    terminal.out('No pending scheduled switchover');
    return exitAfterReading({ isAbsent }, session);
  }
  if (isDryRun) return endDryRun(terminal, 'cancel the scheduled switchover');
  for (const member of leaderFirst(view)) {
    const reply = await callMember(member, { method: 'DELETE', path: '/switchover', budgetMs: BUDGET_MS }, session);
    if (reply.kind !== 'answered') continue;
    if (reply.status === 200) {
      terminal.out(`Success: ${reply.body}`);
      return 0;
    }
    if (reply.status === 404) {
      printFailure(`Failed: ${reply.body}`, reply, terminal);
      return refusedExit(session);
    }
    printFailure(`Failed: member=${member.name}, status_code=${reply.status}, (${reply.body})`, reply, terminal);
  }
  terminal.out(`${localStamp(terminal.now())} Could not find any accessible member of cluster ${cluster}`);
  await session.dcs.writeFailover(cluster, undefined, view.failover.revision);
  await session.dcs.record(cluster, 'flush switchover: written directly to etcd');
  return 0;
}
