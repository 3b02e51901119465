// Calls the routes of a feature on a member, and follows its tasks.
import type { ApiReply } from '../api/client.ts';
import { failed, type Result, succeeded } from '../core/basics/result.ts';
import { parseJson } from '../core/layout/compact-json.ts';
import { recordFromJson, textField } from '../core/layout/fields.ts';
import { oneLine } from '../core/basics/one-line.ts';
import type { Member } from '../core/model/cluster.ts';
import type { TaskRecord } from '../core/model/task.ts';
import { HOST_ERRORS } from '../errors/features/host.ts';
import type { ErrorCode } from '../errors/problem.ts';
import { Refusal } from '../system/refusal.ts';
import { callMember, failedRequest } from './call-member.ts';
import type { Client, Observer } from './client.ts';
import { progressText } from '../core/operations/record.ts';
import { type FeatureEndpoint, isNewValue, type SchemaOf, type TaskEndpoint } from './endpoint.ts';

export interface FeatureCall<Body = unknown> extends FeatureEndpoint<Body> {
  /** They fill the parameters in the path, and the rest form the query. Undefined ones are left out. */
  readonly params?: Readonly<Record<string, string | number | boolean | undefined>>;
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

/** Returns the checked response. Throws Refusal with the feature's own code and hint. */
export async function callFeature<Body>(
  client: Pick<Client, 'callApi'>,
  member: Member,
  { feature, method, path, params = {}, body, response, budgetMs = BUDGET_MS }: FeatureCall<Body>,
): Promise<Body> {
  const target = `/kornak/${feature}${withParameters(path, params)}` as const;
  const reply = await callMember(member, { method, path: target, body, budgetMs }, client);
  if (reply.kind !== 'answered') throw failedRequest(member.name, reply);
  // Patroni answers an unknown GET with its status, and other methods with 501.
  if (reply.feature === undefined && reply.status !== 401 && reply.status !== 403 && reply.status !== 429)
    throw new Refusal(HOST_ERRORS.unsupported({ name: member.name, feature }));
  if (reply.status >= 400) throw refusalOf(member.name, reply);
  return checked(response, parseJson(reply.body)?.value, member, `response to ${method} /kornak/${feature}${path}`);
}

/** Returns the value itself, with the fields and the enumeration values that a newer member has added. */
function checked<Body>(schema: SchemaOf<Body>, value: unknown, { name }: Member, subject: string): Body {
  const { error } = schema.safeParse(value, { reportInput: true });
  const issue = error?.issues.find((it) => !isNewValue(it));
  if (issue === undefined) return value as Body;
  const detail = oneLine(`${issue.path.join('.') || 'body'}: ${issue.message}`);
  throw new Refusal(HOST_ERRORS.invalidResponse({ name, subject, detail }));
}

function refusalOf(name: string, reply: ApiReply & { readonly kind: 'answered' }): Refusal {
  const body = recordFromJson(reply.body) ?? {};
  const [code, message, hint] = ['code', 'message', 'hint'].map((field) => textField(body, field));
  if (code === undefined || message === undefined || hint === undefined) return failedRequest(name, reply);
  return new Refusal({ code: code as ErrorCode, message, hint });
}

export interface StartedTask<Value> {
  readonly member: Member;
  readonly endpoint: TaskEndpoint<Value>;
  readonly started: TaskRecord;
  /** Called with the latest state after each poll. */
  readonly onTask?: (task: TaskRecord) => void;
  /** Called after each poll without an answer. It throws to end the wait. */
  readonly onSilence?: () => Promise<void>;
}

/** Reports the task's progress until it ends, and returns its result. Throws Refusal unless it succeeded. */
export async function awaitTask<Value>(
  client: Pick<Client, 'callApi'>,
  { member, endpoint, started, onTask, onSilence }: StartedTask<Value>,
  observer: Observer,
): Promise<Value> {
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
      const now = await readTask(client, member, taskCall(endpoint, task.id));
      const nowMs = observer.now().getTime();
      if (now.kind === 'succeeded') {
        task = now.value;
        heardAtMs = nowMs;
      } else if (nowMs - heardAtMs > SILENCE_MS)
        throw new Refusal(HOST_ERRORS.taskLost({ name: member.name, id: task.id, detail: now.why }));
      else await onSilence?.();
      onTask?.(task);
    }
  } finally {
    observer.progress(undefined);
  }
  if (task.problem !== undefined) throw new Refusal(task.problem);
  return resultOf(endpoint, task, member);
}

/** The checked result of a task that has succeeded. */
export function resultOf<Value>({ result }: TaskEndpoint<Value>, task: TaskRecord, member: Member): Value {
  return checked(result, task.result, member, `result for task ${task.id} (${task.state})`);
}

/** The call that reads a task of the endpoint's feature. */
export function taskCall({ feature, response }: TaskEndpoint, id: string): FeatureCall<TaskRecord> {
  return { feature, method: 'GET', path: '/tasks/:id', params: { id }, response };
}

/** Fails if the member does not answer. Throws if it does not know the task. */
async function readTask(
  client: Pick<Client, 'callApi'>,
  member: Member,
  call: FeatureCall<TaskRecord>,
): Promise<Result<TaskRecord>> {
  try {
    return succeeded(await callFeature(client, member, call));
  } catch (error) {
    if (!(error instanceof Refusal) || error.problem.code === HOST_ERRORS.noTask.code) throw error;
    return failed(error.message);
  }
}

export function showProgress(observer: Pick<Observer, 'progress'>, { state, kind, progress }: TaskRecord): void {
  observer.progress(state === 'running' ? progressText(progress ?? { phase: kind }) : undefined, progress?.fraction);
}

function withParameters(template: string, params: NonNullable<FeatureCall['params']>): string {
  const segments = template.split('/');
  const path = segments
    .map((it) => (it.startsWith(':') ? encodeURIComponent(params[it.slice(1)] ?? '') : it))
    .join('/');
  const query = Object.entries(params).flatMap(([name, value]) =>
    value === undefined || segments.includes(`:${name}`) ? [] : [`${name}=${encodeURIComponent(value)}`],
  );
  return query.length === 0 ? path : `${path}?${query.join('&')}`;
}

/** The member runs Patroni, or a version without that route. */
export function isUnsupported(error: unknown): boolean {
  const codes = [HOST_ERRORS.unsupported.code, HOST_ERRORS.noRoute.code];
  return error instanceof Refusal && codes.includes(error.problem.code);
}
