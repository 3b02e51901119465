// The readings that cost too much for every evaluation: this member's resources, the virtual IP and, on the leader, etcd and the backups.
import { periodic } from '../../api/client.ts';
import { callFeature } from '../../client/feature-client.ts';
import { isFeatureConfigured } from '../../config/features/feature-settings.ts';
import { BACKUP_API } from '../backup/api.ts';
import { lastScheduledDump } from '../health/facts/last-dump.ts';
import { checksumRecords } from '../checksums/record.ts';
import type { FeatureContext, LocalMember } from '../feature.ts';
import { type EtcdProbe, memberEtcdProbe } from '../health/etcd/etcd-probe.ts';
import { collectMemberFacts, schemaScanOf } from '../health/facts/collect.ts';
import { INSPECT, type VirtualIpFacts } from '../health/facts/inspection.ts';
import type { MemberFacts } from '../health/facts/member-facts.ts';
import type { ServedCertificate } from '../health/facts/served-certificate.ts';
import { CURRENT_TRENDS } from '../health/facts/trends.ts';
import { unmanagedPrimaries } from '../health/facts/unmanaged-primaries.ts';
import { inspectVirtualIp, virtualIpAgeMs } from '../health/facts/virtual-ip.ts';
import type { MemberSnapshot, Snapshot } from '../health/snapshot.ts';
import { isBeingCreated } from '../health/topology.ts';
import { currentProbeStatus } from '../probe/current-status.ts';
import { routingStatus } from '../routing/records.ts';
import { VirtualIpGrace } from './virtual-ip-grace.ts';
import { startupFacts } from '../health/facts/startup.ts';
import { StartupWatch } from './startup-watch.ts';
import { setupFacts } from '../health/facts/from-setup.ts';

type Readings = Partial<Snapshot>;

const REQUEST_MS = 4_000;
/** etcd's certificates cost a TLS handshake each, so they are read rarely unless one is expiring. */
const CERTIFICATES_MS = 300_000;

/** An overloaded server answers only now and then. One missed reading must not start the delay of its alerts again. */
export function withEarlierWorkload(facts: MemberFacts, earlier: MemberFacts | undefined): MemberFacts {
  const isRunning = facts.postgres !== null || facts.postgres_timeout_ms !== undefined;
  if (facts.workload !== undefined || !isRunning || earlier?.is_workload_stale === true) return facts;
  return { ...facts, workload: earlier?.workload, is_workload_stale: true };
}

export class Collector {
  readonly startup = new StartupWatch();
  readonly #context: FeatureContext<'alerts'>;
  readonly #grace: VirtualIpGrace;
  #readings: Readings = {};
  #lastMs = -Infinity;
  #settings: unknown;
  #backupsSinceMs: number | undefined;
  #running: Promise<void> | undefined;
  /** Kept for its connections, until the member's configuration changes. */
  #etcd: { readonly config: unknown; readonly probe: EtcdProbe } | undefined;
  #certificates: { readonly atMs: number; readonly list: readonly ServedCertificate[] } | undefined;

  constructor(context: FeatureContext<'alerts'>) {
    this.#context = context;
    this.#grace = new VirtualIpGrace(context.name);
    context.onStop(() => this.#etcd?.probe.close());
  }

  get readings(): Readings {
    const { view, isCurrent } = this.#context.cluster();
    const trends = this.#context.member && CURRENT_TRENDS.get(this.#context.member);
    const schema = this.#context.member && schemaScanOf(this.#context.member)?.facts;
    // The trends, the last scan of the schema, and the keys of the routers and the probe, are in memory, so they are always up to date.
    return {
      ...this.#readings,
      members: (this.#readings.members ?? []).map((it) =>
        it.facts ? { ...it, facts: { ...it.facts, trends, schema: it.facts.schema && schema } } : it,
      ),
      routing: isCurrent ? routingStatus(this.#context.keysOf('routing'), view) : undefined,
      clientProbe: currentProbeStatus(this.#context),
      lastDump: lastScheduledDump(this.#context),
    };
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
      this.#members(member),
      this.#setupFacts(member),
      // A full etcd may leave the cluster without a leader.
      status?.isLeader === true || status?.leader === undefined ? this.#etcdHealth(member) : {},
      status?.isPrimary === true ? this.#backups() : {},
      status?.leader === undefined ? {} : this.#secondPrimaries(member, status.leader),
    ]);
    this.#readings = readings.reduce<Readings>(
      (all, each) => (each.status === 'fulfilled' ? { ...all, ...each.value } : all),
      {},
    );
  }

  /** A disk that stalls must not turn the advice into that for a cluster without setup. */
  async #setupFacts(member: LocalMember): Promise<Readings> {
    const { isFromSetup, hasSetupEtcd } = this.#readings;
    return isFromSetup === true && hasSetupEtcd === true ? { isFromSetup, hasSetupEtcd } : setupFacts(member);
  }

