import { closeSync } from 'node:fs';
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { AGENT_ERRORS } from '../../errors/agent.ts';
import { problemFields } from '../../errors/problem.ts';
import { LineSplitter } from '../../guard/line-splitter.ts';
import { encodeMessage, replyFrom } from '../../guard/protocol.ts';
import type { Reply, Request } from '../../guard/protocol.ts';
import { openStateDir, shortSocketPath } from '../../guard/socket-server.ts';
import type { Guard, GuardAnswer, GuardOrder } from '../../ports/guard.ts';
import { afterReading, patienceOf } from '../../system/after-reading.ts';
import { startGuard } from './start-guard.ts';
import type { GuardPlace } from './start-guard.ts';

type Command = { readonly op: 'arm'; readonly order: GuardOrder } | { readonly op: 'disarm' | 'state' };
type ErrorReporter = (text: string, level: 'WARNING' | 'ERROR', fields?: Readonly<Record<string, unknown>>) => void;

/** Without a program, the client only talks to a guard that is already running. */
type ClientPlace = Omit<GuardPlace, 'program'> & { readonly program: string | undefined };

const connectAgainMs = 20;
/** A guard starts in about 100 ms. One that exits at once must not be restarted in a tight loop. */
const startAgainMs = 2_000;
/** Time allowed to start a new guard and arm it with the order of the one that died. */
const successorMs = 5_000;
const unsentBytesMax = 16_384;

/** Talks to the guard of this data directory over one connection, and starts a guard if none responds. */
export class GuardClient implements Guard {
  readonly #place: ClientPlace;
  readonly #stateDirFd: number;
  readonly #onError: ErrorReporter;
  readonly #waiting = new Map<number, (reply: Reply) => void>();
  #socket: Socket | undefined;
  #startedAt = Number.NEGATIVE_INFINITY;
  #isStarting = false;
  #lastId = 0;
  /** The order that the guard has confirmed. Undefined while a new order is being sent. */
  #inEffect: GuardOrder | undefined;

  constructor(place: ClientPlace, onError: ErrorReporter) {
    this.#place = place;
    this.#onError = onError;
    this.#stateDirFd = openStateDir(place.stateDir);
  }

  async arm(order: GuardOrder, budgetMs: number): Promise<GuardAnswer> {
    this.#inEffect = undefined;
    const answer = await this.#ask({ op: 'arm', order }, budgetMs);
    if (answer.kind === 'ok' && answer.state.kind === 'armed') this.#inEffect = answer.state.order;
    return answer;
  }

  async disarm(budgetMs: number): Promise<GuardAnswer> {
    this.#inEffect = undefined;
    const answer = await this.#ask({ op: 'disarm' }, budgetMs);
    this.#inEffect = undefined;
    return answer;
  }

  state(budgetMs: number): Promise<GuardAnswer> {
    return this.#ask({ op: 'state' }, budgetMs);
  }

  /** Closes the connection. The guard keeps running. */
  close(): void {
    this.#inEffect = undefined;
    this.#socket?.destroy();
    closeSync(this.#stateDirFd);
  }

  async #ask(command: Command, budgetMs: number): Promise<GuardAnswer> {
    const endMs = performance.now() + budgetMs;
    const socket = this.#socket?.destroyed === false ? this.#socket : await this.#connected(patienceOf(budgetMs));
    if (socket === undefined)
      return { kind: 'unanswered', why: `the guard could not be reached within ${budgetMs} ms` };
    const reply = await this.#exchange(socket, command, endMs - performance.now());
    if (reply === undefined) return { kind: 'unanswered', why: `the guard did not respond within ${budgetMs} ms` };
    if (reply.dataDir !== this.#place.dataDir) return { kind: 'unanswered', why: this.#wrongDirectory(reply.dataDir) };
    if (reply.refused !== undefined) this.#onError(`the guard refused to ${command.op}: ${reply.refused}`, 'WARNING');
    return { kind: 'ok', state: reply.state };
  }

  #wrongDirectory(dataDir: string): string {
    return `the running guard watches another data directory, ${dataDir}; if no agent uses that directory, stop the guard: its pid is in ${this.#place.stateDir}/guard.lock`;
  }

