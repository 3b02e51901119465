import type { Cluster } from '../cluster/cluster.ts';
import type { Chance } from '../time/chance.ts';
import { Recurring } from './recurring.ts';
import { victimOf } from './strike.ts';

/** One of a member's configuration files gets a mistake that voids every reload, and is corrected later. */
export function configMistakes(cluster: Cluster, chance: Chance): Pick<Recurring, 'end'> {
  const { agenda, members, options, trace } = cluster;
  const recurring = new Recurring(cluster, chance, options.configMistakesEveryMs ?? Infinity, (next) => {
    const { name, host } = victimOf(cluster, chance);
    trace.note('FAULT', () => `config-mistake (${name})`);
    host.disk.hasConfigMistake = true;
    agenda.after(chance.wait(options.faultLengthMs), () => {
      trace.note('FAULT', () => `config-mistake (${name}) ends`);
      host.disk.hasConfigMistake = false;
      next();
    });
  });
  if (options.configMistakesEveryMs !== undefined) recurring.begin();
  return {
    end() {
      recurring.end();
      for (const { host } of members) host.disk.hasConfigMistake = false;
    },
  };
}
