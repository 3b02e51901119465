import { type ChildProcessByStdio, spawn } from 'node:child_process';
import type { Duplex, Readable, Writable } from 'node:stream';
import type { CancelTimer, Clock } from '../../ports/clock.ts';
import { SMALL_MALLOC, toolEnvironment } from '../../system/child-environment.ts';
import { spawned } from '../../system/spawned.ts';
import {
  type DirectoryFacts,
  type DiskReply,
  type DiskRequest,
  MessageReader,
  SERIAL_FD,
  type WriteProbe,
} from './protocol.ts';

type Child = ChildProcessByStdio<Writable, Readable, null>;
type Request = DiskRequest extends infer R ? (R extends { readonly id: number } ? Omit<R, 'id'> : never) : never;

const SMALL_NODE = ['--max-old-space-size=24', '--max-semi-space-size=1', '--single-threaded', '--v8-pool-size=0'];
/** Each thread may hang in its own call: one per directory, one for reading, and some spares. */
const THREADS = '12';
const START_AGAIN_MS = 1_000;
/** A helper that sends nothing for this long is killed and replaced, once a request has waited for `ANSWER_MS`. */
const SILENT_MS = 3_000;
const ANSWER_MS = 2_000;
/** The limit before its first message. On a slow machine, a shorter limit would kill every helper while it starts. */
const STARTUP_MS = 30_000;
/**
 * Requests that the serial channel has not answered by then are repeated on the concurrent one. Its first heartbeat still
 * arrives before a write counts as stalled.
 */
const SERIAL_ANSWER_MS = 300;
/** The serial channel is then avoided for this long, so that a slow disk does not get every write twice. */
const SERIAL_PAUSE_MS = 60_000;

/**
 * The client of the helper process. A request cannot be cancelled: it ends when the disk responds or the helper exits.
 */
export class DiskHelper {
  readonly #program: string;
  readonly #clock: Clock;
  readonly #waiting = new Map<number, (reply: DiskReply | undefined) => void>();
  #child: Child | undefined;
  #startedMs = Number.NEGATIVE_INFINITY;
  #lastMessageMs = Number.NEGATIVE_INFINITY;
  #busySinceMs = Number.NEGATIVE_INFINITY;
  #hasAnswered = false;
  #lastId = 0;
  #unsent: DiskRequest[] = [];
  /** The id of the message after which the serial channel is free. Undefined if it is free now. */
  #serialAwaits: number | undefined;
  #serialPausedUntilMs = Number.NEGATIVE_INFINITY;
  #cancelRepeat: CancelTimer | undefined;
  #isClosed = false;

  constructor(program: string, clock: Clock) {
    this.#program = program;
    this.#clock = clock;
    this.#start();
  }

  /** The time of the helper's last message, on the boot clock. */
  get lastMessageMs(): number {
    return this.#lastMessageMs;
  }

