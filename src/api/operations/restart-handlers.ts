import { epochMsOf } from '../../core/model/timestamp.ts';
import { API_ERRORS } from '../../errors/api.ts';
import type { RequestOutcome } from '../../ports/runtime-api.ts';
import { type Answer, errorText, text } from '../http/answer.ts';
import { outcomeProblem } from './outcome-problem.ts';
import type { ApiRequest, HandlerContext } from '../endpoint.ts';
import { wantedRestart } from './restart-request.ts';

/** Time allowed for the stop, in addition to the start timeout. */
const STOP_MS = 75_000;

/** Responds when the restart has finished or has been scheduled. */
export async function postRestart({ body }: ApiRequest, { runtimeApi, situation }: HandlerContext): Promise<Answer> {
  if (situation === undefined) return errorText(503, API_ERRORS.starting());
  const { observation, config, isPaused } = situation;
  const wallMs = observation.wallMs + runtimeApi.nowMs() - observation.nowMs;
  const wanted = wantedRestart(body, { wallMs, isPaused });
  if ('status' in wanted) return wanted;
  const { wish, schedule } = wanted;
  const atMs = schedule === undefined ? undefined : epochMsOf(schedule);
  if (schedule !== undefined && atMs !== undefined) {
    const outcome = await runtimeApi.operate({ kind: 'scheduleRestart', wish, at: schedule, atMs });
    // The core reports this refusal with Patroni's fixed text.
    const duplicate = API_ERRORS.restartAlreadyScheduled();
    if (outcome.kind === 'notDone' && outcome.why === duplicate.message) return errorText(409, duplicate);
    return reply(outcome, 202, 500);
  }
  const startMs = wish.timeoutMs ?? Math.max(config.primaryStartTimeoutMs, STOP_MS);
  return reply(await runtimeApi.operate({ kind: 'restart', wish }, STOP_MS + startMs), 200, 503);
}

export async function deleteRestart(_: ApiRequest, { runtimeApi }: HandlerContext): Promise<Answer> {
  return reply(await runtimeApi.operate({ kind: 'cancelRestart' }), 200, 404, API_ERRORS.restartNotCancelled);
}

/** Has the same effect as SIGHUP. */
export function postReload(_: ApiRequest, { runtimeApi }: HandlerContext): Answer {
  runtimeApi.reload();
  return text(202, 'reload scheduled');
}

function reply(
  outcome: RequestOutcome<string>,
  good: number,
  bad: number,
  refused = API_ERRORS.restartNotDone,
): Answer {
  if (outcome.kind === 'done') return text(good, outcome.value);
  return errorText(outcome.kind === 'unknown' ? 503 : bad, outcomeProblem(outcome, refused));
}
