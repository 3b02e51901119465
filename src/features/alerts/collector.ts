// The readings that cost too much for every evaluation: this member's resources and, on the leader, etcd's quota and the backups.
import { isFeatureConfigured } from '../../config/features/feature-settings.ts';
import { callFeature } from '../../client/feature-client.ts';
import type { BackupStatus } from '../backup/status.ts';
import type { FeatureContext, LocalMember } from '../feature.ts';
import { type EtcdProbe, memberEtcdProbe } from '../monitor/etcd/etcd-probe.ts';
import { collectMemberFacts } from '../monitor/facts/collect.ts';
import type { MemberFacts } from '../monitor/facts/member-facts.ts';
import { unmanagedPrimaries } from '../monitor/facts/unmanaged-primaries.ts';
import { routingStatus } from '../routing/records.ts';
import type { Readings } from './conditions/facts.ts';

const REQUEST_MS = 4_000;

/** An overloaded server answers only now and then. One missed reading must not start the delay of its alerts again. */
export function withEarlierWorkload(facts: MemberFacts, earlier: MemberFacts | undefined): MemberFacts {
  const isRunning = facts.postgres !== null || facts.postgres_timeout_ms !== undefined;
  if (facts.workload !== undefined || !isRunning || earlier?.is_workload_stale === true) return facts;
  return { ...facts, workload: earlier?.workload, is_workload_stale: true };
}

export class Collector {
  readonly #context: FeatureContext<'alerts'>;
  #readings: Readings = {};
  #lastMs = -Infinity;
  #settings: unknown;
  #backupsSinceMs: number | undefined;
  #running: Promise<void> | undefined;
  /** Kept for its connections, until the member's configuration changes. */
  #etcd: { readonly config: unknown; readonly probe: EtcdProbe } | undefined;

  constructor(context: FeatureContext<'alerts'>) {
    this.#context = context;
    context.onStop(() => this.#etcd?.probe.close());
  }

  get readings(): Readings {
    const { view, isCurrent } = this.#context.cluster();
    // The routers' keys are in memory, so they are always up to date.
    return { ...this.#readings, routing: isCurrent ? routingStatus(this.#context.keysOf('routing'), view) : undefined };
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
    const readings = await Promise.allSettled<Readings>([
      collectMemberFacts(member).then((facts) => ({
        members: [withEarlierWorkload(facts, this.#readings.members?.[0])],
      })),
      // A full etcd may leave the cluster without a leader.
      status?.isLeader === true || status?.leader === undefined ? this.#quota(member) : {},
      status?.isPrimary === true ? this.#backups() : {},
      status?.leader === undefined ? {} : this.#secondPrimaries(member, status.leader),
    ]);
    this.#readings = readings.reduce<Readings>(
      (all, each) => (each.status === 'fulfilled' ? { ...all, ...each.value } : all),
      {},
    );
  }

  /** Leaves out the leader, because this reading may still be in use after a failover has replaced it. */
  async #secondPrimaries(member: LocalMember, leader: string): Promise<Readings> {
    return { unmanagedPrimaries: await unmanagedPrimaries(this.#context, member, leader) };
  }

  async #quota(member: LocalMember): Promise<Readings> {
    const config = member.config();
    if (this.#etcd?.config !== config) {
      this.#etcd?.probe.close();
      this.#etcd = undefined;
      this.#etcd = { config, probe: await memberEtcdProbe(config, this.#context.clock) };
    }
    return { etcd: await this.#etcd.probe.health(REQUEST_MS) };
  }

  #backupsOff(): Readings {
    this.#backupsSinceMs = undefined;
    return { backup: 'off' };
  }

  async #backups(): Promise<Readings> {
    const context = this.#context;
    // A request would start the backup feature, which then runs for as long as this process does.
    if (!isFeatureConfigured(context.sources(), 'backup')) return this.#backupsOff();
    const self = context.cluster().view?.members.find(({ name }) => name === context.name);
    if (self === undefined) return {};
    const status = await callFeature<BackupStatus>(context, self, {
      feature: 'backup',
      path: '/status',
      budgetMs: REQUEST_MS,
    });
    if (!status.configured) return this.#backupsOff();
    this.#backupsSinceMs ??= context.clock.bootMs();
    return { backup: status, backupsOnForMs: context.clock.bootMs() - this.#backupsSinceMs };
  }
}
