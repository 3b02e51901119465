import { type ChildProcess, spawn } from 'node:child_process';
import { open } from 'node:fs/promises';
import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { serverEnvironment } from './server-environment.ts';
import { asAccount } from '../../../system/as-account.ts';
import { livePostmaster, pidFrom, postmasterAtWork, stalePidVariables } from '../processes/find-postmaster.ts';
import { wasKilledOnPurpose } from '../processes/kill-server.ts';
import { mustResetOomScore, OOM_VARIABLES, resetOomScore } from '../processes/oom-score.ts';
import { JobFailure } from '../base/job-failure.ts';
import type { PostgresOptions } from '../base/options.ts';
import { isAlive, isSameProcess, readProcess } from '../../../system/process-table.ts';
import { ProcessWatch } from '../../../system/process-watch.ts';
import { logSize, serverLogPath } from '../logs/server-log.ts';

/** How often an adopted postmaster is checked. A lost connection usually reveals its exit sooner. */
const WATCH_EVERY_MS = 200;

export interface StartedServer {
  readonly postmaster: PostmasterId;
  readonly logPath: string;
  /** The log offset at which the output of this start begins. */
  readonly logOffset: number;
}

/** Finds and starts the postmaster, and notices when it exits. */
export class Postmaster {
  readonly #options: PostgresOptions;
  readonly #watch: ProcessWatch;
  readonly #onGone: () => void;
  #current: PostmasterId | undefined;
  #adopted: PostmasterId | undefined;
  #left: PostmasterId | undefined;
  #pidInFile: number | undefined;
  /** Until the pid file has been read, a missing pid does not mean that no server is running. */
  #hasReadFile = false;
  /** Of the last postmaster, if it was a child of this agent. null: a signal killed it. */
  #exitCode: number | null | undefined;

  constructor(options: PostgresOptions, onGone: () => void) {
    this.#options = options;
    this.#onGone = onGone;
    this.#watch = new ProcessWatch(options.clock, WATCH_EVERY_MS, () => {
      this.#reportAdoptedExit();
      if (this.#current !== undefined) this.#gone(this.#current);
    });
  }

  /** Records the pid in postmaster.pid, whether or not that process is running. */
  notePidFile(text: string | undefined): void {
    this.#pidInFile = pidFrom(text);
    this.#hasReadFile = true;
  }

  /** The running postmaster, started by this agent or adopted. Does not access the disk. */
  find(): PostmasterId | undefined {
    const known = this.#current !== undefined && isAlive(this.#current) ? this.#current : undefined;
    if (known === undefined) this.#reportAdoptedExit();
    const found = known ?? this.#search();
    if (found !== undefined && found !== this.#current) this.#adopt(found);
    return found;
  }

  /** After a crash: whether the postmaster exited by itself. One that is killed cannot remove its pid file. */
  exitedByItself(): boolean {
    return this.#exitCode === undefined ? this.#pidInFile === undefined : this.#exitCode === 1;
  }

  /** Treats the postmaster as exited, although its archiver is still running. */
  leave(postmaster: PostmasterId): void {
    this.#left = postmaster;
    this.#current = undefined;
  }

  /** The postmaster passed to `leave`, while it is still running. */
  left(): PostmasterId | undefined {
    return this.#left !== undefined && isAlive(this.#left) ? this.#left : undefined;
  }

  #search(): PostmasterId | undefined {
    const { dataDir } = this.#options;
    const found = this.#hasReadFile ? livePostmaster(this.#pidInFile, dataDir) : postmasterAtWork(dataDir);
    return isSameProcess(found, this.#left) ? undefined : found;
  }

  /**
   * Starts the server in its own session, so that it outlives the agent. Throws if cancelled. Does not wait until it is
   * ready.
   */
  async start(program: string, args: readonly string[], cancelled: AbortSignal): Promise<StartedServer> {
    const logPath = await serverLogPath(this.#options);
    const logOffset = await logSize(logPath);
    if (cancelled.aborted) throw new JobFailure(POSTGRES_ERRORS.cancelled());
    const variables = await stalePidVariables(this.#options.dataDir);
    const log = await open(logPath, 'a', 0o600);
    try {
      if (cancelled.aborted) throw new JobFailure(POSTGRES_ERRORS.cancelled());
      const child = this.#spawn(program, args, log.fd, variables);
      const pid = await startedPid(child);
      const found = readProcess(pid);
      if (found === undefined)
        throw new JobFailure(POSTGRES_ERRORS.cannotSpawn({ detail: `${program} exited immediately` }));
      const postmaster = { pid, startTicks: found.startTicks };
      this.#current = postmaster;
      this.#exitCode = undefined;
      child.on('exit', (code, signal) => {
        if (signal !== null) this.#reportExit(postmaster, signal);
        if (isSameProcess(this.#current, postmaster)) this.#exitCode = code;
        this.#gone(postmaster);
      });
      return { postmaster, logPath, logOffset };
    } finally {
      await log.close();
    }
  }

  close(): void {
    this.#watch.close();
  }

  #spawn(program: string, args: readonly string[], log: number, added: Readonly<Record<string, string>>): ChildProcess {
    const { runAs } = this.#options;
    const [command, commandArgs] = asAccount(runAs, program, args);
    const isProtected = mustResetOomScore(process.env);
    const env = { ...serverEnvironment(process.env, this.#options), ...added, ...(isProtected && OOM_VARIABLES) };
    // The postmaster changes to its data directory itself.
    const child = spawn(command, commandArgs, { cwd: '/', env, detached: true, stdio: ['ignore', log, log] });
    if (isProtected) resetOomScore(child.pid);
    child.unref();
    return child;
  }

  /** A process that is not the agent's child emits no exit event, so it is polled. */
  #adopt(postmaster: PostmasterId): void {
    this.#exitCode = undefined;
    this.#current = postmaster;
    this.#adopted = postmaster;
    this.#watch.watch(postmaster);
  }

  #reportAdoptedExit(): void {
    if (this.#adopted === undefined || isAlive(this.#adopted)) return;
    this.#reportExit(this.#adopted, undefined);
    this.#adopted = undefined;
  }

  #reportExit(postmaster: PostmasterId, signal: NodeJS.Signals | undefined): void {
    // PostgreSQL handles the signals that stop it, except in the first moment after its start.
    const isStop = signal === 'SIGINT' || signal === 'SIGTERM' || signal === 'SIGQUIT';
    if (!isStop && !wasKilledOnPurpose(postmaster)) this.#options.onExit?.(postmaster.pid, signal);
  }

  #gone(postmaster: PostmasterId): void {
    if (!isSameProcess(this.#current, postmaster)) return;
    this.#current = undefined;
    this.#onGone();
  }
}

function startedPid(child: ChildProcess): Promise<number> {
  return new Promise((resolve, reject) => {
    child.once('error', (error) => reject(new JobFailure(POSTGRES_ERRORS.cannotSpawn({ detail: error.message }))));
    child.once('spawn', () => resolve(child.pid ?? 0));
  });
}
