// The readings that cost too much for every evaluation: this member's resources and, on the leader, etcd's quota and the backups.
import { callFeature } from '../../ctl/feature-client.ts';
import type { BackupStatus } from '../backup/status.ts';
import type { FeatureContext, LocalMember } from '../feature.ts';
import { memberEtcdProbe } from '../monitor/etcd/etcd-probe.ts';
import { collectMemberFacts } from '../monitor/facts/collect.ts';
import { backupsVerdict, NO_BACKUP_ALERTS } from './conditions/backups.ts';
import { combined, UNKNOWN, type Verdict } from './conditions/finding.ts';
import { quotaVerdict, resourcesVerdict } from './conditions/resources.ts';

const REQUEST_MS = 4_000;

export class Collector {
  readonly #context: FeatureContext<'alerts'>;
  #verdict = UNKNOWN;
  #lastMs = -Infinity;
  #settings: unknown;
  #running: Promise<void> | undefined;

  constructor(context: FeatureContext<'alerts'>) {
    this.#context = context;
  }

  get verdict(): Verdict {
    return this.#verdict;
  }

  /** Collects again if the last reading is older than `ageMaxMs`, or the settings have changed. Never rejects. */
  refresh(ageMaxMs: number): Promise<void> {
    const { member, clock } = this.#context;
    const settings = this.#context.settings();
    const isDue = clock.bootMs() - this.#lastMs >= ageMaxMs || settings !== this.#settings;
    if (member === undefined || !isDue) return this.#running ?? Promise.resolve();
    this.#running ??= this.#collect(member).finally(() => {
      this.#running = undefined;
      this.#lastMs = clock.bootMs();
      this.#settings = settings;
    });
    return this.#running;
  }

  async #collect(member: LocalMember): Promise<void> {
    const status = member.status();
    const readings = await Promise.allSettled([
      collectMemberFacts(member).then((facts) => resourcesVerdict(facts, this.#context.settings())),
      // A full etcd may leave the cluster without a leader.
      status?.isLeader === true || status?.leader === undefined ? this.#quota(member) : UNKNOWN,
      status?.isPrimary === true ? this.#backups() : UNKNOWN,
    ]);
    this.#verdict = combined(readings.map((reading) => (reading.status === 'fulfilled' ? reading.value : UNKNOWN)));
  }

  async #quota(member: LocalMember): Promise<Verdict> {
    const probe = await memberEtcdProbe(member.config(), this.#context.clock);
    try {
      return quotaVerdict(await probe.health(REQUEST_MS), this.#context.settings().etcdQuotaPercent);
    } finally {
      probe.close();
    }
  }

  async #backups(): Promise<Verdict> {
    const context = this.#context;
    const self = context.cluster().view?.members.find(({ name }) => name === context.name);
    if (self === undefined) return UNKNOWN;
    const status = await callFeature<BackupStatus>(context, self, {
      feature: 'backup',
      path: '/status',
      budgetMs: REQUEST_MS,
    });
    const nowMs = Date.parse(context.clock.wallAt());
    return status.configured ? backupsVerdict(status, nowMs, context.settings().backupAgeMs) : NO_BACKUP_ALERTS;
  }
}
