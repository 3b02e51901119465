// Node.js cannot wait for a process that is not its child. pidwait, from procps, sleeps on a pidfd until the process exits.
import { type ChildProcess, spawn } from 'node:child_process';
import { hasPidfdFor, type ProcessStat } from './process-table.ts';
import { spawned } from './spawned.ts';

/** Works for a process that leads its own session, as every PostgreSQL process does. Otherwise it never starts waiting. */
export class ExitWaiter {
  readonly #pid: number;
  #child: ChildProcess | undefined;
  #isConfirmed = false;

  /** `onEnd` means that the process has exited, or that pidwait has failed. It is not called after `close`. */
  constructor({ pid, parentPid }: ProcessStat, onEnd: () => void) {
    this.#pid = pid;
    // pidwait takes no process ID, but only one process has this session and this parent.
    const args = ['--session', String(pid), '--parent', String(parentPid)];
    const env = { PATH: process.env['PATH'] ?? '/usr/bin:/bin' };
    const started = spawned(() => spawn('pidwait', args, { cwd: '/', env, stdio: 'ignore' }));
    if (started.kind === 'failed') return;
    const child = started.value;
    this.#child = child;
    const end = (): void => {
      if (this.#child === undefined) return;
      this.#child = undefined;
      onEnd();
    };
    child.on('error', end).on('exit', end).unref();
  }

  /** Whether pidwait holds the process, so that its exit cannot be missed. */
  isWaiting(): boolean {
    const waiterPid = this.#child?.pid;
    if (waiterPid === undefined) return false;
    this.#isConfirmed ||= hasPidfdFor(waiterPid, this.#pid);
    return this.#isConfirmed;
  }

  close(): void {
    const child = this.#child;
    this.#child = undefined;
    if (child?.pid !== undefined) child.kill('SIGKILL');
  }
}