  /** Since when a message has been expected. Undefined for an idle helper, which sends none. */
  get silentSinceMs(): number | undefined {
    if (this.#child === undefined || !this.#hasAnswered) return this.#lastMessageMs;
    return this.#waiting.size === 0 ? undefined : Math.max(this.#lastMessageMs, this.#busySinceMs);
  }

  /** Returns undefined if the helper exited or is not running. Rejects if the directory cannot be read. */
  async look(dataDir: string, stateDir: string): Promise<DirectoryFacts | undefined> {
    const reply = await this.#ask({ op: 'look', dataDir, stateDir });
    if (reply !== undefined && 'failed' in reply) throw new Error(reply.failed);
    return reply !== undefined && 'facts' in reply ? reply.facts : undefined;
  }

  async write(dir: string): Promise<WriteProbe | undefined> {
    const reply = await this.#ask({ op: 'write', dir });
    if (reply !== undefined && 'failed' in reply) return { code: 'unknown', why: reply.failed };
    return reply !== undefined && 'probe' in reply ? reply.probe : undefined;
  }

  /** Starts a missing helper and kills an unresponsive one. Call this periodically. */
  check(): void {
    if (this.#child === undefined) this.#start();
    else if (this.#clock.bootMs() > this.#dueMs()) this.#child.kill('SIGKILL');
  }

  close(): void {
    this.#isClosed = true;
    this.#child?.stdin.destroy();
    this.#child?.kill('SIGKILL');
  }

  #dueMs(): number {
    if (!this.#hasAnswered) return this.#startedMs + STARTUP_MS;
    if (this.#waiting.size === 0) return Number.POSITIVE_INFINITY;
    return Math.max(this.#lastMessageMs + SILENT_MS, this.#busySinceMs + ANSWER_MS);
  }

  #ask(question: Request): Promise<DiskReply | undefined> {
    this.check();
    const child = this.#child;
    if (child === undefined) return Promise.resolve(undefined);
    if (this.#waiting.size === 0) this.#busySinceMs = this.#clock.bootMs();
    this.#lastId += 1;
    const id = this.#lastId;
    return new Promise((resolve) => {
      this.#waiting.set(id, resolve);
      if (this.#unsent.length === 0) queueMicrotask(() => this.#flush(child));
      this.#unsent.push({ id, ...question });
    });
  }

  /** Requests that are made together wake the helper only once. */
  #flush(child: Child): void {
    const requests = this.#unsent;
    this.#unsent = [];
    const isFree = this.#serialAwaits === undefined && this.#clock.bootMs() >= this.#serialPausedUntilMs;
    // A failover waits for reads, so a read never waits for a write.
    const isMixed = requests.some(({ op }) => op !== requests[0]?.op);
    if (!isFree || isMixed) return send(child.stdin, requests);
    send(serialOf(child), requests);
    this.#serialAwaits = requests.at(-1)?.id;
    this.#cancelRepeat = this.#clock.after(SERIAL_ANSWER_MS, () => {
      this.#serialPausedUntilMs = this.#clock.bootMs() + SERIAL_PAUSE_MS;
      send(child.stdin, requests);
    });
  }

  #start(): void {
    const nowMs = this.#clock.bootMs();
    if (this.#isClosed || nowMs - this.#startedMs < START_AGAIN_MS) return;
    this.#startedMs = nowMs;
    this.#hasAnswered = false;
    this.#serialAwaits = 0;
    const env = {
      ...toolEnvironment(process.env, undefined),
      ...SMALL_MALLOC,
      UV_THREADPOOL_SIZE: THREADS,
      NODE_OPTIONS: '',
    };
    const args = [...SMALL_NODE, this.#program];
    const started = spawned(
      () => spawn(process.execPath, args, { cwd: '/', env, stdio: ['pipe', 'pipe', 'ignore', 'pipe'] }) as Child,
    );
    if (started.kind === 'failed') return;
    const child = started.value;
    this.#child = child;
    for (const input of [child.stdin, serialOf(child)]) input.on('error', () => {}); // The exit is handled below.
    this.#listen(child, child.stdout, (reply) => this.#deliver(reply));
    this.#listen(child, serialOf(child), (reply) => {
      this.#deliver(reply);
      if (reply.id !== this.#serialAwaits) return;
      this.#serialAwaits = undefined;
      this.#cancelRepeat?.();
    });
    child.on('error', () => this.#ended(child));
    child.on('exit', () => this.#ended(child));
    child.unref();
  }

  #listen(child: Child, channel: Readable, onReply: (reply: DiskReply) => void): void {
    const replies = new MessageReader<DiskReply>();
    channel.setEncoding('utf8').on('data', (chunk: string) => {
      if (this.#child !== child) return;
      this.#lastMessageMs = this.#clock.bootMs();
      this.#hasAnswered = true;
      for (const reply of replies.push(chunk)) onReply(reply);
      if (replies.isLineTooLong) child.kill('SIGKILL');
    });
  }

  /** The first reply to a repeated request counts. */
  #deliver(reply: DiskReply): void {
    const settle = this.#waiting.get(reply.id);
    this.#waiting.delete(reply.id);
    settle?.(reply);
  }

  #ended(child: Child): void {
    if (this.#child !== child) return;
    this.#child = undefined;
    this.#cancelRepeat?.();
    const waiting = [...this.#waiting.values()];
    this.#waiting.clear();
    for (const settle of waiting) settle(undefined);
  }
}

function serialOf(child: Child): Duplex {
  return child.stdio[SERIAL_FD] as Duplex;
}

function send(channel: Writable, requests: readonly DiskRequest[]): void {
  channel.write(requests.map((request) => `${JSON.stringify(request)}\n`).join(''));
}
