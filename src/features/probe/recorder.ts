// Keeps the probe's state and history in etcd. While etcd is unreachable, they wait in memory.
import type { FeatureContext } from '../feature.ts';
import {
  emptyHistory,
  type Failing,
  isFailing,
  PRECISION_MS,
  SILENCE_MS,
  timeText,
  withCause,
  withObservation,
} from './history.ts';
import { HISTORY, observedUntil, type ProbeHistory, STORED_STATE, type StoredState } from './status.ts';

type Context = Pick<FeatureContext, 'keys' | 'clock' | 'cluster'>;
type State = Pick<StoredState, 'endpoints' | 'commit_failure'>;

/** An unchanged state is written this often. After a total outage, its time shows when the probe stopped. */
const REFRESH_MS = 600_000;
const MISSED_CHANGE = 'the leader lock was released or lost while no member probed';

/** Its arguments are times on the boot clock, unless noted. */
export class Recorder {
  /** What the previous prober stored. */
  readonly inherited: StoredState | undefined;
  readonly #context: Context;
  #history: ProbeHistory | undefined;
  #savedHistory: ProbeHistory | undefined;
  #isCauseFinal = false;
  #state: State | undefined;
  #savedState = { summary: '', atMs: -Infinity };
  /** The last observation. At first it is the previous prober's. */
  #last: { readonly bootMs: number; readonly wallMs: number; readonly term: number | undefined };
  #hasObserved = false;

  /** `probedUntilMs` is the wall-clock time until which this member knows that another one probed. */
  constructor(context: Context, probedUntilMs: number) {
    this.#context = context;
    const inherited = STORED_STATE.safeParse(context.keys.get('state')?.value).data;
    this.inherited = inherited;
    this.#state = inherited && { endpoints: inherited.endpoints, commit_failure: inherited.commit_failure };
    this.#history = this.#savedHistory = HISTORY.safeParse(context.keys.get('history')?.value).data;
    const wallMs = observedUntil(inherited, probedUntilMs);
    this.#last = { wallMs, bootMs: context.clock.bootMs() - (this.#nowMs - wallMs), term: inherited?.term };
  }

  get isFailing(): boolean {
    return this.#history !== undefined && isFailing(this.#history);
  }

  get #nowMs(): number {
    return Date.parse(this.#context.clock.wallAt());
  }

  /**
   * Call it whenever it is known whether writes work. Any longer time between two calls is recorded as unknown.
   * An outage begins before the hops behind the failing one have been tried, so its cause is recorded again once it is confirmed.
   */
  note(failing: Failing | undefined, isConfirmed: boolean): void {
    const atMs = this.#nowMs;
    const bootMs = this.#context.clock.bootMs();
    const term = this.#context.cluster().view?.term.revision;
    const wallOf = (ms: number): number => atMs - (bootMs - ms);
    const previousMs = wallOf(this.#last.bootMs);
    let history = this.#history ?? emptyHistory(atMs);
    if (failing !== undefined) {
      const { sinceMs, workedMs } = failing;
      const onWall = { ...failing, sinceMs: wallOf(sinceMs), workedMs: workedMs && wallOf(workedMs) };
      history = withObservation(history, { atMs, previousMs, failing: onWall });
      if (isConfirmed && !this.#isCauseFinal) history = withCause(history, failing.cause);
    } else if (this.#hasMissedChange(term)) {
      history = withObservation(history, { atMs, previousMs, failing: { sinceMs: atMs, cause: MISSED_CHANGE } });
      history = withObservation(history, { atMs, previousMs: atMs });
    } else history = withObservation(history, { atMs, previousMs: this.#history ? previousMs : atMs });
    this.#history = history;
    this.#isCauseFinal = failing !== undefined && (this.#isCauseFinal || isConfirmed);
    this.#last = { bootMs, wallMs: atMs, term };
    this.#hasObserved = true;
  }

  /** The last observation still holds, unless it is old. */
  noteSame(): void {
    const bootMs = this.#context.clock.bootMs();
    if (bootMs - this.#last.bootMs < PRECISION_MS) this.#last = { ...this.#last, bootMs, wallMs: this.#nowMs };
  }

  #hasMissedChange(term: number | undefined): boolean {
    const isFirst = !this.#hasObserved && this.#history !== undefined;
    return isFirst && !this.isFailing && (this.#last.term ?? term) !== term;
  }

  clearHistory(): void {
    this.#history = undefined;
  }

  /** Without `current`, the last state is kept. `isLast` says that this prober stops. */
  async save(current: State | undefined, isLast = false): Promise<void> {
    const { keys, clock } = this.#context;
    const history = this.#history;
    const atMs = clock.bootMs();
    const { bootMs, wallMs, term } = this.#last;
    this.#state = current ?? this.#state;
    const isSilent = history !== undefined && (isLast || atMs - bootMs >= SILENCE_MS);
    const state = this.#state && { ...this.#state, term, unobserved_since: isSilent ? timeText(wallMs) : undefined };
    // The state says how far the history reaches, so it is written second.
    if (history !== this.#savedHistory) await keys.update('history', () => history);
    this.#savedHistory = history;
    // The wording of one failure can change with every attempt.
    const summary = JSON.stringify(state, (key, value: unknown) => (key === 'message' ? undefined : value));
    if (state === undefined || (summary === this.#savedState.summary && atMs - this.#savedState.atMs < REFRESH_MS))
      return;
    this.#savedState = { summary: '', atMs };
    await keys.update('state', () => ({ version: 1, written_at: timeText(this.#nowMs), ...state }));
    this.#savedState = { summary, atMs };
  }
}
