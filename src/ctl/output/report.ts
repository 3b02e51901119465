import type { CallApi } from '../../api/client.ts';
import type { Problem } from '../../errors/problem.ts';
import type { CodeAndHint } from './code-lines.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { errorOf } from '../../client/call-member.ts';

/** Collects a command's messages and requests, and prints them as one JSON object for `--json`. */
export class Report {
  readonly #terminal: Terminal;
  readonly #messages: string[] = [];
  readonly #requests: unknown[] = [];
  #lastRefusal: CodeAndHint = {};

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
    terminal.divert((line) => this.#messages.push(line));
  }

  noting(callApi: CallApi): CallApi {
    return async (call) => {
      const reply = await callApi(call);
      // Patroni answers a configuration change with the full configuration, including secrets.
      const shown = 'body' in reply && reply.body.startsWith('{') ? { ...reply, body: undefined } : reply;
      if (call.method !== 'GET') this.#requests.push({ method: call.method, url: call.url, ...shown });
      if (call.method !== 'GET' && errorOf(reply).code !== undefined) this.#lastRefusal = errorOf(reply);
      return reply;
    };
  }

  /** Without a `problem`, a failed command reports the code and hint of the last request that a member refused. */
  print(exitCode: number, problem?: Problem): void {
    const ok = exitCode === 0;
    const failure: Partial<Pick<Problem, 'message'>> & CodeAndHint = ok ? {} : (problem ?? this.#lastRefusal);
    const { message: error = null, code = null, hint = null } = failure;
    this.#terminal.divert(undefined);
    this.#terminal.out(JSON.stringify({ ok, error, code, hint, messages: this.#messages, requests: this.#requests }));
  }
}
