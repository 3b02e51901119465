import type { Cluster } from '../cluster/cluster.ts';
import type { SimMember } from '../cluster/member.ts';
import type { Chance } from '../time/chance.ts';
import { Recurring } from './recurring.ts';
import { victimOf } from './strike.ts';

/**
 * Faults that need precise timing, which random injection rarely hits. They are added to the other faults in selected
 * seeds only, so the other runs are unaffected.
 */
export const RARE_KINDS = [
  'killed-while-writing',
  'write-held-back',
  'promise-disk-slow',
  'key-nonsense',
  'outage-and-crash',
] as const;

export type RareKind = (typeof RARE_KINDS)[number];

/** One seed in this many has rare faults. */
const EVERY_SEED = 4;
/** Longer than any timeout for a write to etcd. */
const HELD_MS_MIN = 1_600;

interface FaultContext {
  readonly cluster: Cluster;
  readonly chance: Chance;
  readonly victim: SimMember;
}

const STRIKES: Readonly<Record<RareKind, (context: FaultContext) => void>> = {
  /** The agent dies while its write is in flight, and the next agent starts before the write arrives. */
  'killed-while-writing': ({ cluster, chance, victim }) => {
    const { agenda } = cluster;
    const { agent } = victim;
    const heldMs = chance.between(200, 4_000);
    agent?.store.holdNextWrite(heldMs, () => {
      agenda.after(chance.between(0, 30), () => agent.process.kill());
      agenda.after(chance.between(40, 900), () => cluster.startAgent(victim));
      if (chance.happens(0.4)) agenda.after(chance.between(100, 1_500), () => victim.host.server?.kill());
    });
  },
  /** The write arrives after the agent has timed out waiting for it. */
  'write-held-back': ({ chance, victim }) => {
    victim.agent?.store.holdNextWrite(chance.between(HELD_MS_MIN, 5_000), () => undefined);
  },
  'promise-disk-slow': ({ cluster, chance, victim }) => {
    victim.grants.slowMs = chance.between(200, 6_000);
    cluster.agenda.after(chance.between(5_000, 40_000), () => {
      victim.grants.slowMs = 0;
    });
  },
  'key-nonsense': ({ cluster, chance, victim }) => {
    const { keys } = cluster;
    const key = chance.oneOf(keys.sync, keys.failsafe, keys.failover, keys.status, keys.last, keys.history);
    const member = chance.oneOf(keys.member(victim.name), keys.vote(victim.name));
    const text = chance.oneOf('', '{', '[1', '{"leader":7}', '{"leader":"ada","sync_standby":[]}', '{"quorum":-1}');
    cluster.operator.writeInvalid(chance.happens(0.2) ? member : key, text);
  },
  /** PostgreSQL crashes during an etcd outage, while failsafe grants keep the primary running. */
  'outage-and-crash': ({ cluster, chance, victim }) => {
    const { agenda, store } = cluster;
    if (store.mode !== 'up') return;
    store.stop(chance.happens(0.5) ? 'down' : 'silent');
    agenda.after(chance.between(1_000, 9_000), () => victim.host.server?.kill());
    agenda.after(chance.between(10_000, 40_000), () => store.heal());
  },
};

/** Injects rare faults at random times until the faults end. Most seeds have none. */
export class RareFaults {
  private readonly cluster: Cluster;
  private readonly recurring: Recurring;

  constructor(cluster: Cluster, chance: Chance) {
    this.cluster = cluster;
    this.recurring = new Recurring(cluster, chance, cluster.options.faultEveryMs, (next) => {
      const kind = chance.pick(RARE_KINDS);
      const victim = victimOf(cluster, chance);
      cluster.trace.note('FAULT', () => `${kind ?? ''} (${victim.name})`);
      if (kind !== undefined) STRIKES[kind]({ cluster, chance, victim });
      next();
    });
    if (cluster.options.seed % EVERY_SEED === 1) this.recurring.begin();
  }

  end(): void {
    this.recurring.end();
    for (const { grants } of this.cluster.members) grants.slowMs = 0;
  }
}
