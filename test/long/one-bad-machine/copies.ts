// Watches that the healthy members never all give up their data. A clone counts as a copy once it streams.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '../../../src/local/cluster/member.ts';
import { dataIdentity } from './rig.ts';

const POLL_MS = 100;

/** The port of the server that the member streams from. */
export async function upstreamPort(member: Member): Promise<unknown> {
  const [row] = await member.sql("select sender_port from pg_stat_wal_receiver where status = 'streaming'");
  return row?.['sender_port'];
}

export class Copies {
  wereAllDiscarded = false;
  readonly #good: Map<Member, number | undefined>;
  #isStopped = false;

  constructor(healthy: readonly Member[]) {
    this.#good = new Map(healthy.map((member) => [member, dataIdentity(member)]));
  }

  /** Runs until `stop`. */
  async watch(): Promise<void> {
    while (!this.#isStopped) {
      const copies = await Promise.all([...this.#good.keys()].map((member) => this.#hasCopy(member)));
      this.wereAllDiscarded ||= copies.length > 0 && !copies.includes(true);
      await sleep(POLL_MS);
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #hasCopy(member: Member): Promise<boolean> {
    const identity = dataIdentity(member);
    if (identity === this.#good.get(member)) return true;
    if ((await upstreamPort(member).catch(() => undefined)) === undefined) return false;
    this.#good.set(member, identity);
    return true;
  }
}
