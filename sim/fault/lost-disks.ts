import type { Cluster } from '../cluster/cluster.ts';
import type { Chance } from '../time/chance.ts';
import { Recurring } from './recurring.ts';

/**
 * Makes a voter return with an empty disk every `disksLostEveryMs` on average. Only one disk is lost at a time, and
 * only while the leader in /sync is running and so has every acknowledged commit: no protocol survives losing every
 * copy.
 */
export function lostDisks(cluster: Cluster, chance: Chance): Recurring {
  const { disksLostEveryMs } = cluster.options;
  const recurring = new Recurring(cluster, chance, disksLostEveryMs ?? 0, (next) => {
    const { sync } = cluster.ledger;
    const leader = cluster.leader();
    const voters = cluster.members.filter((each) => each !== leader && sync.voters.includes(each.name));
    const victim = chance.pick(voters);
    const serves = leader?.host.server?.role === 'primary' && sync.leader === leader.name;
    if (serves && voters.every(({ host }) => host.disk.files !== undefined) && victim !== undefined) {
      cluster.trace.note('FAULT', () => `disk-lost (${victim.name})`);
      cluster.emptyDisk(victim);
    }
    next();
  });
  if (disksLostEveryMs !== undefined) recurring.begin();
  return recurring;
}
