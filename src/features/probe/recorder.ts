// Keeps the probe's state and history in etcd. While etcd is unreachable, they wait in memory.
import type { FeatureContext } from '../feature.ts';
import { emptyHistory, timeText, withCause, withGap, withOutage } from './history.ts';
import { HISTORY, type Outage, type ProbeHistory, STORED_STATE, type StoredState } from './status.ts';

type Context = Pick<FeatureContext, 'keys' | 'clock'>;
type State = Pick<StoredState, 'endpoints' | 'commit_failure'>;

/** An unchanged state is written this often. After a total outage, its time shows when the probe stopped. */
const REFRESH_MS = 600_000;

export class Recorder {
  /** What the previous prober stored. */
  readonly inherited: StoredState | undefined;
  readonly #context: Context;
  #history: ProbeHistory | undefined;
  #savedHistory: ProbeHistory | undefined;
  #isCauseFinal = false;
  #savedState = { summary: '', atMs: -Infinity };

  /** `probedUntilMs` is the wall-clock time until which this member knows that another one probed. */
  constructor(context: Context, probedUntilMs: number) {
    this.#context = context;
    this.inherited = STORED_STATE.safeParse(context.keys.get('state')?.value).data;
    const stored = HISTORY.safeParse(context.keys.get('history')?.value).data;
    const writtenMs = this.inherited === undefined ? 0 : Date.parse(this.inherited.written_at);
    this.#savedHistory = stored;
    this.#history = stored && withGap(stored, Math.max(probedUntilMs, writtenMs), this.#nowMs);
  }

  get #nowMs(): number {
    return Date.parse(this.#context.clock.wallAt());
  }

  /** An outage begins before the hops behind the failing one have been tried, so its cause is recorded again once it is confirmed. */
  note(outage: Omit<Outage, 'ended_at'> | undefined, isConfirmed: boolean): void {
    const nowMs = this.#nowMs;
    this.#history = withOutage(this.#history ?? emptyHistory(nowMs), outage, nowMs);
    if (outage !== undefined && isConfirmed && !this.#isCauseFinal)
      this.#history = withCause(this.#history, outage.cause);
    this.#isCauseFinal = outage !== undefined && (this.#isCauseFinal || isConfirmed);
  }

  /** Records that the probe could not tell whether writes worked. */
  noteGap(lengthMs: number): void {
    this.#history &&= withGap(this.#history, this.#nowMs - lengthMs, this.#nowMs);
  }

  clearHistory(): void {
    this.#history = undefined;
  }

  async save(state: State): Promise<void> {
    const { keys, clock } = this.#context;
    const history = this.#history;
    const atMs = clock.bootMs();
    // The wording of one failure can change with every attempt.
    const summary = JSON.stringify(state, (key, value: unknown) => (key === 'message' ? undefined : value));
    if (summary !== this.#savedState.summary || atMs - this.#savedState.atMs >= REFRESH_MS) {
      this.#savedState = { summary: '', atMs };
      await keys.update('state', () => ({ version: 1, written_at: timeText(this.#nowMs), ...state }));
      this.#savedState = { summary, atMs };
    }
    if (history !== this.#savedHistory) await keys.update('history', () => history);
    this.#savedHistory = history;
  }
}
