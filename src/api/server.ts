// The REST listener. It never talks to the store or to PostgreSQL: it answers from the last snapshot and hands requests in.
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { AuditEntry } from '../core/model/audit-entry.ts';
import type { ConfigApi } from '../ports/config-api.ts';
import type { RuntimeApi } from '../ports/runtime-api.ts';
import type { Log, LogBacklog } from '../ports/log.ts';
import { Admission } from './http/admission.ts';
import { type Answer, text } from './http/answer.ts';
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
  readonly log: Log;
  readonly logBacklog?: () => LogBacklog;
  /** For what is to be kept beyond the log. */
  readonly onAudit?: (entry: AuditEntry) => void;
}

export interface ApiServer {
  /** Rejects with the error of the system where the address cannot be listened on or the certificate cannot be read. */
  start(): Promise<void>;
  /** Reads certificates again, and listens elsewhere if need be. Rejects as `start` does, and then nothing has changed. */
  reconfigure(settings: ApiSettings): Promise<void>;
  /** Ends all connections. */
  close(): Promise<void>;
  /** Where it listens; undefined while it does not. */
  address(): ApiSettings['listen'] | undefined;
}

export function createApiServer(runtimeApi: RuntimeApi, options: ApiOptions): ApiServer {
  const { scope, name, configApi, log } = options;
  let settings: ApiSettings = options;
  const meter = new Meter(options.logBacklog);
  runtimeApi.onSnapshot((snapshot) => meter.countCycle(snapshot));
  const admission = new Admission(runtimeApi, () => settings);
  const user = (): string | undefined => settings.authentication?.username;
  const audit = new Audit({ name, log, user, keep: (entry) => options.onAudit?.(entry) });
  const responder = {
    runtimeApi,
    configApi,
    scope,
    name,
    admission,
    audit,
    meter,
    turnstile: new Turnstile(),
    startedMs: 0,
  };
  const streams = new LineStreams();
  const listener = new Listener((request, response) => {
    for (const header of Object.entries(settings.extraHeaders ?? {})) response.setHeader(...header);
    serve(request, response, responder, { log, streams }).catch((error: unknown) => {
      log.log('ERROR', 'API answer failed', { method: request.method, why: String(error) });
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
  const tookMs = Math.round(performance.now() - startedMs);
  log.log('DEBUG', 'API request', { method: request.method, target: request.url, status: answer.status, tookMs });
}

/** A handler that fails must not take the agent with it. */
async function answered(request: IncomingMessage, responder: Responder, log: Log): Promise<Answer> {
  try {
    return await respond(request, responder);
  } catch (error) {
    log.log('ERROR', 'API request failed', { method: request.method, target: request.url, error });
    return text(500, 'the request failed; the log of the agent has the reason');
  }
}

function send(
  request: IncomingMessage,
  response: ServerResponse,
  { status, contentType, body, headers }: Answer,
): void {
  const bytes = Buffer.from(body ?? '', 'utf8');
  // What of the request was not read would be taken for the next one.
  if (!request.complete) response.setHeader('Connection', 'close');
  // Who does not take the answer is cut off; Node sets the time for an idle connection once it is taken.
  response.socket?.setTimeout(TRANSFER_MS);
  response.writeHead(status, {
    ...(contentType === undefined ? {} : { 'Content-Type': contentType }),
    'Content-Length': bytes.length,
    ...headers,
  });
  response.end(bytes);
}
