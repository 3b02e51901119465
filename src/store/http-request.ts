// One HTTP request that tracks whether it may have reached the server. Nothing is written until the connection (and the TLS
// handshake) is established, so an earlier failure certainly has no effect.
import http, { type Agent, type ClientRequest, type IncomingMessage } from 'node:http';
import https from 'node:https';
import type { Socket } from 'node:net';
import { withoutBrackets } from '../core/basics/host-brackets.ts';
import { codeOf } from '../core/basics/thrown.ts';
import type { Clock } from '../ports/clock.ts';

export interface Outgoing {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

/** Exactly one of these is called, once. Neither is called after abort(). */
export interface ResponseHandlers {
  onAnswer(answer: IncomingMessage, sentAtMs: number): void;
  onFailure(why: string): void;
}

export interface Request {
  /** Undefined if nothing has been sent. */
  readonly sentAtMs: number | undefined;
  abort(): void;
}

export interface Route {
  readonly url: URL;
  readonly agent: Agent;
  readonly clock: Clock;
}

export function sendRequest(route: Route, outgoing: Outgoing, handlers: ResponseHandlers): Request {
  return new HttpRequest(route, outgoing, handlers);
}

/** Lets the kernel detect a dead host on an idle connection. */
export const TCP_KEEPALIVE_MS = 5_000;

class HttpRequest implements Request {
  #sentAtMs: number | undefined;
  #isOver = false;
  readonly #request: ClientRequest;

  constructor(route: Route, outgoing: Outgoing, handlers: ResponseHandlers) {
    const { protocol, hostname, port } = route.url;
    const secure = protocol === 'https:';
    const { method, path, headers } = outgoing;
    const host = withoutBrackets(hostname);
    const request = (secure ? https : http).request({ host, port, method, path, headers, agent: route.agent });
    this.#request = request;
    const write = () => {
      if (this.#isOver) return;
      this.#sentAtMs = route.clock.bootMs();
      request.end(outgoing.body);
    };
    request.on('socket', (socket: Socket) => {
      socket.setKeepAlive(true, TCP_KEEPALIVE_MS);
      if (request.reusedSocket) write();
      else socket.once(secure ? 'secureConnect' : 'connect', write);
    });
    request.on('response', (answer) => {
      if (this.#finish()) handlers.onAnswer(answer, this.#sentAtMs ?? route.clock.bootMs());
      else answer.destroy();
    });
    request.on('error', (error) => {
      if (this.#finish()) handlers.onFailure(reasonOf(error));
    });
  }

  get sentAtMs(): number | undefined {
    return this.#sentAtMs;
  }

  abort(): void {
    this.#isOver = true;
    this.#request.destroy();
  }

  /** Returns false if the request had already finished. */
  #finish(): boolean {
    if (this.#isOver) return false;
    this.#isOver = true;
    return true;
  }
}

/** Readable texts for Node's error codes. */
const reasons: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'connection closed by the server',
  EPIPE: 'connection closed by the server',
  ENOTFOUND: 'unknown host name',
  EAI_AGAIN: 'temporary failure in name resolution',
  EHOSTUNREACH: 'no route to host',
  ENETUNREACH: 'no route to network',
  ETIMEDOUT: 'connection timed out',
};

export function reasonOf(error: Error): string {
  const code = codeOf(error) ?? '';
  return reasons[code] ?? (error.message || code || 'connection failed');
}
