import { type DiskReply, HEARTBEAT } from './protocol.ts';

const HEARTBEAT_MS = 250;

/** The concurrent channel's output: one heartbeat at the start, the replies, and further heartbeats for as long as a request is running. */
export class Replies {
  readonly #write: (text: string) => void;
  #running = 0;
  #heartbeat: NodeJS.Timeout | undefined;
  #isSlow = false;
  #held = '';

  constructor(write: (text: string) => void) {
    this.#write = write;
    write(HEARTBEAT);
  }

  /** The results of write probes wait for each other until the first heartbeat, so that they wake the agent only once. */
  async send(work: Promise<DiskReply>): Promise<void> {
    this.#running += 1;
    this.#heartbeat ??= setInterval(() => {
      this.#isSlow = true;
      this.#flush(HEARTBEAT);
    }, HEARTBEAT_MS);
    const reply = await work;
    this.#running -= 1;
    const line = `${JSON.stringify(reply)}\n`;
    if ('probe' in reply && this.#running > 0 && !this.#isSlow) this.#held += line;
    else this.#flush(line);
    if (this.#running > 0) return;
    clearInterval(this.#heartbeat);
    this.#heartbeat = undefined;
    this.#isSlow = false;
  }

  #flush(line: string): void {
    this.#write(this.#held + line);
    this.#held = '';
  }
}
