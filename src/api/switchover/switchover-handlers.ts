import { type Answer, page, text } from '../http/answer.ts';
import { awaitLeader } from './await-leader.ts';
import type { ApiRequest, HandlerContext } from '../endpoint.ts';
import { storeSilent } from '../status/read-handlers.ts';
import { clusterRefusal } from './switchover-checks.ts';
import { type Action, failoverRequest, wantedFrom } from './switchover-request.ts';

const WAIT_MIN_MS = 10_000;

export function postSwitchover(request: ApiRequest, context: HandlerContext): Promise<Answer> {
  return ask('switchover', request, context);
}

export function postFailover(request: ApiRequest, context: HandlerContext): Promise<Answer> {
  return ask('failover', request, context);
}

async function ask(path: Action, { body }: ApiRequest, { runtimeApi, situation }: HandlerContext): Promise<Answer> {
  if (situation?.view === undefined) return storeSilent();
  const { view, config, isPaused, observation } = situation;
  const wallMs = observation.wallMs + runtimeApi.nowMs() - observation.nowMs;
  const wanted = wantedFrom(path, body, { wallMs, isPaused });
  if ('status' in wanted) return wanted;
  const refusal = await clusterRefusal(wanted, view, runtimeApi);
  if (refusal !== undefined) return refusal;
  const revision = view.failover.revision;
  const written = await runtimeApi.writeFailover(failoverRequest(wanted));
  if (written.kind !== 'done' && written.kind !== 'unknown') return text(503, 'failed to write failover key into DCS');
  if (wanted.scheduledAt !== undefined) {
    return written.kind === 'done'
      ? text(202, 'Switchover scheduled')
      : text(503, 'Switchover status unknown: whether it was scheduled could not be learnt from DCS');
  }
  const budgetMs = 2 * Math.max(WAIT_MIN_MS, config.loopWaitMs);
  return awaitLeader(runtimeApi, { wanted, leader: view.leader?.name, revision, budgetMs });
}

export async function deleteSwitchover(_: ApiRequest, { runtimeApi, situation }: HandlerContext): Promise<Answer> {
  if (situation?.view === undefined) return storeSilent();
  if (situation.view.failover.value?.scheduledAt === undefined) return text(404, 'no switchover is scheduled');
  const written = await runtimeApi.writeFailover(undefined);
  if (written.kind === 'done') return text(200, 'scheduled switchover deleted');
  return page(409, 'The scheduled switchover was changed by somebody else at the same time, or DCS did not answer');
}
