// Calls the routes of a feature on a member, and follows its tasks.
import type { ApiCall, ApiReply } from '../api/client.ts';
import type { FeatureName } from '../config/features/index.ts';
import { recordFromJson, textField } from '../core/layout/fields.ts';
import type { Member } from '../core/model/cluster.ts';
import type { TaskRecord } from '../core/model/task.ts';
import { HOST_ERRORS } from '../errors/features/host.ts';
import type { ErrorCode } from '../errors/problem.ts';
import { Refusal } from '../system/refusal.ts';
import { callMember, failedRequest } from './call-member.ts';
import type { Client, Observer } from './client.ts';
import { progressText } from '../core/operations/record.ts';

export interface FeatureCall {
  readonly feature: FeatureName;
  readonly method?: ApiCall['method'];
  /** Relative to /kornak/FEATURE. It may have a query. */
  readonly path: string;
  readonly body?: unknown;
  readonly budgetMs?: number;
}

/** The feature host may have to start first. */
const BUDGET_MS = 15_000;
const POLL_FIRST_MS = 50;
/** The pause grows slowly, so that it adds little to the time of a short task. */
const POLL_STEP_MS = 1;
const POLL_MAX_MS = 400;
/** How long a member may be unreachable while its task is being followed. */
const SILENCE_MS = 60_000;

/** Returns the JSON response, whose type the caller states. Throws Refusal with the feature's own code and hint. */
export async function callFeature<Body>(
  client: Pick<Client, 'callApi'>,
  member: Member,
  { feature, method = 'GET', path, body, budgetMs = BUDGET_MS }: FeatureCall,
): Promise<Body> {
  const reply = await callMember(member, { method, path: `/kornak/${feature}${path}`, body, budgetMs }, client);
  if (reply.kind !== 'answered') throw failedRequest(member.name, reply);
  // Patroni and Kornak 0.1 answer an unknown GET with their status, and other methods with 501.
  if (reply.feature === undefined && reply.status !== 401 && reply.status !== 403 && reply.status !== 429)
    throw new Refusal(HOST_ERRORS.unsupported({ name: member.name, feature }));
  if (reply.status >= 400) throw refusalOf(member.name, reply);
  return JSON.parse(reply.body) as Body;
}

function refusalOf(name: string, reply: ApiReply & { readonly kind: 'answered' }): Refusal {
  const body = recordFromJson(reply.body) ?? {};
  const [code, message, hint] = ['code', 'message', 'hint'].map((field) => textField(body, field));
  if (code === undefined || message === undefined || hint === undefined) return failedRequest(name, reply);
  return new Refusal({ code: code as ErrorCode, message, hint });
}

export interface StartedTask {
  readonly member: Member;
  readonly feature: FeatureName;
  readonly started: TaskRecord;
  /** Called with the latest state after each poll. */
  readonly onTask?: (task: TaskRecord) => void;
}

/** Reports the task's progress until it ends, and returns its result. Throws Refusal unless it succeeded. */
export async function awaitTask<Result>(
  client: Pick<Client, 'callApi'>,
  { member, feature, started, onTask }: StartedTask,
  observer: Observer,
): Promise<Result> {
  let task = started;
  let heardAtMs = observer.now().getTime();
  try {
    for (
      let pauseMs = POLL_FIRST_MS;
      task.state === 'running';
      pauseMs = Math.min(pauseMs + POLL_STEP_MS, POLL_MAX_MS)
    ) {
      showProgress(observer, task);
      await observer.sleep(pauseMs);
      const now = await readTask(client, member, feature, task.id);
      const nowMs = observer.now().getTime();
      if (typeof now !== 'string') [task, heardAtMs] = [now, nowMs];
      else if (nowMs - heardAtMs > SILENCE_MS)
        throw new Refusal(HOST_ERRORS.taskLost({ name: member.name, id: task.id, detail: now }));
      onTask?.(task);
    }
  } finally {
    observer.progress(undefined);
  }
  if (task.problem !== undefined) throw new Refusal(task.problem);
  return task.result as Result;
}

/** Returns the reason if the member does not answer. */
async function readTask(
  client: Pick<Client, 'callApi'>,
  member: Member,
  feature: FeatureName,
  id: string,
): Promise<TaskRecord | string> {
  try {
    return await callFeature<TaskRecord>(client, member, { feature, path: `/tasks/${id}` });
  } catch (error) {
    if (!(error instanceof Refusal) || error.problem.code === HOST_ERRORS.noTask.code) throw error;
    return error.message;
  }
}

export function showProgress(observer: Pick<Observer, 'progress'>, { state, kind, progress }: TaskRecord): void {
  observer.progress(state === 'running' ? progressText(progress ?? { phase: kind }) : undefined, progress?.fraction);
}

/** A path with those parameters that have a value. */
export function withParameters(path: string, values: Readonly<Record<string, string | number | undefined>>): string {
  const given = Object.entries(values).flatMap(([name, value]) =>
    value === undefined ? [] : [`${name}=${encodeURIComponent(value)}`],
  );
  return given.length === 0 ? path : `${path}?${given.join('&')}`;
}
