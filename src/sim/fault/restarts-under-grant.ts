import type { Cluster } from '../cluster/cluster.ts';
import type { Chance } from '../time/chance.ts';
import { Recurring } from './recurring.ts';
import { isolate } from './strike.ts';

/**
 * From the cut to the restarts, in lengths of the lease: promises are given, and the key still stands. An agent that has not seen it
 * go would wait for that reason alone.
 */
const GRANTED = [0.5, 0.9] as const;
/** Until every promise has run out and another leads, in the same lengths. */
const SUCCEEDED = 2;

/**
 * Where the options say how often: a leader loses the store and is carried by promises; then it loses the members too, whose agents
 * all start anew in that moment. Only what they have on disk keeps them from the key once it is free.
 * Chance alone hardly ever comes to that.
 */
export function restartsUnderGrant(cluster: Cluster, chance: Chance): Recurring {
  const { agenda, network, options } = cluster;
  const recurring = new Recurring(cluster, chance, options.restartsUnderGrantEveryMs ?? 0, (next) => {
    const leader = cluster.leader();
    if (leader === undefined) return next();
    cluster.trace.note('FAULT', () => `restarts under a promise to ${leader.name}`);
    network.cut(leader.name, 'store');
    agenda.after(chance.between(...GRANTED) * options.leaderTtlMs, () => {
      if (recurring.isOver) return;
      const rejoin = isolate(cluster, leader);
      network.repair(leader.name, 'store');
      for (const member of cluster.members.filter((each) => each !== leader)) {
        cluster.killAgent(member);
        agenda.after(chance.between(50, 400), () => cluster.startAgent(member));
      }
      agenda.after(SUCCEEDED * options.leaderTtlMs, () => {
        rejoin();
        next();
      });
    });
  });
  if (options.restartsUnderGrantEveryMs !== undefined) recurring.begin();
  return recurring;
}
