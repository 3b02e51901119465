// The last hour of the charts, in memory.
import type { Sample } from '../protocol.ts';

export const SAMPLE_MS = 10_000;
const KEPT_MS = 3_600_000;

/** What one member reported at one time. The counters only grow, until PostgreSQL restarts. */
export interface MemberCounters {
  readonly name: string;
  readonly lagBytes: number | undefined;
  /** Only on a primary. */
  readonly walPosition: number | undefined;
  readonly transactions: number | undefined;
  readonly connections: number | undefined;
}

export class History {
  #samples: readonly Sample[] = [];
  #previous: { readonly at: number; readonly members: readonly MemberCounters[] } | undefined;

  get samples(): readonly Sample[] {
    return this.#samples;
  }

  add(at: number, members: readonly MemberCounters[]): void {
    const previous = this.#previous;
    const rate = (counter: 'walPosition' | 'transactions') => (member: MemberCounters) => {
      const [before, now] = [previous?.members.find(({ name }) => name === member.name)?.[counter], member[counter]];
      if (previous === undefined || before === undefined || now === undefined || now < before) return undefined;
      return at > previous.at ? Math.round(((now - before) * 10_000) / (at - previous.at)) / 10 : undefined;
    };
    const sample = {
      at,
      lagBytes: byName(members, (member) => member.lagBytes),
      connections: byName(members, (member) => member.connections),
      transactionsPerS: byName(members, rate('transactions')),
      walBytesPerS: byName(members, rate('walPosition')),
    };
    this.#previous = { at, members };
    // If the clock was set back, the later samples are dropped to keep the order.
    this.#samples = [...this.#samples.filter((it) => it.at > at - KEPT_MS && it.at < at), sample];
  }

  /** Adds another dashboard's samples from before this one started. */
  prepend(samples: readonly Sample[]): void {
    const firstAt = this.#samples[0]?.at ?? Infinity;
    this.#samples = [...samples.filter(({ at }) => at < firstAt), ...this.#samples];
  }
}

function byName(
  members: readonly MemberCounters[],
  valueOf: (member: MemberCounters) => number | undefined,
): Readonly<Record<string, number>> {
  return Object.fromEntries(
    members.flatMap((member) => {
      const value = valueOf(member);
      return value === undefined ? [] : [[member.name, value]];
    }),
  );
}
