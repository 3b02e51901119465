import type { ClusterView } from '../../core/model/cluster.ts';
import type { Snapshot } from '../../core/model/snapshot.ts';
import { API_ERRORS } from '../../errors/api.ts';
import type { Problem } from '../../errors/problem.ts';
import type { RuntimeApi } from '../../ports/runtime-api.ts';
import { type Answer, errorText, text } from '../http/answer.ts';
import type { Wanted } from './switchover-request.ts';

export interface PendingChange {
  readonly wanted: Wanted;
  /** The leader at the time of the request. */
  readonly leader: string | undefined;
  /** Revision that /failover had before the request was written. */
  readonly revision: number;
  readonly budgetMs: number;
}

/** Waits until a snapshot shows a new leader or that the request was dropped. */
export function awaitLeader(runtimeApi: RuntimeApi, pending: PendingChange): Promise<Answer> {
  return new Promise((resolve) => {
    const settle = (answer: Answer): void => {
      clearTimeout(timer);
      stop();
      resolve(answer);
    };
    const look = (snapshot: Snapshot | undefined): void => {
      const cluster = snapshot?.observation.cluster;
      const answer = cluster?.kind === 'seen' ? outcomeIn(cluster.value, pending) : undefined;
      if (answer !== undefined) settle(answer);
    };
    const timer = setTimeout(() => {
      settle(errorText(503, statusUnknown(pending)));
    }, pending.budgetMs);
    const stop = runtimeApi.onSnapshot(look);
    look(runtimeApi.snapshot());
  });
}

function outcomeIn(view: ClusterView, { wanted, leader, revision }: PendingChange): Answer | undefined {
  const { action, candidate } = wanted;
  const now = view.leader?.name;
  if (now !== undefined && now !== leader) {
    if (candidate !== undefined && candidate !== now)
      return text(200, `${action === 'switchover' ? 'Switched' : 'Failed'} over to "${now}" instead of "${candidate}"`);
    return text(200, `Successfully ${action === 'switchover' ? 'switched' : 'failed'} over to "${now}"`);
  }
  const isDropped = view.failover.value === undefined && view.failover.revision > revision;
  return isDropped ? errorText(503, API_ERRORS.leaderChangeFailed({ action: titleOf(action) })) : undefined;
}

function statusUnknown({ wanted, budgetMs }: PendingChange): Problem {
  const seconds = Math.round(budgetMs / 1000);
  return API_ERRORS.leaderChangeUnknown({ action: titleOf(wanted.action), seconds });
}

function titleOf(action: Wanted['action']): string {
  return action === 'switchover' ? 'Switchover' : 'Failover';
}
