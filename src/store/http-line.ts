// The HTTP connections to one endpoint: keep-alive calls with a deadline, streams, and the time of the last response.
import http, { type Agent, type IncomingMessage } from 'node:http';
import https from 'node:https';
import { failed, type Result, succeeded } from '../core/basics/result.ts';
import type { Clock } from '../ports/clock.ts';
import type { TlsFiles } from './etcd-options.ts';
import {
  reasonOf,
  sendRequest,
  TCP_KEEPALIVE_MS,
  type ResponseHandlers,
  type Outgoing,
  type Request,
} from './http-request.ts';
import { readTls, tlsStamp, verification } from './tls-material.ts';

export type Exchange =
  | { readonly kind: 'answered'; readonly status: number; readonly body: string; readonly sentAtMs: number }
  | { readonly kind: 'notSent' | 'noAnswer'; readonly why: string };

/** Far more than etcd sends for Kornak's keys. It protects against a server that is not etcd. */
export const ANSWER_BYTES_MAX = 32 * 1024 * 1024;
const IDLE_CONNECTIONS_MAX = 4;

/** An HTTP agent created from the TLS files as they were at `stamp`. */
interface StampedAgent {
  readonly agent: Agent;
  readonly stamp: string;
}

export class HttpLine {
  readonly #url: URL;
  readonly #tls: TlsFiles | undefined;
  readonly #clock: Clock;
  readonly #agents = new Set<Agent>();
  readonly #troubleListeners = new Set<() => void>();
  #agent: StampedAgent | undefined;
  #heardAtMs = Number.NEGATIVE_INFINITY;

  constructor(endpoint: string, tls: TlsFiles | undefined, clock: Clock) {
    this.#url = new URL(endpoint);
    this.#tls = tls;
    this.#clock = clock;
  }

  get name(): string {
    return this.#url.origin;
  }

  /** The boot-clock time at which data last arrived. */
  get heardAtMs(): number {
    return this.#heardAtMs;
  }

  heard(): void {
    this.#heardAtMs = this.#clock.bootMs();
  }

  /** Calls `onTrouble` after each unanswered exchange. Returns a function that unsubscribes. */
  whenInTrouble(onTrouble: () => void): () => void {
    this.#troubleListeners.add(onTrouble);
    return () => this.#troubleListeners.delete(onTrouble);
  }

  exchange(outgoing: Outgoing, deadlineMs: number): Promise<Exchange> {
    const startedMs = this.#clock.bootMs();
    return new Promise((resolve) => {
      let isOver = false;
      const finish = (exchange: Exchange) => {
        if (isOver) return;
        isOver = true;
        cancel();
        if (exchange.kind !== 'answered') this.noteFailure();
        resolve(exchange);
      };
      const fail = (why: string) => {
        finish({ kind: request.sentAtMs === undefined ? 'notSent' : 'noAnswer', why });
        request.abort();
      };
      const cancel = this.#clock.after(Math.max(0, deadlineMs - startedMs), () => {
        const waitedMs = Math.round(this.#clock.bootMs() - startedMs);
        fail(`${request.sentAtMs === undefined ? 'no connection' : 'no answer'} within ${waitedMs} ms`);
      });
      const request: Request = this.stream(outgoing, {
        onAnswer: (answer, sentAtMs) =>
          collect(answer, fail, (body) => {
            this.heard();
            finish({ kind: 'answered', status: answer.statusCode ?? 0, body, sentAtMs });
          }),
        onFailure: fail,
      });
    });
  }

  /** For a streaming response. The caller handles timeouts. */
  stream(outgoing: Outgoing, handlers: ResponseHandlers): Request {
    const agent = this.#currentAgent();
    if (agent.kind === 'failed') {
      const cancel = this.#clock.after(0, () => handlers.onFailure(agent.why));
      return { sentAtMs: undefined, abort: cancel };
    }
    return sendRequest({ url: this.#url, agent: agent.value, clock: this.#clock }, outgoing, handlers);
  }

  close(): void {
    for (const agent of this.#agents) agent.destroy();
  }

  #currentAgent(): Result<Agent> {
    if (this.#agent !== undefined) return succeeded(this.#agent.agent);
    const made = this.#newAgent({
      keepAlive: true,
      keepAliveMsecs: TCP_KEEPALIVE_MS,
      maxFreeSockets: IDLE_CONNECTIONS_MAX,
    });
    if (made.kind === 'failed') return made;
    this.#agents.add(made.value.agent);
    this.#agent = made.value;
    return succeeded(made.value.agent);
  }

  #newAgent(settings: http.AgentOptions): Result<StampedAgent> {
    if (this.#url.protocol === 'http:')
      return succeeded({ agent: new http.Agent(settings), stamp: tlsStamp(this.#tls) });
    const tls = readTls(this.#tls);
    if (tls.kind === 'unusable') return failed(tls.why);
    const agent = new https.Agent({ ...settings, ...verification(this.#tls?.check), secureContext: tls.context });
    return succeeded({ agent, stamp: tls.stamp });
  }

  /** Called when a request has failed or is overdue. */
  noteFailure(): void {
    const current = this.#agent;
    // The idle connections are probably broken too. Close them, so that the next try does not wait on one.
    for (const sockets of Object.values(current?.agent.freeSockets ?? {}))
      for (const socket of sockets ?? []) socket.destroy();
    if (current !== undefined && current.stamp !== tlsStamp(this.#tls)) this.#agent = undefined;
    for (const onTrouble of this.#troubleListeners) onTrouble();
  }
}

function collect(answer: IncomingMessage, onBreak: (why: string) => void, onBody: (body: string) => void): void {
  const chunks: Buffer[] = [];
  let bytes = 0;
  answer.on('data', (chunk: Buffer) => {
    bytes += chunk.length;
    chunks.push(chunk);
    if (bytes > ANSWER_BYTES_MAX) onBreak(`response larger than ${ANSWER_BYTES_MAX} bytes`);
  });
  answer.on('end', () => onBody(Buffer.concat(chunks).toString('utf8')));
  answer.on('error', (error) => onBreak(reasonOf(error)));
}
