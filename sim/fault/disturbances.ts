// Invariant A3: on default settings, everyday disturbances do not stop a healthy primary. They come one at a time, each to a healthy
// cluster, in runs that have no other faults.
import { Convergence } from '../check/convergence.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { SimMember } from '../cluster/member.ts';
import type { Disturbance } from '../options.ts';
import type { Chance } from '../time/chance.ts';
import { Recurring } from './recurring.ts';
import { cutLinks, isolate } from './strike.ts';

/** Longer than any lease in the simulation, so that a late consequence is still attributed to its disturbance. */
const WATCH_MS = 45_000;
const POLL_MS = 1_000;

const DISTURB: Readonly<Record<Disturbance, (cluster: Cluster, leader: SimMember, chance: Chance) => void>> = {
  'replica-and-etcd-leader-cut': (cluster, leader, chance) => {
    const replica = chance.pick(cluster.members.filter((member) => member !== leader));
    if (replica !== undefined) cluster.agenda.after(20_000, isolate(cluster, replica));
    cluster.store.elect();
  },
  'standby-cut-and-etcd-transfer': (cluster, { name }, chance) => {
    const { agenda, ledger, store } = cluster;
    for (const standby of ledger.sync.voters.slice(0, 1))
      agenda.after(
        20_000,
        cutLinks({ cluster }, [
          [name, standby],
          [standby, name],
        ]),
      );
    for (let atMs = chance.between(0, 1_000); atMs < 20_000; atMs += chance.between(2_000, 3_000))
      agenda.after(atMs, () => store.transferLeadership());
  },
  'etcd-stall': ({ store, agenda, options }) => {
    store.stop('silent');
    // The election that follows is part of the outage.
    agenda.after(options.retryTimeoutMs - 2_900, () => store.heal());
  },
  'agent-restart': (cluster, leader) => {
    cluster.killAgent(leader);
    cluster.agenda.after(1_000, () => cluster.startAgent(leader));
  },
  'agent-freeze': ({ agenda }, { agent }) => {
    agent?.process.stop();
    agenda.after(5_000, () => agent?.process.continue());
  },
};

export function disturbances(cluster: Cluster, chance: Chance): Recurring {
  const { agenda, checker, options, trace } = cluster;
  const convergence = new Convergence(cluster);
  const recurring = new Recurring(cluster, chance, POLL_MS, (next) => {
    const leader = cluster.leader();
    if (options.disturbance === undefined || leader === undefined || convergence.problem() !== undefined) return next();
    const { server } = leader.host;
    trace.note('FAULT', () => `${options.disturbance} (${leader.name} is the leader)`);
    checker.tally.disturbances += 1;
    DISTURB[options.disturbance](cluster, leader, chance);
    agenda.after(WATCH_MS, () => {
      if (leader.host.server !== server || server?.phase !== 'up' || cluster.leader() !== leader)
        checker.fail('A3', `the healthy primary ${leader.name} was stopped or replaced after ${options.disturbance}`);
      next();
    });
  });
  if (options.disturbance !== undefined) agenda.after(WATCH_MS, () => recurring.begin());
  return recurring;
}
