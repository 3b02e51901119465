import { epochMsOf } from '../../core/model/timestamp.ts';
import type { RequestOutcome } from '../../ports/runtime-api.ts';
import { type Answer, text } from '../http/answer.ts';
import type { ApiRequest, HandlerContext } from '../endpoint.ts';
import { wantedRestart } from './restart-request.ts';

const SCHEDULED_ALREADY = 'Another restart is already scheduled';
/** Beside the time that the server may take to start. */
const STOP_MS = 75_000;

/** Answers once the restart is over, or scheduled. */
export async function postRestart({ body }: ApiRequest, { runtimeApi, situation }: HandlerContext): Promise<Answer> {
  if (situation === undefined) return text(503, 'the first cycle has not ended yet');
  const { observation, config, isPaused } = situation;
  const wallMs = observation.wallMs + runtimeApi.nowMs() - observation.nowMs;
  const wanted = wantedRestart(body, { wallMs, isPaused });
  if ('status' in wanted) return wanted;
  const { wish, schedule } = wanted;
  const atMs = schedule === undefined ? undefined : epochMsOf(schedule);
  if (schedule !== undefined && atMs !== undefined) {
    const outcome = await runtimeApi.operate({ kind: 'scheduleRestart', wish, at: schedule, atMs });
    return reply(outcome, 202, outcome.kind === 'notDone' && outcome.why === SCHEDULED_ALREADY ? 409 : 500);
  }
  const startMs = wish.timeoutMs ?? Math.max(config.primaryStartTimeoutMs, STOP_MS);
  return reply(await runtimeApi.operate({ kind: 'restart', wish }, STOP_MS + startMs), 200, 503);
}

export async function deleteRestart(_: ApiRequest, { runtimeApi }: HandlerContext): Promise<Answer> {
  return reply(await runtimeApi.operate({ kind: 'cancelRestart' }), 200, 404);
}

/** As on SIGHUP. */
export function postReload(_: ApiRequest, { runtimeApi }: HandlerContext): Answer {
  runtimeApi.reload();
  return text(202, 'reload scheduled');
}

function reply(outcome: RequestOutcome<string>, good: number, bad: number): Answer {
  if (outcome.kind === 'done') return text(good, outcome.value);
  if (outcome.kind === 'unknown') return text(503, outcome.why);
  return text(bad, outcome.kind === 'conflict' ? 'somebody else was faster' : outcome.why);
}
