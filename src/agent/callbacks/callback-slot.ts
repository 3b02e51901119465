import { spawn } from 'node:child_process';
import type { Log } from '../../ports/log.ts';
import { asAccount } from '../../system/as-account.ts';
import { userEnvironment } from '../../system/child-environment.ts';
import { UNKILLABLE } from '../../system/run-program.ts';
import { spawned } from '../../system/spawned.ts';
import { killTree } from './kill-tree.ts';
import { accountForNamedPrograms } from '../../system/named-programs.ts';

export interface CallbackProgram {
  /** The action and the role, for the log. */
  readonly title: string;
  readonly words: readonly string[];
  readonly timeoutMs: number;
}

/** Only the end of a program's output is kept. */
const OUTPUT_CHARS_MAX = 2_000;
/** A background child of the program can keep the output pipe open forever. */
const OUTPUT_WAIT_MS = 200;
/** A process that survives SIGKILL for this long is blocked on a disk or belongs to another user. */
const KILL_MS = 1_000;

interface Running {
  readonly title: string;
  readonly pid: number | undefined;
  /** Why it was killed; undefined if it was not. */
  ended: string | undefined;
  readonly giveUp: () => void;
}

/** Runs one program at a time. A new call kills the running program, and waits briefly for it to exit. */
export class CallbackSlot {
  readonly #log: Log;
  #running: Running | undefined;
  #next: CallbackProgram | undefined;
  #onIdle: (() => void)[] = [];

  constructor(log: Log) {
    this.#log = log;
  }

  call(program: CallbackProgram): void {
    if (this.#next !== undefined)
      this.#log.log('WARNING', `callback ${this.#next.title}: skipped in favor of ${program.title}`);
    this.#next = program;
    if (this.#running === undefined) this.#startNext();
    else this.#end(`killed to run ${program.title}`);
  }

  /** Resolves when no program is running. After `withinMs`, kills the program and resolves without waiting. */
  async close(withinMs: number): Promise<void> {
    if (this.#running === undefined) return;
    const idle = new Promise<void>((resolve) => this.#onIdle.push(resolve));
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<void>((resolve) => {
      timer = setTimeout(resolve, withinMs);
    });
    await Promise.race([idle, late]);
    clearTimeout(timer);
    this.#end('killed because the agent is stopping');
  }

  #end(why: string): void {
    const running = this.#running;
    if (running?.pid === undefined) return;
    running.ended ??= why;
    killTree(running.pid);
    setTimeout(running.giveUp, KILL_MS).unref();
  }

  #startNext(): void {
    const program = this.#next;
    this.#next = undefined;
    if (program === undefined) {
      for (const resolve of this.#onIdle.splice(0)) resolve();
      return;
    }
    this.#start(program);
  }

  #start({ title, words, timeoutMs }: CallbackProgram): void {
    const [program = '', ...rest] = words;
    const runAs = accountForNamedPrograms();
    const [command, args] = asAccount(runAs, program, rest);
    const startedMs = performance.now();
    const env = userEnvironment(process.env, runAs);
    const started = spawned(() => spawn(command, args, { detached: true, env, stdio: ['ignore', 'pipe', 'pipe'] }));
    if (started.kind === 'failed') {
      this.#log.log('WARNING', `callback ${title}: could not be started: ${started.why}`);
      return this.#startNext();
    }
    const child = started.value;
    const giveUp = (): void =>
      settle(`could not be killed (pid ${child.pid}); no longer waiting for it. ${UNKILLABLE}`, false);
    const running: Running = { title, pid: child.pid, ended: undefined, giveUp };
    this.#running = running;
    this.#log.log('INFO', `callback ${title}: started`, { program });
    let tail = '';
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (chunk: string) => {
        tail = (tail + chunk).slice(-OUTPUT_CHARS_MAX);
      });
    }
    const timer = setTimeout(() => this.#end(`timed out after ${timeoutMs} ms`), timeoutMs);
    let isOver = false;
    const settle = (result: string, isGood: boolean): void => {
      if (isOver) return;
      isOver = true;
      clearTimeout(timer);
      child.stdout.destroy();
      child.stderr.destroy();
      const durationMs = Math.round(performance.now() - startedMs);
      const output = tail.trim() === '' ? {} : { output: tail.trim() };
      this.#log.log(isGood ? 'INFO' : 'WARNING', `callback ${title}: ${result}`, {
        duration_ms: durationMs,
        ...output,
      });
      this.#running = undefined;
      this.#startNext();
    };
    const end = (code: number | null, signal: NodeJS.Signals | null): void =>
      settle(running.ended ?? `exit code ${code ?? `none (${signal ?? 'no signal'})`}`, code === 0);
    child.on('error', (error) => settle(`could not be started: ${error.message}`, false));
    child.on('exit', (code, signal) => setTimeout(() => end(code, signal), OUTPUT_WAIT_MS).unref());
    child.on('close', end);
  }
}
