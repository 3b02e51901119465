import { write } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { DEFAULT_LOG, type LogConfig } from '../../config/sections/log.ts';
import type { Log, LogBacklog, LogLevel } from '../../ports/log.ts';
import { appendToLog } from './log-file.ts';
import { LEVEL_NUMBERS, logLine } from './log-line.ts';

type Fields = Readonly<Record<string, unknown>>;

const writeAgainMs = 20;
/** Parts are named as `log.loggers` of people's files name them. */
const ROOT = 'patroni';
const HEARTBEAT = /^(PAUSE: )?no action/;

/**
 * Lines in a file or on a descriptor, written outside the event loop: a disk or a reader that stands still never makes the agent wait.
 * What does not fit into the queue is counted, and the count is told once lines get through again.
 */
export class AgentLog implements Log {
  readonly #fd: number;
  #settings: LogConfig;
  #lastHeartbeat: string | undefined;
  /** Why the file did not take the last lines. */
  #fileTrouble: string | undefined;
  #waiting: string[] = [];
  #isWriting = false;
  /** A thread is in the kernel with our bytes. */
  #isInKernel = false;
  #dropped = 0;
  #lost = 0;

  constructor(settings: Partial<LogConfig> = {}, fd = 2) {
    this.#settings = { ...DEFAULT_LOG, ...settings };
    this.#fd = fd;
  }

  configure(settings: Partial<LogConfig>): void {
    this.#settings = { ...DEFAULT_LOG, ...settings };
  }

  log(level: LogLevel, text: string, fields: Fields = {}): void {
    this.#take(ROOT, level, text, fields);
  }

  /** For a part that may have a level of its own. */
  of(part: 'ha' | 'api' | 'postgresql' | 'config' | 'dcs' | 'watchdog'): Log {
    const name = `${ROOT}.${part}`;
    return { log: (level, text, fields = {}) => this.#take(name, level, text, fields) };
  }

  backlog(): LogBacklog {
    return { waiting: this.#waiting.length, lost: this.#lost };
  }

  /** Until all is written, at most for so long. */
  async flush(budgetMs: number): Promise<void> {
    const endMs = performance.now() + budgetMs;
    while (this.#isWriting && performance.now() < endMs) await sleep(5);
  }

  /**
   * Before the process ends. A thread that waits for a reader who does not read would keep it from ending, and the next agent from
   * the data directory: such a process is killed here.
   */
  async end(budgetMs: number): Promise<void> {
    await this.flush(budgetMs);
    if (this.#isInKernel) process.kill(process.pid, 'SIGKILL');
  }

  #take(name: string, level: LogLevel, text: string, fields: Fields): void {
    if (LEVEL_NUMBERS[level] < LEVEL_NUMBERS[this.#levelOf(name)]) return;
    if (this.#settings.deduplicatesHeartbeats && text === this.#lastHeartbeat) return;
    this.#lastHeartbeat = HEARTBEAT.test(text) ? text : undefined;
    if (this.#waiting.length >= this.#settings.maxQueueSize) {
      this.#dropped += 1;
      this.#lost += 1;
      return;
    }
    this.#waiting.push(this.#line(name, level, text, fields));
    if (!this.#isWriting) this.#writeNext();
  }

  #levelOf(name: string): LogConfig['level'] {
    const { loggers, level } = this.#settings;
    return loggers[name] ?? loggers[ROOT] ?? level;
  }

  #line(name: string, level: LogLevel, text: string, all: Fields = {}): string {
    const record = { at: new Date(), name, level, text, fields: all };
    const { error, ...fields } = all;
    if (!(error instanceof Error)) return logLine(record, this.#settings);
    const hasStack = this.#settings.tracebackLevel === 'ERROR' || this.#levelOf(name) === 'DEBUG';
    const told = hasStack ? { stack: error.stack } : { text: `${text}, DETAIL: '${error.message}'` };
    return logLine({ ...record, fields, ...told }, this.#settings);
  }

  #writeNext(): void {
    const dropped = this.#dropped;
    this.#dropped = 0;
    if (dropped > 0) this.#waiting.push(this.#line(ROOT, 'WARNING', `${dropped} log lines were dropped`));
    const lines = this.#waiting;
    const { dir } = this.#settings;
    this.#waiting = [];
    this.#isWriting = lines.length > 0;
    if (!this.#isWriting) return;
    if (dir === undefined) this.#write(Buffer.from(lines.join('')));
    else void this.#append(dir, lines);
  }

  /** What the file does not take goes to the descriptor. */
  async #append(dir: string, lines: readonly string[]): Promise<void> {
    const before = this.#fileTrouble;
    this.#isInKernel = true;
    this.#fileTrouble = await appendToLog(dir, lines, this.#settings).then(() => undefined, String);
    this.#isInKernel = false;
    if (this.#fileTrouble === undefined) return this.#writeNext();
    const news = before === undefined ? this.#line(ROOT, 'ERROR', `log.dir takes no lines: ${this.#fileTrouble}`) : '';
    this.#write(Buffer.from(news + lines.join('')));
  }

  #write(bytes: Buffer): void {
    this.#isInKernel = true;
    write(this.#fd, bytes, (error, written) => {
      this.#isInKernel = false;
      const rest = error === null ? bytes.subarray(written) : bytes;
      // A pipe that somebody made non-blocking is full; any other error: nobody reads this any more.
      if (error !== null && error.code === 'EAGAIN') setTimeout(() => this.#write(rest), writeAgainMs);
      else if (error === null && rest.length > 0) this.#write(rest);
      else this.#writeNext();
    });
  }
}
