import type { Cluster } from '../cluster/cluster.ts';
import type { Chance } from '../time/chance.ts';
import { Recurring } from './recurring.ts';
import { cutLinks, isolate } from './strike.ts';

/**
 * Time from the partition to the restarts, in lease lengths. Grants have been given by then and the leader key still
 * exists. An agent that had not seen the key disappear would wait for that reason alone.
 */
const GRANTED = [0.5, 0.9] as const;
/** Time until every grant has expired and another member is the leader, in lease lengths. */
const SUCCEEDED = 2;

/**
 * Every `restartsUnderGrantEveryMs` on average, the leader loses etcd and continues in failsafe mode. Then it also
 * loses the other members, whose agents all restart at that moment. Only the grants on their disks keep them from
 * acquiring the lock once it is free. Random faults rarely produce this sequence.
 */
export function restartsUnderGrant(cluster: Cluster, chance: Chance): Recurring {
  const { agenda, network, options } = cluster;
  const restart = (next: () => void): void => {
    const leader = cluster.leader();
    if (leader === undefined) return next();
    cluster.trace.note('FAULT', () => `agents restart during a failsafe grant to ${leader.name}`);
    network.cut(leader.name, 'store');
    agenda.after(chance.between(...GRANTED) * options.leaderTtlMs, () => {
      if (recurring.isOver) return;
      const rejoin = isolate(cluster, leader);
      network.repair(leader.name, 'store');
      for (const member of cluster.members.filter((each) => each !== leader)) {
        cluster.killAgent(member);
        if (options.losesGrantsAtRestart === true) member.grants.lose();
        agenda.after(chance.between(50, 400), () => cluster.startAgent(member));
      }
      agenda.after(SUCCEEDED * options.leaderTtlMs, () => {
        rejoin();
        next();
      });
    });
  };
  const recurring = new Recurring(cluster, chance, options.restartsUnderGrantEveryMs ?? 0, (next) => {
    const leader = cluster.leader();
    if (options.hasEarlierGrant !== true || leader === undefined) return restart(next);
    cluster.trace.note('FAULT', () => `${leader.name} briefly loses etcd`);
    agenda.after(GRANTED[0] * options.leaderTtlMs, cutLinks({ cluster }, [[leader.name, 'store']]));
    agenda.after(SUCCEEDED * options.leaderTtlMs, () => recurring.isOver || restart(next));
  });
  if (options.restartsUnderGrantEveryMs !== undefined) recurring.begin();
  return recurring;
}
