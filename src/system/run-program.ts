import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { statSync } from 'node:fs';
import type { Readable, Writable } from 'node:stream';
import { toolEnvironment, userEnvironment } from './child-environment.ts';
import { asAccount, modeAllows } from './as-account.ts';
import { atMost, type Deadline, onCancel, remainingMs } from './deadline.ts';
import type { SystemAccount } from './as-account.ts';
import { spawned } from './spawned.ts';

export interface ProgramRun {
  readonly program: string;
  readonly args: readonly string[];
  readonly runAs: SystemAccount | undefined;
  readonly deadline: Deadline;
  /** Gives the program the agent's environment and working directory. Internal tools get a neutral environment and `/`. */
  readonly inherits?: true;
  readonly cwd?: string;
  /** Added to the environment; undefined removes a variable. */
  readonly env?: Readonly<NodeJS.ProcessEnv>;
  readonly input?: string;
  /** Kills the program's remaining children when it exits. */
  readonly endsChildren?: true;
  /** The default is UTF-8. With `latin1`, each character is one byte. */
  readonly stdoutEncoding?: 'latin1';
  readonly onStdout?: (chunk: string) => void;
  readonly onStderr?: (chunk: string) => void;
}

export interface ProgramResult {
  readonly kind: 'exited' | 'notStarted' | 'timedOut' | 'cancelled';
  readonly code: number | null;
  /** The last 64 KiB of each. */
  readonly stdout: string;
  readonly stderr: string;
}

type Child = ChildProcessByStdio<Writable, Readable, Readable>;

const OUTPUT_CHARS_MAX = 65_536;
/** The time between SIGTERM and SIGKILL. */
const GRACE_MS = 2_000;
/**
 * After a program exits, its output is read until this many checks find nothing new. Its children may keep the pipes
 * open forever.
 */
const QUIET_LOOKS = 3;
/** The limit for children that never stop writing. */
const LOOKS_MAX = 20;
const LOOK_MS = 50;

/**
 * Runs a program until it exits, or kills it with its children at the deadline. Background processes of a program that
 * exits keep running. Never throws.
 */
export async function runProgram(run: ProgramRun): Promise<ProgramResult> {
  const [program, args] = asAccount(run.runAs, run.program, run.args);
  const env = { ...(run.inherits === true ? userEnvironment : toolEnvironment)(process.env, run.runAs), ...run.env };
  const cwd = workingDirectoryOf(run);
  // In its own process group, so that its children can be killed with it.
  const started = spawned(() => spawn(program, args, { cwd, env, detached: true, stdio: ['pipe', 'pipe', 'pipe'] }));
  if (started.kind === 'failed') return { kind: 'notStarted', code: null, stdout: '', stderr: started.why };
  const child = started.value;
  if (child.pid !== undefined) run.deadline.onProgram?.(child.pid);
  return new Promise((resolve) => {
    let stdout = '';
    let stderr = '';
    let end: 'exited' | 'timedOut' | 'cancelled' = 'exited';
    const stop = watchEnd(child, run.deadline, (why) => {
      end = why;
    });
    let chunks = 0;
    let looks = 0;
    let cancelLook = (): void => {};
    const settle = (kind: ProgramResult['kind'], code: number | null): void => {
      stop();
      cancelLook();
      resolve({ kind, code, stdout, stderr });
    };
    const drainOutput = (code: number | null, before: number, quietLooks: number): void => {
      if (quietLooks === QUIET_LOOKS || (looks += 1) > LOOKS_MAX) return settle(end, code);
      cancelLook = run.deadline.clock.after(LOOK_MS, () =>
        drainOutput(code, chunks, chunks === before ? quietLooks + 1 : 0),
      );
    };
    child.stdout.setEncoding(run.stdoutEncoding ?? 'utf8').on('data', (chunk: string) => {
      chunks += 1;
      stdout = (stdout + chunk).slice(-OUTPUT_CHARS_MAX);
      run.onStdout?.(chunk);
    });
    child.stderr.setEncoding('utf8').on('data', (chunk: string) => {
      chunks += 1;
      stderr = (stderr + chunk).slice(-OUTPUT_CHARS_MAX);
      run.onStderr?.(chunk);
    });
    child.stdin.on('error', () => {}); // It exited without reading; the exit code reports any failure.
    child.stdin.end(run.input ?? '');
    child.on('error', (error) => {
      stderr = error.message;
      settle('notStarted', null);
    });
    child.on('exit', (code) => {
      if (end !== 'exited') return; // Its children are still being killed.
      if (run.endsChildren === true) signalGroup(child, 'SIGKILL');
      stop();
      drainOutput(code, chunks, 0);
    });
    child.on('close', (code) => settle(program === 'nice' && niceFailed(code, stderr) ? 'notStarted' : end, code));
  });
}

