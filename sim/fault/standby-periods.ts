import type { Cluster } from '../cluster/cluster.ts';
import type { Chance } from '../time/chance.ts';
import { Recurring } from './recurring.ts';

/** One seed in this many has standby periods. None of those seeds has rare faults. */
const EVERY_SEED = 8;
const LENGTH_MS_MIN = 200;

/**
 * Periods in which the cluster is a standby cluster of an unreachable source. The primary is demoted, and promoted
 * again when the period ends. Only selected seeds use this, so the other runs are unaffected.
 */
export class StandbyPeriods {
  private readonly cluster: Cluster;
  private readonly chance: Chance;
  private readonly recurring: Recurring;
  private readonly isSeed: boolean;

  constructor(cluster: Cluster, chance: Chance) {
    this.cluster = cluster;
    this.chance = chance;
    this.recurring = new Recurring(cluster, chance, 2 * cluster.options.faultEveryMs, (next) => this.runPeriod(next));
    this.isSeed = cluster.options.seed % EVERY_SEED === 3;
    if (this.isSeed) this.recurring.begin();
  }

  /** Promotes the standby cluster permanently. */
  end(): void {
    if (this.isSeed) this.cluster.operator.promoteCluster();
    this.recurring.end();
  }

  private runPeriod(next: () => void): void {
    const { cluster, chance } = this;
    const { agenda, operator, trace } = cluster;
    trace.note('FAULT', () => 'standby cluster');
    operator.standBy(true);
    // Sometimes the operator reverts the change before it has taken effect.
    const meanMs = chance.happens(0.3) ? 2_000 : cluster.options.faultLengthMs;
    agenda.after(Math.max(LENGTH_MS_MIN, chance.wait(meanMs)), () => {
      if (this.recurring.isOver) return;
      trace.note('FAULT', () => 'standby cluster ends');
      operator.promoteCluster();
      next();
    });
    if (chance.happens(0.4)) agenda.after(chance.wait(meanMs), () => operator.switchover(chance));
  }
}
