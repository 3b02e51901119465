import { type Deadline, isOver, pause } from '../../../system/deadline.ts';
import { hasPendingSignal, readProcess } from '../../../system/process-table.ts';
import type { ServerAccess } from './server-access.ts';
import type { SenderRow, StatusAnswer } from './status-answer.ts';
import { WALSENDERS_QUERY } from './status-query.ts';

/** The wait event of an idle walsender. It checks for a reload right after this wait. */
const WAITS = 'WalSenderMain';
const SIGHUP = 1;
/** How long the proof may delay one observation. Partial progress is kept. */
const ROUND_MS = 25;
const EVERY_MS = 2;
/** Between the first and the last of these positions, the walsender runs its loop once, including the reload check. */
const ADVANCES = 3;

/** What was seen of one walsender since the last configuration load. */
interface Watched {
  readonly startTicks: number;
  /** It had no pending SIGHUP. */
  hasTakenSignal: boolean;
  /** It slept after that. */
  hasSlept: boolean;
  /** The number of distinct sent positions seen after that. */
  advances: number;
  sent: string | undefined;
  hasRead: boolean;
}

/**
 * Tracks which walsenders have read the last reload. Each releases commits according to its own copy of
 * synchronous_standby_names. A late one uses the old value, and if only the count was raised, no view shows that.
 *
 * The proof: (1) after the reload was seen, the postmaster has finished signalling its children; (2) then the walsender
 * has no pending SIGHUP, so its reload flag is set, and its main loop checks that flag before it processes
 * acknowledgements; (3) then it has passed that check: either it slept and is in the wait of its main loop, which the
 * flag would have ended, or it stayed busy and reported three sent positions, one per iteration.
 */
export class WalsendersRead {
  /** The reload to which the other fields refer. */
  #load: string | undefined;
  /** Replaced at each reload, so that a check that began under the previous one cannot add to it. */
  #watched = new Map<number, Watched>();

  /** Call this for a new postmaster, to which earlier proofs do not apply. */
  forget(): void {
    this.#load = undefined;
    this.#watched = new Map();
  }

  /** Whether the walsender is proven to have read the reload in the status. */
  hasRead(answer: StatusAnswer, pid: number): boolean {
    const found = answer.loadedAt === this.#load ? this.#watched.get(pid) : undefined;
    return found?.hasRead === true && found.startTicks === readProcess(pid)?.startTicks;
  }

  /** Attempts the proof for every walsender that could release a commit. Returns whether it succeeded for any. */
  async prove(answer: StatusAnswer, server: ServerAccess, deadline: Deadline): Promise<boolean> {
    if (answer.loadedAt !== this.#load) this.forget();
    this.#load = answer.loadedAt;
    const pids = answer.senders.filter(mayRelease).map(({ pid }) => pid);
    const asked = answer.syncNames === '' ? [] : pids.filter((pid) => !this.hasRead(answer, pid));
    for (const pid of this.#watched.keys()) if (!pids.includes(pid)) this.#watched.delete(pid);
    if (asked.length === 0) return false;
    const watched = this.#watched;
    const round = { ...deadline, atMs: Math.min(deadline.atMs, deadline.clock.bootMs() + ROUND_MS) };
    try {
      if (await server.hasSignalledChildren(deadline))
        await look(asked, watched, async () => server.sql.query(WALSENDERS_QUERY, deadline), round);
    } catch {
      // Progress made before the error still counts.
    }
    return asked.some((pid) => this.hasRead(answer, pid));
  }
}

async function look(
  pids: readonly number[],
  watched: Map<number, Watched>,
  sample: () => Promise<readonly Record<string, unknown>[]>,
  round: Deadline,
): Promise<void> {
  for (;;) {
    for (const pid of pids) lookAtProcess(pid, watched);
    for (const row of await sample()) take(row, watched);
    if (pids.every((pid) => watched.get(pid)?.hasRead === true) || isOver(round)) return;
    await pause(EVERY_MS, round);
  }
}

/** The order matters: the process must be seen asleep after it has taken the signal. */
function lookAtProcess(pid: number, watched: Map<number, Watched>): void {
  const isSignalled = hasPendingSignal(pid, SIGHUP);
  const process = readProcess(pid);
  if (process === undefined) return;
  const known = watched.get(pid);
  const seen = known?.startTicks === process.startTicks ? known : unseen(process.startTicks);
  watched.set(pid, seen);
  if (isSignalled) return;
  seen.hasTakenSignal = true;
  seen.hasSlept ||= process.state === 'S';
}

function take(row: Record<string, unknown>, watched: ReadonlyMap<number, Watched>): void {
  const seen = watched.get(Number(row['pid']));
  if (seen?.hasTakenSignal !== true) return;
  const sent = String(row['sent']);
  if (sent !== seen.sent) seen.advances += 1;
  seen.sent = sent;
  seen.hasRead ||= (seen.hasSlept && row['waitsFor'] === WAITS) || seen.advances >= ADVANCES;
}

function unseen(startTicks: number): Watched {
  return { startTicks, hasTakenSignal: false, hasSlept: false, advances: 0, sent: undefined, hasRead: false };
}

/** A walsender that is catching up releases no commits, and checks for a reload before it does. */
function mayRelease({ row: { state, slot, syncPriority } }: SenderRow): boolean {
  const isStreaming = state === 'streaming' || state === 'stopping';
  return isStreaming && (slot !== undefined || syncPriority > 0);
}
