import { constants, openSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import type { DeadlineWatch } from './deadline-watch.ts';
import { LineSplitter } from './line-splitter.ts';
import { encodeMessage, requestFrom } from './protocol.ts';
import type { Reply, Request } from './protocol.ts';

export const socketName = 'guard.sock';

/**
 * A socket path that fits the kernel's limit of 107 bytes, because it goes through an open descriptor of the directory. Keep the
 * descriptor open while the path is in use.
 */
export function shortSocketPath(stateDirFd: number): string {
  return `/proc/self/fd/${stateDirFd}/${socketName}`;
}

export function openStateDir(stateDir: string): number {
  return openSync(stateDir, constants.O_RDONLY | constants.O_DIRECTORY);
}

const connectionsMax = 8;
const unsentBytesMax = 65_536;

/** Serves the requests for one watch. The caller holds guard.lock, so an existing socket was left by a dead guard. */
export class SocketServer {
  readonly #watch: DeadlineWatch;
  readonly #dataDir: string;
  readonly #connections = new Set<Socket>();
  #lastSeenMs: number;
  readonly #nowMs: () => number;
  /** Ends the process, or returns why it must not. */
  readonly #exit: () => string;

  constructor(watch: DeadlineWatch, dataDir: string, nowMs: () => number, exit: () => string) {
    this.#exit = exit;
    this.#watch = watch;
    this.#dataDir = dataDir;
    this.#nowMs = nowMs;
    this.#lastSeenMs = nowMs();
  }

  listen(stateDir: string, onListening: () => void, onError: (error: Error) => void): void {
    rmSync(join(stateDir, socketName), { force: true });
    const server = createServer((socket) => this.#serve(socket));
    server.on('error', onError);
    // The umask gives the socket mode 0600 from the moment it is created.
    const mask = process.umask(0o177);
    server.listen(shortSocketPath(openStateDir(stateDir)), onListening);
    process.umask(mask);
  }

  /** How long no client has been connected. */
  aloneMs(): number {
    return this.#connections.size > 0 ? 0 : this.#nowMs() - this.#lastSeenMs;
  }

  #serve(socket: Socket): void {
    this.#watch.check();
    // Close the oldest connection, so that leaked connections cannot lock the agent out.
    if (this.#connections.size >= connectionsMax) [...this.#connections][0]?.destroy();
    this.#connections.add(socket);
    const lines = new LineSplitter();
    socket.on('error', () => socket.destroy());
    socket.on('close', () => {
      this.#connections.delete(socket);
      this.#lastSeenMs = this.#nowMs();
    });
    socket.on('data', (chunk) => {
      this.#watch.check();
      const complete = lines.push(chunk);
      if (complete === undefined || socket.writableLength > unsentBytesMax) socket.destroy();
      else for (const line of complete) socket.write(`${this.#answer(line)}\n`);
    });
  }

  #answer(line: string): string {
    const request = requestFrom(line);
    if (request === undefined) return '{"refused":"not a request"}';
    const refused = this.#execute(request);
    const reply: Reply = {
      id: request.id,
      dataDir: this.#dataDir,
      state: this.#watch.state,
      ...(refused !== undefined && { refused }),
    };
    return encodeMessage(reply);
  }

  #execute(request: Request): string | undefined {
    if (request.op === 'arm') return this.#watch.arm(request.order);
    if (request.op === 'exit') return this.#exit();
    return request.op === 'disarm' ? this.#watch.disarm() : undefined;
  }
}