  /** The replacement of a dead guard starts disarmed. Until it is armed, nothing would fence PostgreSQL if the agent froze. */
  async #armSuccessor(order: GuardOrder): Promise<void> {
    const socket = await this.#connected(patienceOf(successorMs));
    // Do not overwrite a newer order that was sent in the meantime.
    if (socket === undefined || this.#inEffect !== order) return;
    await this.#exchange(socket, { op: 'arm', order }, successorMs);
  }

  #exchange(socket: Socket, command: Command, budgetMs: number): Promise<Reply | undefined> {
    this.#lastId += 1;
    const request: Request = { id: this.#lastId, ...command };
    return new Promise((resolve) => {
      const end = (reply: Reply | undefined): void => {
        this.#waiting.delete(request.id);
        cancelTimer();
        socket.off('close', giveUp);
        resolve(reply);
      };
      const giveUp = (): void => end(undefined);
      const cancelTimer = afterReading(Math.max(1, Math.ceil(budgetMs)), giveUp);
      socket.once('close', giveUp);
      this.#waiting.set(request.id, end);
      // A guard that does not read must not fill our memory.
      if (socket.writableLength > unsentBytesMax) socket.destroy();
      else socket.write(`${encodeMessage(request)}\n`);
    });
  }

  async #connected(timeout: AbortSignal): Promise<Socket | undefined> {
    while (!timeout.aborted) {
      if (this.#socket !== undefined && !this.#socket.destroyed) return this.#socket;
      const socket = await this.#connect(timeout);
      if (socket !== undefined) return socket;
      this.#start();
      await sleep(connectAgainMs);
    }
    return undefined;
  }

  #connect(timeout: AbortSignal): Promise<Socket | undefined> {
    return new Promise((resolve) => {
      const socket = connect({ path: shortSocketPath(this.#stateDirFd) });
      const giveUp = (): void => void socket.destroy();
      timeout.addEventListener('abort', giveUp);
      socket.on('error', () => socket.destroy());
      socket.on('close', () => {
        timeout.removeEventListener('abort', giveUp);
        resolve(undefined);
      });
      socket.on('connect', () => {
        timeout.removeEventListener('abort', giveUp);
        resolve(this.#adopt(socket));
      });
    });
  }

  /** Returns the connection to use. Two concurrent requests may have opened two. */
  #adopt(socket: Socket): Socket {
    if (this.#socket !== undefined && !this.#socket.destroyed) {
      socket.destroy();
      return this.#socket;
    }
    this.#socket = socket;
    const lines = new LineSplitter();
    socket.on('data', (chunk) => {
      const complete = lines.push(chunk);
      if (complete === undefined) socket.destroy();
      else for (const line of complete) this.#deliver(line);
    });
    socket.on('close', () => {
      if (this.#inEffect !== undefined) void this.#armSuccessor(this.#inEffect);
    });
    return socket;
  }

  #deliver(line: string): void {
    const reply = replyFrom(line);
    if (reply !== undefined) this.#waiting.get(reply.id)?.(reply);
  }

  #start(): void {
    const now = performance.now();
    const { program } = this.#place;
    if (program === undefined || this.#isStarting || now - this.#startedAt < startAgainMs) return;
    this.#startedAt = now;
    this.#isStarting = true;
    const report = (why: string): void => {
      const problem = AGENT_ERRORS.guardNotStarted({ detail: why });
      this.#onError(problem.message, 'ERROR', problemFields(problem));
    };
    startGuard({ ...this.#place, program }, report)
      .catch((error: unknown) => report(String(error)))
      .finally(() => (this.#isStarting = false));
  }
}
