// A bash script that exchanges lines with the drill. Its input ends when the drill ends, however that happens.
import { createInterface, type Interface } from 'node:readline';
import { deadlineIn, within } from '../../system/deadline.ts';
import { PROCESS_CLOCK } from '../../system/process-clock.ts';
import { openProgram, type Shell } from '../remote/shell.ts';

type Channel = ReturnType<Shell['open']>;

/** Ends a script whose connection has died without a reset. */
const LIFETIME_S = 3_600;
const STARTED = 'kornak-drill-started';

export class RunningScript {
  readonly #channel: Channel;
  readonly #reader: Interface;
  readonly #lines: AsyncIterator<string>;
  #hasStarted = false;

  /** Runs as root on the host of `shell`, or without one, as the user of this machine. The script may contain secrets. */
  constructor(shell: Shell | undefined, script: string) {
    this.#channel = shell?.open(`timeout ${LIFETIME_S} bash -s`) ?? openProgram(['bash', '-s']);
    this.#reader = createInterface({ input: this.#channel.input });
    this.#lines = this.#reader[Symbol.asyncIterator]();
    // bash reads a function to its end before it runs it, and leaves the rest of the input to it.
    const prelude = `exec 2>&1; set -e; unset "\${!PG@}"; export LC_ALL=C; echo; echo ${STARTED}`;
    this.send(`${prelude}\nmain() {\n${script}\n}\nmain; exit`);
  }

  send(line: string): void {
    this.#channel.output.write(`${line}\n`);
  }

  /** The next line of its output or its errors. Undefined if it has ended, or is closed for exceeding the limit. */
  async next(limitMs = LIFETIME_S * 1000): Promise<string | undefined> {
    const deadline = deadlineIn(PROCESS_CLOCK, limitMs);
    for (;;) {
      const next = await within(this.#lines.next(), deadline);
      if (next === undefined || next.done === true) break;
      if (this.#hasStarted) return next.value;
      this.#hasStarted = next.value === STARTED;
    }
    this.close();
    return undefined;
  }

  /** Waits for a line that `parse` accepts. If none comes, `why` has the other lines. */
  async expect<Value>(
    parse: (line: string) => Value | undefined,
    limitMs: number,
  ): Promise<{ readonly value: Value } | { readonly why: string }> {
    const endMs = performance.now() + limitMs;
    const others: string[] = [];
    for (;;) {
      const line = await this.next(endMs - performance.now());
      if (line === undefined) return { why: others.slice(-3).join(' ').trim() || 'no answer' };
      const value = parse(line);
      if (value !== undefined) return { value };
      others.push(line);
    }
  }

  close(): void {
    this.#reader.close();
    this.#channel.close();
  }
}
