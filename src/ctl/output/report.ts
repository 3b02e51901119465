import type { CallApi } from '../../api/client.ts';
import type { Terminal } from '../terminal/terminal.ts';

/** What a command that acts has said and asked for, as one JSON object in place of its lines. */
export class Report {
  readonly #terminal: Terminal;
  readonly #messages: string[] = [];
  readonly #requests: unknown[] = [];

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
    terminal.divert((line) => this.#messages.push(line));
  }

  noting(callApi: CallApi): CallApi {
    return async (call) => {
      const reply = await callApi(call);
      // Patroni answers a change of the configuration with all of it, secrets too.
      const told = 'body' in reply && reply.body.startsWith('{') ? { ...reply, body: undefined } : reply;
      if (call.method !== 'GET') this.#requests.push({ method: call.method, url: call.url, ...told });
      return reply;
    };
  }

  print(exitCode: number, error?: unknown): void {
    const why = exitCode !== 0 && error instanceof Error ? error.message : null;
    this.#terminal.divert(undefined);
    this.#terminal.out(
      JSON.stringify({ ok: exitCode === 0, error: why, messages: this.#messages, requests: this.#requests }),
    );
  }
}
