// Routes, authorizes and handles one request. The socket is handled in server.ts.
import type { IncomingMessage } from 'node:http';
import { API_ERRORS } from '../errors/api.ts';
import type { ConfigApi } from '../ports/config-api.ts';
import type { RuntimeApi } from '../ports/runtime-api.ts';
import type { Admission } from './http/admission.ts';
import { type Answer, errorText, page } from './http/answer.ts';
import type { AnswerCache } from './http/answer-cache.ts';
import type { Audit } from './security/audit.ts';
import { endpointFor } from './contract.ts';
import type { ApiRequest, Endpoint, HandlerContext } from './endpoint.ts';
import { type FeatureAccess, featureEndpointFor } from './feature-endpoint.ts';
import type { Meter } from './metrics/meter.ts';
import { queryFrom } from './http/query.ts';
import { readBody } from './http/request-body.ts';
import { situationOf } from './status/situation.ts';
import type { Turnstile } from './http/turnstile.ts';

export interface Responder {
  readonly runtimeApi: RuntimeApi;
  readonly scope: string;
  readonly name: string;
  readonly configApi: ConfigApi;
  readonly admission: Admission;
  readonly audit: Audit;
  readonly turnstile: Turnstile;
  readonly cache: AnswerCache;
  readonly meter: Meter;
  readonly recentLog: HandlerContext['recentLog'];
  readonly startedMs: number;
  readonly features?: FeatureAccess | undefined;
}

/** Timeout for all handlers except those marked `isPatient`. */
const ANSWER_MS = 10_000;

/** Maximum wait for a fresh snapshot. */
const FRESH_MS = 200;
/** Larger bodies are processed one at a time. Many of them in one turn of the event loop would delay the lease renewal. */
const SMALL_BODY_BYTES = 2 * 1024;
/** A failsafe request lists the replication slots, and should not have to queue. */
const SMALL_MEMBER_BODY_BYTES = 16 * 1024;

export async function respond(request: IncomingMessage, responder: Responder): Promise<Answer> {
  const { path } = splitTarget(request.url ?? '/');
  const method = request.method ?? '';
  const { features } = responder;
  const endpoint = (features && featureEndpointFor(request, path, features)) ?? endpointFor(method, path);
  if (endpoint === undefined) return page(501, API_ERRORS.unsupportedMethod({ method }));
  if (!endpoint.isUnsafe && endpoint.showsMoreToAdmitted !== true) return answerOf(endpoint, request, responder, false);
  const denial = await responder.admission.denial(request, endpoint);
  if (denial === undefined || !endpoint.isUnsafe) return answerOf(endpoint, request, responder, denial === undefined);
  const deny = (): Answer => {
    responder.audit.denied(request, endpoint, denial.answer);
    return denial.answer;
  };
  const { unless } = denial;
  if (unless === undefined) return deny();
  const checked: Endpoint['handle'] = (asked, context) =>
    unless(asked.body) ? endpoint.handle(asked, context) : deny();
  return answerOf({ ...endpoint, handle: checked }, request, responder, false);
}

async function answerOf(
  endpoint: Endpoint,
  request: IncomingMessage,
  responder: Responder,
  isAdmitted: boolean,
): Promise<Answer> {
  const { path, search } = splitTarget(request.url ?? '/');
  const isSent = endpoint.body === 'required' || (endpoint.body === 'optional' && hasBody(request));
  const awaitTurn = async (bytes: number): Promise<boolean> =>
    isSmallBody(endpoint, bytes) || responder.turnstile.pass(request.socket.remoteAddress);
  const read = isSent ? await readBody(request, endpoint.body === 'optional', awaitTurn) : undefined;
  if (read?.kind === 'refused') return read.answer;
  const asked = { path, query: queryFrom(search), body: read?.value ?? {}, isAdmitted };
  const record = responder.audit.asked(request, endpoint, asked);
  const work = handle(endpoint, asked, responder, request.socket.remoteAddress);
  const answer = await (endpoint.isPatient === true ? work : answerOrTimeout(ANSWER_MS, work));
  record(answer);
  return request.method === 'HEAD' || request.method === 'OPTIONS' ? { status: answer.status } : answer;
}

async function handle(
  endpoint: Endpoint,
  request: ApiRequest,
  responder: Responder,
  from: string | undefined,
): Promise<Answer> {
  const { runtimeApi, turnstile, cache } = responder;
  const { maxAgeMs, isCached } = endpoint;
  const cached = (): Answer | undefined =>
    isCached && cache.get(cacheKey(endpoint, request), runtimeApi.snapshot(), runtimeApi.nowMs());
  if (maxAgeMs !== undefined) await runtimeApi.fresh(maxAgeMs, FRESH_MS);
  const ready = cached();
  if (ready !== undefined) return ready;
  if (endpoint.isCostly === true && !(await turnstile.pass(from))) return errorText(429, API_ERRORS.tooManyRequests());
  return cached() ?? compute(endpoint, request, responder);
}

async function compute(endpoint: Endpoint, request: ApiRequest, responder: Responder): Promise<Answer> {
  const { runtimeApi, configApi, scope, name, startedMs, meter, cache } = responder;
  const snapshot = runtimeApi.snapshot();
  const atMs = runtimeApi.nowMs();
  const situation = snapshot && situationOf(snapshot, atMs);
  const features = responder.features?.features;
  const answer = await endpoint.handle(request, {
    runtimeApi,
    configApi,
    scope,
    name,
    startedMs,
    meter,
    cache,
    situation,
    recentLog: responder.recentLog,
    features,
  });
  if (endpoint.isCached === true && snapshot !== undefined)
    cache.set(cacheKey(endpoint, request), { snapshot, atMs, answer });
  return answer;
}

function cacheKey({ path }: Endpoint, { isAdmitted }: ApiRequest): string {
  return isAdmitted ? `${path} admitted` : path;
}

function isSmallBody({ isForMembers }: Endpoint, bytes: number): boolean {
  return bytes <= (isForMembers === true ? SMALL_MEMBER_BODY_BYTES : SMALL_BODY_BYTES);
}

/** A Content-Length of 0 means no body. */
function hasBody({ headers }: IncomingMessage): boolean {
  const length = headers['content-length'];
  return (length !== undefined && Number(length) > 0) || headers['transfer-encoding'] !== undefined;
}

/** Splits the path from the query. A proxy may send an absolute URL. */
function splitTarget(target: string): { readonly path: string; readonly search: string } {
  const local = target.replace(/^https?:\/\/[^/?]*/i, '');
  const [path = '', ...rest] = local.split('?');
  return { path: path.startsWith('/') ? path : `/${path}`, search: rest.join('?') };
}

async function answerOrTimeout(budgetMs: number, work: Promise<Answer>): Promise<Answer> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<Answer>((resolve) => {
    timer = setTimeout(() => {
      resolve(errorText(503, API_ERRORS.timedOut({ seconds: budgetMs / 1000 })));
    }, budgetMs);
  });
  try {
    return await Promise.race([work, late]);
  } finally {
    clearTimeout(timer);
  }
}
