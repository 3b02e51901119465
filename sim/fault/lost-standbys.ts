// Runs with kornak.require_standby: which seeds have it, and the loss of every standby while etcd stays healthy.
import type { Cluster } from '../cluster/cluster.ts';
import type { Options } from '../options.ts';
import type { Chance } from '../time/chance.ts';
import { Recurring } from './recurring.ts';

const EVERY_MS = 120_000;

/** In a third of the synchronous seeds without sites. */
export function withRequiredStandby(options: Options): Options {
  const isChosen = options.seed % 3 === 1 && options.isSynchronous && options.sites === undefined;
  return isChosen ? { ...options, requiresStandby: true, losesStandbysEveryMs: EVERY_MS } : options;
}

/** In half of the seeds with one bad machine. Two synchronous standbys would need all three machines. */
export function withRequiredStandbyAndSpare(options: Options): Options {
  return options.seed % 2 === 1 && options.synchronousNodeCount === 1 ? { ...options, requiresStandby: true } : options;
}

/** In half of the seeds that would run in strict mode. */
export function inPlaceOfStrictMode(options: Options): Options {
  return options.isStrict && options.seed % 2 === 1 ? { ...options, requiresStandby: true } : options;
}

/** All standbys are killed. Half of the time, an operator lets the primary continue alone, perhaps too early or too late. */
export function lostStandbys(cluster: Cluster, chance: Chance): Pick<Recurring, 'end'> {
  const { agenda, members, operator, options, trace } = cluster;
  const recurring = new Recurring(cluster, chance, options.losesStandbysEveryMs ?? Infinity, (next) => {
    const leader = cluster.leader();
    if (leader === undefined) return next();
    trace.note('FAULT', () => `the standbys of ${leader.name} are killed`);
    const lost = members.filter((each) => each !== leader && each.machine.up && each.agent?.process.canRun() === true);
    for (const member of lost) {
      cluster.killAgent(member);
      member.host.server?.kill();
    }
    const lengthMs = chance.between(2000, 20_000);
    if (chance.happens(0.5))
      agenda.after(chance.between(0, lengthMs + 5000), () => operator.continueAlone(chance.oneOf(1, 50, 2000)));
    agenda.after(lengthMs, () => {
      for (const member of lost) if (member.machine.up) cluster.startAgent(member);
      next();
    });
  });
  if (options.losesStandbysEveryMs !== undefined) recurring.begin();
  return recurring;
}
