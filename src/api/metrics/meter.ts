import type { ClusterEvent } from '../../core/model/event.ts';
import type { Snapshot } from '../../core/model/snapshot.ts';
import type { LogBacklog } from '../../ports/log.ts';
import type { Sample } from './exposition.ts';

const BOUNDS_S = [0.002, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, Infinity];

class Counts {
  readonly #counts = new Map<string, number>();

  add(key: string): void {
    this.#counts.set(key, (this.#counts.get(key) ?? 0) + 1);
  }

  samples(label: string): readonly Sample[] {
    return [...this.#counts].map(([key, value]) => ({ labels: { [label]: key }, value }));
  }
}

class Durations {
  readonly #buckets = BOUNDS_S.map((bound) => ({ bound, count: 0 }));
  #sum = 0;

  add(ms: number): void {
    const seconds = Math.max(0, ms) / 1000;
    this.#sum += seconds;
    for (const bucket of this.#buckets) if (seconds <= bucket.bound) bucket.count += 1;
  }

  samples(): readonly Sample[] {
    return [
      ...this.#buckets.map(({ bound, count }) => ({
        suffix: '_bucket',
        labels: { le: bound === Infinity ? '+Inf' : String(bound) },
        value: count,
      })),
      { suffix: '_sum', value: this.#sum },
      { suffix: '_count', value: this.#buckets.at(-1)?.count ?? 0 },
    ];
  }
}

/** Counters since the agent started. All labels come from fixed sets, so clients cannot add series. */
export class Meter {
  readonly decisions = new Counts();
  readonly events = new Counts();
  readonly answers = new Counts();
  readonly delays = new Durations();
  readonly cycles = new Durations();
  readonly logBacklog: () => LogBacklog;
  readonly certificateExpiryS: () => number | undefined;
  #lastEvent: ClusterEvent | undefined;

  constructor(
    logBacklog: () => LogBacklog = () => ({ waiting: 0, lost: 0 }),
    certificateExpiryS: () => number | undefined = () => undefined,
  ) {
    this.logBacklog = logBacklog;
    this.certificateExpiryS = certificateExpiryS;
  }

  countCycle({ rule, events, timing, atMs }: Snapshot): void {
    this.decisions.add(rule);
    const counted = events.findLastIndex((event) => event === this.#lastEvent);
    for (const { kind } of events.slice(counted + 1)) this.events.add(kind);
    this.#lastEvent = events.at(-1);
    if (timing === undefined) return;
    this.delays.add(timing.beganMs - timing.dueMs);
    this.cycles.add(atMs - timing.beganMs);
  }

  countAnswer(status: number): void {
    this.answers.add(String(status));
  }
}
