import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterView } from '../../core/model/cluster.ts';
import type { Snapshot } from '../../core/model/snapshot.ts';
import { API_ERRORS } from '../../errors/api.ts';
import type { Problem } from '../../errors/problem.ts';
import type { RuntimeApi } from '../../ports/runtime-api.ts';
import { type Answer, errorText, text } from '../http/answer.ts';
import { causeFrom, causeHeader } from '../http/cause-header.ts';
import { storedEventsOf } from '../status/stored-event.ts';
import type { Wanted } from './switchover-request.ts';

/** The events of another member reach etcd about half a second after its refusal. */
const CAUSE_POLLS = 6;
const CAUSE_POLL_MS = 250;

export interface PendingChange {
  readonly wanted: Wanted;
  /** The leader at the time of the request. */
  readonly leader: string | undefined;
  /** Revision that /failover had before the request was written. */
  readonly revision: number;
  readonly budgetMs: number;
}

/** Waits until a snapshot shows a new leader or that the request was dropped. */
export async function awaitLeader(runtimeApi: RuntimeApi, pending: PendingChange): Promise<Answer> {
  const answer = await awaitOutcome(runtimeApi, pending);
  if (answer.code !== API_ERRORS.leaderChangeFailed.code) return answer;
  for (let polls = 0; ; polls += 1) {
    const snapshot = runtimeApi.snapshot();
    const cause = snapshot && refusalIn(snapshot, pending);
    if (cause !== undefined) return { ...answer, headers: causeHeader(cause) };
    if (polls === CAUSE_POLLS || snapshot?.observation.self.name === pending.leader) return answer;
    await sleep(CAUSE_POLL_MS);
  }
}

function refusalIn({ events, clusterEvents }: Snapshot, { revision }: PendingChange): Problem | undefined {
  const event = storedEventsOf([events, clusterEvents?.() ?? []]).findLast(
    ({ kind, evidence }) => kind === 'switchover.refused' && Number(evidence['revision']) > revision,
  );
  return event && causeFrom({ code: event.code, message: event.text, hint: event.hint });
}

function awaitOutcome(runtimeApi: RuntimeApi, pending: PendingChange): Promise<Answer> {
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
