// The REST server. It never contacts etcd or PostgreSQL: it reads the last snapshot and passes requests to the HA loop.
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { AuditEntry } from '../core/model/audit-entry.ts';
import { API_ERRORS } from '../errors/api.ts';
import { problemFields } from '../errors/problem.ts';
import type { ConfigApi } from '../ports/config-api.ts';
import type { FeatureApi } from '../ports/feature-api.ts';
import type { RuntimeApi } from '../ports/runtime-api.ts';
import type { Log, LogBacklog, RecentLine } from '../ports/log.ts';
import { Admission } from './http/admission.ts';
import { type Answer, errorText } from './http/answer.ts';
import { AnswerCache, bodyBytes } from './http/answer-cache.ts';
import type { ApiSettings } from './api-settings.ts';
import { Audit } from './security/audit.ts';
import { LineStreams } from './http/line-stream.ts';
import { Listener, TRANSFER_MS } from './http/listener.ts';
import { Meter } from './metrics/meter.ts';
import { respond, type Responder } from './respond.ts';
import { Turnstile } from './http/turnstile.ts';

export interface ApiOptions extends ApiSettings {
  readonly scope: string;
  readonly name: string;
  readonly configApi: ConfigApi;
  readonly features?: FeatureApi;
  readonly log: Log;
  readonly logBacklog?: () => LogBacklog;
  readonly recentLog?: () => readonly RecentLine[];
  /** Stores an audit entry, in addition to the log line. */
  readonly onAudit?: (entry: AuditEntry) => void;
}

export interface ApiServer {
  /** Rejects with the system error if it cannot bind the address or read the certificate. */
  start(): Promise<void>;
  /** Reloads the certificates, and rebinds if necessary. Rejects like `start`, and then nothing has changed. */
  reconfigure(settings: ApiSettings): Promise<void>;
  /** Closes all connections. */
  close(): Promise<void>;
  /** The bound address. Undefined while it is not listening. */
  address(): ApiSettings['listen'] | undefined;
}

export function createApiServer(runtimeApi: RuntimeApi, options: ApiOptions): ApiServer {
  const { scope, name, configApi, log } = options;
  let settings: ApiSettings = options;
  const meter: Meter = new Meter(options.logBacklog, () => listener.certificateExpiryS());
  runtimeApi.onSnapshot((snapshot) => meter.countCycle(snapshot));
  const admission = new Admission(runtimeApi, settings);
  const user = (): string | undefined => settings.authentication?.username;
  const audit = new Audit({ name, log, user, keep: (entry) => options.onAudit?.(entry) });
  const requiresIdentity = (): boolean => user() !== undefined || (settings.tls?.verifyClient ?? 'none') !== 'none';
  const responder = {
    runtimeApi,
    configApi,
    scope,
    name,
    admission,
    audit,
    meter,
    turnstile: new Turnstile(),
    cache: new AnswerCache(),
    startedMs: 0,
    recentLog: options.recentLog,
    features: options.features && { features: options.features, requiresIdentity },
  };
  const streams = new LineStreams();
  const listener = new Listener((request, response) => {
    for (const header of Object.entries(settings.extraHeaders ?? {})) response.setHeader(...header);
    serve(request, response, responder, { log, streams }).catch((error: unknown) => {
      log.log('ERROR', 'could not send an API response', {
        method: request.method,
        error,
        ...problemFields(API_ERRORS.internal()),
      });
      response.destroy();
    });
  }, log);
  return {
    start() {
      responder.startedMs = runtimeApi.nowMs();
      return listener.listen(settings);
    },
    async reconfigure(next) {
      await listener.listen(next);
      settings = next;
      admission.reconfigure(next);
    },
    close: () => listener.close(),
    address: () => listener.address(),
  };
}

async function serve(
  request: IncomingMessage,
  response: ServerResponse,
  responder: Responder,
  { log, streams }: { readonly log: Log; readonly streams: LineStreams },
): Promise<void> {
  const startedMs = performance.now();
  const found = await answered(request, responder, log);
  const answer = found.stream === undefined ? found : streams.begin(response, found);
  if (answer === undefined) return;
  send(request, response, answer);
  responder.meter.countAnswer(answer.status);
  const durationMs = Math.round(performance.now() - startedMs);
  log.log('DEBUG', 'API request', {
    method: request.method,
    target: request.url,
    status: answer.status,
    duration_ms: durationMs,
  });
}

/** A failing handler must not crash the agent. */
async function answered(request: IncomingMessage, responder: Responder, log: Log): Promise<Answer> {
  try {
    return await respond(request, responder);
  } catch (error) {
    const problem = API_ERRORS.internal();
    log.log('ERROR', 'API request failed', {
      method: request.method,
      target: request.url,
      error,
      ...problemFields(problem),
    });
    return errorText(500, problem);
  }
}

function send(request: IncomingMessage, response: ServerResponse, answer: Answer): void {
  const { status, contentType, code, headers } = answer;
  const bytes = bodyBytes(answer);
  // Unread request bytes would be parsed as the next request.
  if (!request.complete) response.setHeader('Connection', 'close');
  // Disconnect a client that does not read the response. Node.js switches to the keep-alive timeout once it is sent.
  response.socket?.setTimeout(TRANSFER_MS);
  response.writeHead(status, {
    ...(contentType === undefined ? {} : { 'Content-Type': contentType }),
    'Content-Length': bytes.length,
    ...(code === undefined ? {} : { 'X-Kornak-Error-Code': code }),
    ...headers,
  });
  response.end(bytes);
}
