import type { Cluster } from '../cluster/cluster.ts';
import type { Chance } from '../time/chance.ts';
import { Recurring } from './recurring.ts';
import { victimOf } from './strike.ts';

/** Upgrades an agent every `upgradesEveryMs` on average. Sometimes the write that moves the leader key is delayed. */
export function upgrades(cluster: Cluster, chance: Chance): Recurring {
  const { upgradesEveryMs } = cluster.options;
  const recurring = new Recurring(cluster, chance, upgradesEveryMs ?? 0, (next) => {
    const { name, agent } = victimOf(cluster, chance);
    cluster.trace.note('FAULT', () => `upgrade (${name})`);
    if (chance.happens(0.2)) agent?.store.holdNextWrite(chance.between(200, 4_000), () => undefined);
    agent?.upgrade();
    next();
  });
  if (upgradesEveryMs !== undefined) recurring.begin();
  return recurring;
}
