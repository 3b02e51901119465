// One run of the feature host: the child process, its requests and its liveness. Nothing here can block or throw into the agent.
import { type ChildProcess, spawn } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { getPriority, setPriority } from 'node:os';
import { reasonOf } from '../../core/basics/thrown.ts';
import type {
  AgentMessage,
  FeatureRequest,
  HostMessage,
  SerializedReply,
  StateMessage,
} from '../../core/model/feature-messages.ts';
import { HOST_ERRORS } from '../../errors/features/host.ts';
import type { Problem } from '../../errors/problem.ts';
import { SMALL_MALLOC } from '../../system/child-environment.ts';

export interface HostLimits {
  /** A host that does not acknowledge a message within this time is killed. */
  readonly silenceMs: number;
  readonly heapMiB: number;
}

export interface HostListener {
  readonly onMessage: (message: Exclude<HostMessage, { kind: 'reply' }>) => void;
  /** Called once. */
  readonly onExit: (why: string) => void;
}

/** Extends the first limit. On a machine that is short of CPU, a host that is killed while it loads would never start. */
const START_FACTOR = 6;
const REQUESTS_MAX = 64;
const NICE_INCREMENT = 5;
const NICE_MAX = 19;
/** The kernel should end the host before the agent or PostgreSQL. */
const OOM_SCORE = '500';
const STDERR_KEPT = 4_096;
/** A responsive host acknowledges a message well within this time. */
const RESPONSIVE_MS = 1_000;

export function failure(status: number, { code, message, hint }: Problem): SerializedReply {
  return { status, json: JSON.stringify({ code, message, hint }) };
}

export class HostProcess {
  readonly #child: ChildProcess;
  readonly #limits: HostLimits;
  readonly #listener: HostListener;
  readonly #waiting = new Map<number, (reply: SerializedReply) => void>();
  #nextId = 1;
  #unacknowledged: { readonly sinceMs: number; readonly timer: NodeJS.Timeout } | undefined;
  #stderr = '';
  #killReason: string | undefined;
  #hasStarted = false;
  #isOver = false;

  constructor(args: readonly string[], limits: HostLimits, listener: HostListener) {
    this.#limits = limits;
    this.#listener = listener;
    const { NOTIFY_SOCKET: _socket, ...env } = process.env;
    // The host leads its own process group, so that the programs it has started end with it.
    this.#child = spawn(
      process.execPath,
      [`--max-old-space-size=${limits.heapMiB}`, '--max-semi-space-size=1', ...args],
      {
        detached: true,
        stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
        serialization: 'advanced',
        env: { ...SMALL_MALLOC, ...env },
      },
    );
    this.#child.on('error', (error) => this.#end(reasonOf(error)));
    this.#child.on('exit', (code, signal) => this.#end(this.#exitReason(code, signal)));
    this.#child.on('message', (message: HostMessage) => this.#receive(message));
    this.#child.stderr?.on('error', () => undefined);
    this.#child.stderr?.on('data', (chunk: Buffer) => {
      this.#stderr = (this.#stderr + chunk.toString('utf8')).slice(-STDERR_KEPT);
    });
    if (this.#child.pid !== undefined) void lowerPriority(this.#child.pid);
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  /** False while the last state is unacknowledged. That bounds what a hung host can leave in the agent's memory. */
  get acceptsState(): boolean {
    return this.#unacknowledged === undefined;
  }

  sendState(state: StateMessage): void {
    const silenceMs = this.#limits.silenceMs * (this.#hasStarted ? 1 : START_FACTOR);
    const timer = setTimeout(() => this.#kill(`it did not respond for ${silenceMs / 1000} s`), silenceMs);
    this.#unacknowledged = { sinceMs: performance.now(), timer };
    this.#send(state);
  }

  call(request: FeatureRequest, budgetMs: number): Promise<SerializedReply> {
    if (this.#waiting.size >= REQUESTS_MAX) return Promise.resolve(failure(503, HOST_ERRORS.busy()));
    const id = this.#nextId++;
    return new Promise((resolve) => {
      const late = HOST_ERRORS.timedOut({ feature: request.feature, seconds: budgetMs / 1000 });
      const timer = setTimeout(() => this.#waiting.get(id)?.(failure(504, late)), budgetMs);
      this.#waiting.set(id, (reply) => {
        clearTimeout(timer);
        this.#waiting.delete(id);
        resolve(reply);
      });
      this.#send({ kind: 'request', id, request });
    });
  }

  /** Does not wait. The host stops its features and exits when its channel closes. */
  stop(): void {
    const isHung =
      this.#unacknowledged !== undefined && performance.now() - this.#unacknowledged.sinceMs > RESPONSIVE_MS;
    if (isHung) this.#kill('it was stopped');
    else if (this.#child.connected) this.#child.disconnect();
  }

  #send(message: AgentMessage): void {
    // A failed send means that the host has exited, which the exit event reports.
    if (this.#child.connected) this.#child.send(message, () => undefined);
  }

  #receive(message: HostMessage): void {
    if (message.kind === 'reply') return this.#waiting.get(message.id)?.(message);
    if (message.kind === 'ack') {
      this.#hasStarted = true;
      clearTimeout(this.#unacknowledged?.timer);
      this.#unacknowledged = undefined;
    }
    this.#listener.onMessage(message);
  }

  #kill(reason: string): void {
    this.#killReason = reason;
    if (!this.#isOver) killGroup(this.pid);
  }

  #exitReason(code: number | null, signal: string | null): string {
    if (this.#killReason !== undefined) return this.#killReason;
    if (this.#stderr.includes('out of memory')) return `it used more than ${this.#limits.heapMiB} MiB of memory`;
    return signal === null ? `exit code ${code}` : `signal ${signal}`;
  }

  #end(why: string): void {
    if (this.#isOver) return;
    this.#isOver = true;
    killGroup(this.pid);
    clearTimeout(this.#unacknowledged?.timer);
    this.#child.stderr?.destroy();
    for (const reply of this.#waiting.values()) reply(failure(503, HOST_ERRORS.unavailable({ detail: why })));
    this.#listener.onExit(why);
  }
}

export function killGroup(pid: number | undefined): void {
  try {
    if (pid !== undefined) process.kill(-pid, 'SIGKILL');
  } catch {
    // The group is empty.
  }
}

async function lowerPriority(pid: number): Promise<void> {
  try {
    setPriority(pid, Math.min(Math.max(getPriority(), 0) + NICE_INCREMENT, NICE_MAX));
    await writeFile(`/proc/${pid}/oom_score_adj`, OOM_SCORE);
  } catch {
    // The host has already exited, or a container forbids the change.
  }
}