  async #members(member: LocalMember): Promise<Readings> {
    const [facts, views] = await Promise.all([
      collectMemberFacts(member, this.#context.clock),
      this.#virtualIp(),
      this.startup.refresh(this.#context.clock.bootMs(), () => startupFacts(this.#context, member)),
    ]);
    const own = { name: this.#context.name, facts: withEarlierWorkload(facts, this.#readings.members?.[0]?.facts) };
    return {
      members: [
        { ...own, startup: this.startup.facts, checksums: checksumRecords(this.#context) ?? 'unknown' },
        ...views,
      ],
      operations: this.#context.operations.list(),
    };
  }

  /** The others are asked only if this member cannot connect, to distinguish its own network from a dead address. */
  async #virtualIp(): Promise<readonly MemberSnapshot[]> {
    const context = this.#context;
    const own = { name: context.name, virtualIp: (await inspectVirtualIp()) ?? null };
    if (own.virtualIp !== null && (await this.#isBeingInstalled(own.virtualIp))) return [];
    if (typeof own.virtualIp?.error !== 'string') return [own];
    const call = { ...INSPECT, budgetMs: REQUEST_MS };
    const others = (context.cluster().view?.members ?? [])
      .filter(({ name }) => name !== context.name)
      .map(async (other) => {
        const inspection = await callFeature(context, other, call).catch(() => undefined);
        return { name: other.name, virtualIp: inspection?.virtual_ip };
      });
    return [own, ...(await Promise.all(others))];
  }

  async #isBeingInstalled(virtualIp: VirtualIpFacts): Promise<boolean> {
    const context = this.#context;
    const isInstalling =
      context.operations.list().some(({ kind, state }) => kind === 'setup' && state === 'running') ||
      (context.cluster().view?.members ?? []).some(({ data }) => isBeingCreated(data.state));
    return this.#grace.applies(virtualIp, { ageMs: await virtualIpAgeMs(), isInstalling });
  }

  /** Leaves out the leader, because this reading may still be in use after a failover has replaced it. */
  async #secondPrimaries(member: LocalMember, leader: string): Promise<Readings> {
    return { unmanagedPrimaries: await unmanagedPrimaries(this.#context, member, leader) };
  }

  async #etcdHealth(member: LocalMember): Promise<Readings> {
    const config = member.config();
    if (this.#etcd?.config !== config) {
      this.#etcd?.probe.close();
      this.#etcd = undefined;
      this.#certificates = undefined;
      this.#etcd = { config, probe: await memberEtcdProbe(config, this.#context.clock) };
    }
    const { probe } = this.#etcd;
    const [etcd, certificates] = await Promise.all([probe.health(REQUEST_MS), this.#etcdCertificates(probe)]);
    return { etcd, certificates };
  }

  /** An endpoint that does not answer keeps its last certificate. */
  async #etcdCertificates(probe: EtcdProbe): Promise<readonly ServedCertificate[]> {
    const { atMs = -Infinity, list = [] } = this.#certificates ?? {};
    const nowMs = this.#context.clock.bootMs();
    const soonMs = Date.now() + this.#context.settings().certificateExpiryMs;
    if (nowMs - atMs < CERTIFICATES_MS && list.every(({ expires_at: at }) => Date.parse(at) > soonMs)) return list;
    const read = await probe.certificates(REQUEST_MS / 2);
    this.#certificates = {
      atMs: nowMs,
      list: [...new Map([...list, ...read].map((each) => [each.url, each])).values()],
    };
    return this.#certificates.list;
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
    const status = await callFeature({ callApi: periodic(context.callApi) }, self, {
      ...BACKUP_API.status,
      budgetMs: REQUEST_MS,
    });
    if (!status.configured) return this.#backupsOff();
    this.#backupsSinceMs ??= context.clock.bootMs();
    return { backup: status, backupsOnForMs: context.clock.bootMs() - this.#backupsSinceMs };
  }
}
