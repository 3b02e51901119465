// A step of a preparation. It runs only while its caller keeps asking, so a command that is interrupted leaves no work behind.
import type { Preparation } from '../../client/operations/preparation-api.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import { deadlineIn, within } from '../../system/deadline.ts';
import type { FeatureContext } from '../feature.ts';

export interface StepWork {
  /** Returns the shortfall. */
  run(signal: AbortSignal): Promise<string | undefined>;
  progress(): Pick<Preparation, 'progress' | 'fraction'>;
}

const ANSWER_MS = 2_000;
const UNATTENDED_MS = 30_000;

export class AttendedStep {
  readonly #context: Pick<FeatureContext, 'clock' | 'onStop'>;
  readonly #work: StepWork;
  #running: { readonly stopped: AbortController; readonly ended: Promise<void> } | undefined;
  #last: Preparation = { state: 'stopped' };
  #cancelTimer: (() => void) | undefined;

  constructor(context: Pick<FeatureContext, 'clock' | 'onStop'>, work: StepWork) {
    this.#context = context;
    this.#work = work;
    context.onStop(() => this.stop());
  }

  /** Joins the step if it is running already. */
  start(): Promise<Preparation> {
    if (this.#running === undefined) {
      const stopped = new AbortController();
      const end = (shortfall: string | undefined): void => {
        if (stopped.signal.aborted) return;
        this.#cancelTimer?.();
        this.#running = undefined;
        this.#last = { state: 'done', shortfall };
      };
      this.#running = { stopped, ended: this.#work.run(stopped.signal).catch(reasonOf).then(end) };
    }
    return this.follow();
  }

  /** Answers when the step ends, or after a short wait. */
  async follow(): Promise<Preparation> {
    const { clock } = this.#context;
    if (this.#running !== undefined) {
      this.#cancelTimer?.();
      this.#cancelTimer = clock.after(UNATTENDED_MS, () => this.stop());
      await within(this.#running.ended, deadlineIn(clock, ANSWER_MS));
    }
    return this.#running === undefined ? this.#last : { state: 'running', ...this.#work.progress() };
  }

  stop(): void {
    if (this.#running === undefined) return;
    this.#cancelTimer?.();
    this.#running.stopped.abort();
    this.#running = undefined;
    this.#last = { state: 'stopped' };
  }
}