/** nice could not execute the program that it wraps. */
function niceFailed(code: number | null, stderr: string): boolean {
  return (code === 126 || code === 127) && stderr.startsWith('nice:');
}

/** undefined: the agent's own. Many programs fail in a directory that was deleted or that they cannot search, such as root's home. */
function workingDirectoryOf({ cwd, inherits, runAs }: ProgramRun): string | undefined {
  if (cwd !== undefined) return cwd;
  if (inherits !== true) return '/';
  const isDeleted = statSync('/proc/self/cwd', { throwIfNoEntry: false })?.nlink === 0;
  return isDeleted || (runAs !== undefined && !modeAllows(runAs, '/proc/self/cwd', 1)) ? '/' : undefined;
}

function watchEnd(child: Child, deadline: Deadline, onEnd: (why: 'timedOut' | 'cancelled') => void): () => void {
  const end = (why: 'timedOut' | 'cancelled'): void => {
    onEnd(why);
    signalGroup(child, 'SIGTERM');
    // Never cancelled: a child that holds no pipe may survive both SIGTERM and the program itself.
    deadline.clock.after(GRACE_MS, () => {
      signalGroup(child, 'SIGKILL');
      // A grandchild that left the group may keep the pipes open forever.
      child.stdout.destroy();
      child.stderr.destroy();
    });
  };
  const onAbort = (): void => end('cancelled');
  const cancelTimer = deadline.clock.after(remainingMs(deadline), () => end('timedOut'));
  if (deadline.signal.aborted) onAbort();
  const stopListening = onCancel(deadline, onAbort);
  return () => {
    cancelTimer();
    stopListening();
  };
}

function signalGroup(child: Child, signal: NodeJS.Signals): void {
  if (child.pid === undefined) return;
  try {
    process.kill(-child.pid, signal);
  } catch {
    // The whole group has exited.
  }
}

/** Describes a failed program, with the last lines of its output. */
export function programFailure(name: string, result: ProgramResult): string {
  const output = lastLines(result.stderr === '' ? result.stdout : result.stderr, 8);
  if (result.kind === 'notStarted') return `${name} could not be started: ${output}`;
  if (result.kind === 'timedOut') return `${name} timed out and was killed; its last output was: ${output}`;
  if (result.kind === 'cancelled') return `${name} was cancelled`;
  return `${name} failed (exit code ${result.code ?? 'none'}): ${output}`;
}

export function lastLines(text: string, count: number): string {
  const lines = text.split(/[\r\n]+/).filter((line) => line.trim() !== '');
  return lines.slice(-count).join('\n');
}

/** The output of a quick program, or undefined if it fails or times out. */
export async function askProgram(run: ProgramRun): Promise<string | undefined> {
  const result = await runProgram({ ...run, deadline: atMost(run.deadline, 5_000) });
  return result.kind === 'exited' && result.code === 0 ? result.stdout : undefined;
}

/** The hint for a user's program that survives SIGKILL. */
export const UNKILLABLE =
  'It is waiting for storage or runs as another user (sudo); check the disk, or kill it by hand';

/** The shell's own `test`. The program of that name in Rust's coreutils ignores ACLs and supplementary groups. */
export function shellTest(...args: readonly string[]): Pick<ProgramRun, 'program' | 'args'> {
  return { program: 'sh', args: ['-c', 'test "$@"', 'test', ...args] };
}
