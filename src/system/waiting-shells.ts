// Starts programs through shells that are already running. `spawn` blocks the event loop until the copy of this process has
// executed the program, which takes tens of milliseconds while the processors are busy.
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import type { Writable } from 'node:stream';
import { asAccount, type SystemAccount } from './as-account.ts';
import { toolEnvironment } from './child-environment.ts';
import { type Deadline, within } from './deadline.ts';
import { signalGroup } from './run-program.ts';
import { shellCommand } from './shell-quote.ts';
import { spawned } from './spawned.ts';

interface Shell {
  readonly child: ChildProcessByStdio<Writable, null, null>;
  /** Null if the shell could not be started, or was killed. */
  readonly exitCode: Promise<number | null>;
}

/** Each shell runs one command. One that is still waiting exits with this process, because its input then ends. */
export class WaitingShells {
  readonly #label: string;
  readonly #runAs: SystemAccount | undefined;
  readonly #waiting = new Set<Shell>();

  /** `label` identifies the shells in the process list. */
  constructor(label: string, runAs: SystemAccount | undefined) {
    this.#label = label;
    this.#runAs = runAs;
  }

  /** Starts shells until this many are waiting. */
  fill(count: number): void {
    for (let missing = count - this.#waiting.size; missing > 0; missing -= 1) this.#start();
  }

  /** Whether the command exits with 0. At the deadline, it is killed with its children. Starts a shell if none is waiting. */
  async succeeds(command: readonly string[], deadline: Deadline): Promise<boolean> {
    this.fill(1);
    const [shell] = this.#waiting;
    if (shell === undefined) return false;
    this.#waiting.delete(shell);
    shell.child.stdin.end(`exec ${shellCommand(...command)} </dev/null\n`);
    const code = await within(shell.exitCode, deadline);
    if (code === undefined) signalGroup(shell.child, 'SIGKILL');
    return code === 0;
  }

  /** Ends the shells that are waiting. */
  close(): void {
    for (const { child } of this.#waiting) child.stdin.end();
    this.#waiting.clear();
  }

  #start(): void {
    const [program, args] = asAccount(this.#runAs, 'sh', ['-s', this.#label]);
    const options = { cwd: '/', env: toolEnvironment(process.env, this.#runAs), detached: true };
    const child = spawned(() => spawn(program, args, { ...options, stdio: ['pipe', 'ignore', 'ignore'] }));
    if (typeof child === 'string') return;
    const exitCode = new Promise<number | null>((resolve) => {
      child.on('exit', resolve).on('error', () => resolve(null));
    });
    child.stdin.on('error', () => {}); // It has exited, which the exit code reports.
    child.unref();
    const shell = { child, exitCode };
    this.#waiting.add(shell);
    void exitCode.then(() => this.#waiting.delete(shell));
  }
}
