import { PROCESS_CLOCK } from '../../system/process-clock.ts';

const AFTER_MS = 2_000;
const PACE_MS = 200;
/** Without a terminal: how long the output must have been silent before a new status, or the same one again, is printed. */
const SILENCE_MS = { changed: 5_000, same: 30_000 };
const BAR_WIDTH = 20;
const WIPE = '\r\u001B[K';

/** A status line that shows that a command is still running. A pipe or a file gets an occasional plain line instead. */
export class ProgressLine {
  readonly #isTerminal = process.stderr.isTTY && process.env['TERM'] !== 'dumb';
  #what = this.#isTerminal ? 'waiting' : undefined;
  #part: number | undefined;
  #sinceMs = PROCESS_CLOCK.bootMs();
  #isShown = false;
  #isHeld = false;
  #printed: string | undefined;
  #outputAtMs = 0;
  readonly #timer = setInterval(() => (this.#isTerminal ? this.#draw() : this.#print()), PACE_MS).unref();

  set(what: string | undefined, part?: number): void {
    this.#what = what;
    this.#part = part;
    if (what === undefined) this.wipe();
  }

  /** Call this before writing any other output. */
  wipe(): void {
    if (this.#isShown) process.stderr.write(WIPE);
    this.#isShown = false;
    this.#outputAtMs = PROCESS_CLOCK.bootMs();
  }

  /** Hides the line while the user is typing or reading. */
  async without<T>(work: () => T | Promise<T>): Promise<T> {
    this.wipe();
    this.#isHeld = true;
    try {
      return await work();
    } finally {
      this.#isHeld = false;
      this.#sinceMs = PROCESS_CLOCK.bootMs();
    }
  }

  close(): void {
    this.wipe();
    clearInterval(this.#timer);
  }

  #print(): void {
    const nowMs = PROCESS_CLOCK.bootMs();
    const silenceMs = nowMs - Math.max(this.#outputAtMs, this.#sinceMs);
    if (this.#isHeld || !this.#what || silenceMs < SILENCE_MS[this.#what === this.#printed ? 'same' : 'changed'])
      return;
    const percent = typeof this.#part === 'number' ? ` (${Math.round(this.#part * 100)} %)` : '';
    process.stderr.write(`[${Math.floor((nowMs - this.#sinceMs) / 1000)} s] ${this.#what}${percent}\n`);
    this.#printed = this.#what;
    this.#outputAtMs = nowMs;
  }

  #draw(): void {
    const ms = PROCESS_CLOCK.bootMs() - this.#sinceMs;
    if (this.#isHeld || this.#what === undefined || ms < AFTER_MS) return;
    const line = `${barOf(this.#part, ms)} ${Math.floor(ms / 1000)} s  ${this.#what}`;
    process.stderr.write(WIPE + line.slice(0, (process.stderr.columns || 80) - 1));
    this.#isShown = true;
  }
}

function barOf(part: number | undefined, ms: number): string {
  if (part === undefined) return `[${'#'.padStart(1 + (Math.floor(ms / PACE_MS) % BAR_WIDTH)).padEnd(BAR_WIDTH)}]`;
  return `[${'#'.repeat(Math.min(part, 1) * BAR_WIDTH).padEnd(BAR_WIDTH)}] ${Math.round(part * 100)} %`;
}
