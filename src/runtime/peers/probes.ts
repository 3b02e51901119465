import type { PeerAnswer } from '../../core/model/observation.ts';
import type { PeerAddress } from '../../core/model/plan.ts';
import { unknown } from '../../core/model/seen.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Peers } from '../../ports/peers.ts';
import { BUDGETS } from '../budgets.ts';

/** Older answers are ignored. */
const KEPT_MS = 5_000;

interface Asked {
  readonly askedMs: number;
  readonly answer: PeerAnswer;
}

/** Requests other members' status in parallel and in the background, so that an unresponsive member delays nothing. */
export class Probes {
  private readonly parts: { readonly peers: Peers; readonly clock: Clock; readonly wake: (reason: string) => void };
  private readonly inFlight = new Set<string>();
  private readonly answers = new Map<string, Asked>();

  constructor(parts: Probes['parts']) {
    this.parts = parts;
  }

  /** The newest answer of each member, unless it is too old. */
  all(): ReadonlyMap<string, PeerAnswer> {
    const sinceMs = this.parts.clock.bootMs() - KEPT_MS;
    const fresh = [...this.answers].filter(([, { askedMs }]) => askedMs >= sinceMs);
    return new Map(fresh.map(([name, { answer }]) => [name, answer]));
  }

  /** Skips members that already have a request in flight. */
  ask(members: readonly PeerAddress[]): void {
    for (const member of members) if (!this.inFlight.has(member.name)) void this.askOne(member);
  }

  private async askOne({ name, apiUrl }: PeerAddress): Promise<void> {
    const { peers, clock, wake } = this.parts;
    const askedMs = clock.bootMs();
    this.inFlight.add(name);
    const answer = await peers.probe(apiUrl, BUDGETS.probe).catch((error: unknown) => unknown(String(error)));
    this.inFlight.delete(name);
    this.answers.set(name, { askedMs, answer });
    wake(`probed the status of ${name}`);
  }
}
