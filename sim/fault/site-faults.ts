// The loss of a site, and what operators do with sites. etcd has a member in a further site, so it keeps its majority.
import { siteNames } from '../../src/core/model/sites.ts';
import { CROSS_SITE_POLICIES } from '../../src/core/settings/cross-site-policy.ts';
import { Convergence } from '../check/convergence.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { SiteOptions } from '../options.ts';
import type { Chance } from '../time/chance.ts';
import { Recurring } from './recurring.ts';
import { bothWays, cutLinks } from './strike.ts';

const POLL_MS = 1_000;
/** Time for a healthy cluster to move its synchronous standby. */
const SETTLE_MS = 20_000;
/** Commits that were in flight when a site was lost have ended after this time. */
const IN_FLIGHT_MS = 1_000;
const LOST_MS = 20_000;

export class SiteFaults {
  private readonly cluster: Cluster;
  private readonly chance: Chance;
  private readonly sites: SiteOptions;
  private readonly names: readonly string[];
  private readonly convergence: Convergence;
  private readonly recurring: Recurring;

  constructor(cluster: Cluster, chance: Chance, sites: SiteOptions) {
    this.cluster = cluster;
    this.chance = chance;
    this.sites = sites;
    this.names = siteNames(cluster.members.map(({ name }) => ({ site: sites.members[name] })));
    this.convergence = new Convergence(cluster);
    this.recurring =
      sites.faults === 'random'
        ? new Recurring(cluster, chance, cluster.options.faultEveryMs, (next) => this.strike(next))
        : new Recurring(cluster, chance, POLL_MS, (next) => this.loseInTurn(next));
    if (sites.faults !== 'none') this.recurring.begin();
  }

  /** In strict mode, an `_only` policy may rightly block commits for good. */
  end(): void {
    this.recurring.end();
    const { operator, store, agenda } = this.cluster;
    operator.changeConfig({ synchronous_cross_site: 'prefer_remote' });
    if (store.mode !== 'up') agenda.after(POLL_MS, () => this.end());
  }

  private strike(next: () => void): void {
    const { cluster, chance } = this;
    const site = chance.pick(this.names) ?? '';
    const kind = chance.oneOf('loss', 'loss', 'switchover', 'policy');
    if (kind === 'loss') return this.lose(site, chance.wait(cluster.options.faultLengthMs), next);
    if (kind === 'switchover') cluster.operator.switchoverToSite(site);
    else cluster.operator.changeConfig({ synchronous_cross_site: chance.pick(CROSS_SITE_POLICIES) });
    next();
  }

  /** Invariant A4: a healthy cluster acknowledges commits while any one site is lost. */
  private loseInTurn(next: () => void): void {
    const { agenda, checker } = this.cluster;
    const { tally } = checker;
    if (this.convergence.problem() !== undefined) return next();
    agenda.after(SETTLE_MS, () => {
      if (this.recurring.isOver) return;
      const site = this.names[tally.disturbances++ % this.names.length] ?? '';
      let before = 0;
      agenda.after(IN_FLIGHT_MS, () => (before = tally.acknowledged));
      this.lose(site, LOST_MS, () => {
        if (tally.acknowledged === before) checker.fail('A4', `no commit was acknowledged while site ${site} was lost`);
        next();
      });
    });
  }

  private lose(site: string, forMs: number, then: () => void): void {
    const { cluster, chance } = this;
    const inside = cluster.members.filter(({ name }) => this.sites.members[name] === site);
    const outside = ['store', ...cluster.members.filter((each) => !inside.includes(each)).map(({ name }) => name)];
    const crashed = chance.happens(0.5) ? inside : [];
    cluster.trace.note('FAULT', () => `site ${site} ${crashed.length > 0 ? 'loses power' : 'is cut off'}`);
    const links = inside.flatMap(({ name }) => outside.flatMap((other) => bothWays(name, other)));
    const repair = cutLinks({ cluster }, links);
    for (const member of crashed) cluster.crash(member);
    if (cluster.store.mode === 'up' && chance.happens(1 / 3)) cluster.store.elect();
    cluster.agenda.after(forMs, () => {
      if (this.recurring.isOver) return;
      cluster.trace.note('FAULT', () => `site ${site} returns`);
      repair();
      for (const member of crashed) cluster.boot(member);
      then();
    });
  }
}
