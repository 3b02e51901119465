// A running program that answers each line with "ok RESULT" or "error MESSAGE", after a first "ok started".
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { labEnvironment } from '../../src/local/process/launch.ts';

const OUTPUT_KEPT = 2_000;

export interface ClientCommand {
  readonly name: string;
  readonly command: readonly string[];
  readonly dir: string;
  readonly env: NodeJS.ProcessEnv;
}

export class DriverClient {
  readonly name: string;
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #answers: AsyncIterator<string>;
  readonly #logFile: string;
  #output = '';

  static async start(command: ClientCommand): Promise<DriverClient> {
    const client = new DriverClient(command);
    await client.#answer();
    return client;
  }

  private constructor({ name, command: [program = '', ...args], dir, env }: ClientCommand) {
    this.name = name;
    this.#logFile = join(dir, 'client.log');
    this.#child = spawn(program, args, { cwd: dir, env: labEnvironment(env), detached: true });
    for (const source of [this.#child, this.#child.stdin]) source.on('error', (error) => this.#log(error.message));
    this.#child.stderr.setEncoding('utf8').on('data', (text: string) => this.#log(text.trimEnd()));
    this.#answers = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
  }

  /** Rejects with the driver's error. It has no deadline, so that a driver's hang shows. `stop` ends it. */
  request(line: string): Promise<string> {
    this.#child.stdin.write(`${line}\n`);
    return this.#answer();
  }

  stop(): void {
    const { pid, exitCode, signalCode } = this.#child;
    if (pid !== undefined && exitCode === null && signalCode === null) process.kill(-pid, 'SIGKILL');
    this.#child.stderr.destroy();
  }

  async #answer(): Promise<string> {
    const next = await this.#answers.next();
    if (next.done === true) throw new Error(`${this.name} has ended: ${this.#output}`);
    if (next.value.startsWith('ok ')) return next.value.slice('ok '.length);
    this.#log(next.value);
    throw new Error(`${this.name}: ${next.value}`);
  }

  #log(text: string): void {
    this.#output = `${this.#output}\n${text}`.slice(-OUTPUT_KEPT);
    if (!this.#child.stderr.destroyed) appendFileSync(this.#logFile, `${new Date().toISOString()} ${text}\n`);
  }
}
