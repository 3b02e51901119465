// Asks the kernel whether the network is losing the WAL that a standby has not confirmed.
import type { Lsn } from '../../../core/model/lsn.ts';
import type { Clock } from '../../../ports/clock.ts';
import { readIfPresent } from '../../../system/write-file.ts';
import type { StatusAnswer } from './status-answer.ts';

/** Listing all sockets is slow on a busy host, so it is done only after a stall of this length, and at most this often. */
const STALL_MS = 500;
const TABLES = ['/proc/self/net/tcp', '/proc/self/net/tcp6'];
const ESTABLISHED = '01';
/** The timer of a connection whose peer does not read is another one. */
const RETRANSMIT_TIMER = '01:';

/** The consecutive retransmissions of the connection with these ports. If several have them, the lowest count. */
export function retransmissionsIn(table: string, localPort: number, remotePort: number): number {
  const local = portSuffix(localPort);
  const remote = portSuffix(remotePort);
  const counts = table
    .split('\n')
    .filter((line) => line.includes(remote))
    .map((line) => line.trim().split(/\s+/))
    .filter(([, from = '', to = '', state]) => from.endsWith(local) && to.endsWith(remote) && state === ESTABLISHED)
    .map((fields) => (fields[5]?.startsWith(RETRANSMIT_TIMER) === true ? Number.parseInt(fields[6] ?? '0', 16) : 0));
  return counts.length === 0 ? 0 : Math.min(...counts);
}

function portSuffix(port: number): string {
  return `:${port.toString(16).toUpperCase().padStart(4, '0')}`;
}

export class Retransmissions {
  readonly #clock: Clock;
  /** By the pid of each walsender that has outstanding WAL. */
  #stalls = new Map<number, { readonly lsn: Lsn; readonly sinceMs: number }>();
  #counts = new Map<number, number>();
  #readMs = Number.NEGATIVE_INFINITY;
  #isReading = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Takes each status of a primary. The kernel is asked in the background, so that it cannot delay an observation. */
  note(answer: StatusAnswer): void {
    const nowMs = this.#clock.bootMs();
    const before = this.#stalls;
    this.#stalls = new Map();
    for (const { pid, row } of answer.senders) {
      const lsn = row.writeLsn;
      const last = before.get(pid);
      if (lsn !== undefined && lsn < (answer.flushLsn ?? lsn))
        this.#stalls.set(pid, last?.lsn === lsn ? last : { lsn, sinceMs: nowMs });
    }
    // One stalled connection says nothing about this host's link.
    const stalled = [...this.#stalls.values()].filter(({ sinceMs }) => nowMs - sinceMs >= STALL_MS);
    if (stalled.length > 1 && !this.#isReading && nowMs - this.#readMs >= STALL_MS) void this.#read(answer, nowMs);
  }

  /** Undefined unless it was measured during the walsender's current stall. */
  of(pid: number): number | undefined {
    return (this.#stalls.get(pid)?.sinceMs ?? Infinity) <= this.#readMs ? this.#counts.get(pid) : undefined;
  }

  async #read({ senders, port }: StatusAnswer, nowMs: number): Promise<void> {
    this.#isReading = true;
    // Where a sandbox hides the tables, there is no evidence against the link.
    const table = (await Promise.all(TABLES.map((path) => readIfPresent(path).catch(() => '')))).join('\n');
    this.#counts = new Map(
      senders.map(({ pid, clientPort }) => [pid, retransmissionsIn(table, port ?? 0, clientPort ?? 0)]),
    );
    this.#readMs = nowMs;
    this.#isReading = false;
  }
}
