// Records who requested each change. Rate limits keep clients from filling etcd, and denied clients from filling the log.
import { randomBytes } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';
import { compactJson } from '../../core/layout/compact-json.ts';
import type { AuditedRequest, AuditEntry } from '../../core/model/audit-entry.ts';
import { changedPaths } from '../../core/config-change/changed-paths.ts';
import { decodeDynamicConfig } from '../../core/settings/dynamic-config.ts';
import { withoutSecrets } from '../../core/settings/hidden-secrets.ts';
import type { Log } from '../../ports/log.ts';
import { Allowance } from '../http/allowance.ts';
import type { Answer } from '../http/answer.ts';
import type { ApiRequest, Endpoint } from '../endpoint.ts';

export interface AuditParts {
  readonly name: string;
  readonly log: Log;
  /** The user that an admitted request has authenticated as. */
  readonly user: () => string | undefined;
  readonly keep: (entry: AuditEntry) => void;
}

const TEXT_MAX = 200;

export class Audit {
  readonly #parts: AuditParts;
  readonly #denials = new Allowance(20, 10_000);
  readonly #writes = new Allowance(60, 60_000);

  constructor(parts: AuditParts) {
    this.#parts = parts;
  }

  denied({ socket }: IncomingMessage, { method, path }: Endpoint, { body = '', code }: Answer): void {
    const suppressed = this.#denials.take(performance.now());
    if (suppressed === undefined) return;
    this.#parts.log.log('WARNING', `${method} ${path} was denied: ${body}`, {
      code,
      from: socket.remoteAddress,
      suppressed,
    });
  }

  /** Returns a function that records the response. */
  asked(message: IncomingMessage, endpoint: Endpoint, request: ApiRequest): (answer: Answer) => void {
    if (endpoint.method === 'GET' || endpoint.isForMembers === true) return () => undefined;
    const actor = actorOf(message, this.#parts.user());
    const what = plain(`${endpoint.method} ${request.path} ${bodySummary(endpoint, request)}`);
    const audited = { id: randomBytes(4).toString('hex'), route: `${endpoint.method} ${endpoint.path}` };
    // Record a slow request at once, so that it precedes the events it causes and is on record if the agent crashes.
    if (endpoint.isPatient === true && endpoint.isFeature !== true) this.#record('request.asked', what, actor, audited);
    return ({ status, contentType, body = '' }) => {
      const reply = contentType === 'text/html' ? body : '';
      this.#record('request.answered', `${what}: ${plain(`${status} ${reply}`)}`, actor, audited);
    };
  }

  #record(kind: AuditEntry['kind'], text: string, actor: AuditEntry['evidence'], request: AuditedRequest): void {
    const { name: member, log, keep } = this.#parts;
    log.log('INFO', text, { event: kind, ...actor });
    const suppressed = this.#writes.take(performance.now());
    if (suppressed === undefined) return;
    const evidence = suppressed === 0 ? actor : { ...actor, only_in_the_log: String(suppressed) };
    keep({ kind, member, wallAt: new Date().toISOString(), text, request, evidence });
  }
}

function bodySummary({ path, isFeature }: Endpoint, { body }: ApiRequest): string {
  if (isFeature === true) return Object.keys(body).join(', ');
  // Values may be secrets. Only that of `pause` is recorded, because it tells a pause from a resume.
  const named = (key: string): string => (key === 'pause' ? `pause=${isPauseOn(body[key])}` : key);
  if (path === '/config' || path === '/kornak/trial') return changedPaths({}, body).map(named).join(', ');
  return Object.keys(body).length === 0 ? '' : compactJson(withoutSecrets(body));
}

function isPauseOn(pause: unknown): boolean {
  return decodeDynamicConfig({ pause }).config.paused;
}

function actorOf({ socket, headers }: IncomingMessage, user: string | undefined): AuditEntry['evidence'] {
  const isProven = socket instanceof TLSSocket && socket.authorized;
  const actor = {
    from: socket.remoteAddress?.replace(/^::ffff:/, ''),
    user,
    certificate: isProven ? socket.getPeerCertificate()?.subject?.CN : undefined,
    claims: headers['user-agent'],
  };
  return Object.fromEntries(
    Object.entries(actor).flatMap(([name, value]) => (typeof value === 'string' ? [[name, plain(value)]] : [])),
  );
}

/** Who the caller says it is, or else its address. */
export function callerOf(message: IncomingMessage): string | undefined {
  const { claims, from } = actorOf(message, undefined);
  return claims || from;
}

/** Sanitizes text from a client for display in a terminal. */
function plain(text: string): string {
  return text
    .slice(0, TEXT_MAX)
    .replaceAll(/[^ -~]/g, '?')
    .trim();
}
