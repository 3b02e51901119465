// Who asked for a change. Nobody fills the store by asking often, and nobody the log without being let in.
import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';
import { compactJson } from '../../core/layout/compact-json.ts';
import type { AuditEntry } from '../../core/model/audit-entry.ts';
import { changedPaths } from '../../core/settings/changed-paths.ts';
import { withoutSecrets } from '../../core/settings/hidden-secrets.ts';
import type { Log } from '../../ports/log.ts';
import { Allowance } from '../http/allowance.ts';
import type { Answer } from '../http/answer.ts';
import type { ApiRequest, Endpoint } from '../endpoint.ts';

export interface AuditParts {
  readonly name: string;
  readonly log: Log;
  /** Whose password a request that is let in has shown. */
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

  denied({ socket }: IncomingMessage, { method, path }: Endpoint, { body = '' }: Answer): void {
    const untold = this.#denials.take(performance.now());
    if (untold === undefined) return;
    this.#parts.log.log('WARNING', `${method} ${path} is denied: ${body}`, { from: socket.remoteAddress, untold });
  }

  /** Returns what is to be told of the answer. */
  asked(message: IncomingMessage, endpoint: Endpoint, request: ApiRequest): (answer: Answer) => void {
    if (endpoint.method === 'GET' || endpoint.isForMembers === true) return () => undefined;
    const actor = actorOf(message, this.#parts.user());
    const what = plain(`${endpoint.method} ${request.path} ${wishOf(endpoint, request)}`);
    // What takes long stands before the events that it causes, and is on record if the agent dies of it.
    if (endpoint.isPatient === true) this.#tell('request.asked', what, actor);
    return ({ status, contentType, body = '' }) => {
      const said = contentType === 'text/html' ? body : '';
      this.#tell('request.answered', `${what}: ${plain(`${status} ${said}`)}`, actor);
    };
  }

  #tell(kind: AuditEntry['kind'], text: string, actor: AuditEntry['evidence']): void {
    const { name: member, log, keep } = this.#parts;
    log.log('INFO', text, { event: kind, ...actor });
    const untold = this.#writes.take(performance.now());
    if (untold === undefined) return;
    const evidence = untold === 0 ? actor : { ...actor, only_in_the_log: String(untold) };
    keep({ kind, member, wallAt: new Date().toISOString(), text, evidence });
  }
}

function wishOf({ path }: Endpoint, { body }: ApiRequest): string {
  if (path === '/config' || path === '/kornak/trial') return changedPaths({}, body).join(', ');
  return Object.keys(body).length === 0 ? '' : compactJson(withoutSecrets(body));
}

function actorOf({ socket, headers }: IncomingMessage, user: string | undefined): AuditEntry['evidence'] {
  const isProven = socket instanceof TLSSocket && socket.authorized;
  const told = {
    from: socket.remoteAddress?.replace(/^::ffff:/, ''),
    user,
    certificate: isProven ? socket.getPeerCertificate()?.subject?.CN : undefined,
    claims: headers['user-agent'],
  };
  return Object.fromEntries(
    Object.entries(told).flatMap(([name, value]) => (typeof value === 'string' ? [[name, plain(value)]] : [])),
  );
}

/** A client wrote it, and a terminal will show it. */
function plain(text: string): string {
  return text
    .slice(0, TEXT_MAX)
    .replaceAll(/[^ -~]/g, '?')
    .trim();
}
