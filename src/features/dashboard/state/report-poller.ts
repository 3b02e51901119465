// Polls the other features while a page is open.
import { callFeature } from '../../../client/feature-client.ts';
import { isLoopback } from '../../../config/values/address.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { DASHBOARD_ERRORS } from '../../../errors/features/dashboard.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { urlHost } from '../../../system/url-host.ts';
import { DASHBOARD_API } from '../api.ts';
import { failureOf } from '../failure.ts';
import type { Hub } from '../hub.ts';
import type { Report, Reports } from '../protocol.ts';
import type { DashboardSource } from '../source.ts';
import type { ClusterMonitor } from './cluster-monitor.ts';
import { REPORT_READERS } from './report-readers.ts';

type Name = keyof Reports | 'peers';

const INTERVAL_MS: Readonly<Record<Name, number>> = {
  alerts: 15_000,
  alertEvents: 15_000,
  resources: 15_000,
  proxies: 10_000,
  addresses: 10_000,
  availability: 10_000,
  sites: 15_000,
  quorum: 15_000,
  backups: 30_000,
  findings: 60_000,
  peers: 60_000,
};
/** After a change in the cluster or a failure, a report is due this soon. */
const SOON_MS = 3_000;
/** The cure of a problem that a page shows must show soon too. */
const UNSETTLED_MS = 5_000;
const LOADING = { state: 'loading' } as const;

export class ReportPoller {
  readonly #source: DashboardSource;
  readonly #monitor: ClusterMonitor;
  readonly #hub: Hub;
  readonly #dueMs = new Map<Name, number>();
  readonly #running = new Set<Name>();
  #reports: Reports = {
    alerts: LOADING,
    alertEvents: LOADING,
    resources: LOADING,
    findings: LOADING,
    proxies: LOADING,
    addresses: LOADING,
    availability: LOADING,
    backups: LOADING,
    sites: LOADING,
    quorum: LOADING,
  };
  #shape = '';
  #tickedMs = -Infinity;

  constructor(source: DashboardSource, monitor: ClusterMonitor, hub: Hub) {
    this.#source = source;
    this.#monitor = monitor;
    this.#hub = hub;
    hub.publish('reports', this.#reports);
  }

  /** Call it before the first page gets its data. Forgets the problems of an earlier visit, and the reports that are overdue. */
  resume(): void {
    const nowMs = performance.now();
    // A page that is reloaded has missed nothing.
    if (nowMs - this.#tickedMs < SOON_MS) return;
    for (const name of Object.keys(this.#reports) as (keyof Reports)[]) {
      if (name !== 'alerts' && name !== 'findings' && nowMs < (this.#dueMs.get(name) ?? 0)) continue;
      this.#reports = { ...this.#reports, [name]: LOADING };
      this.#dueMs.delete(name);
    }
    this.#hub.publish('reports', this.#reports);
    if (this.#hub.latest('overview') !== undefined) this.#hub.publish('overview', this.#monitor.overview());
  }

  /** Starts the reads that are due. */
  tick(): void {
    this.#tickedMs = performance.now();
    const overview = this.#hub.latest('overview');
    if (overview === undefined) return;
    const { leader, etcd, members, configRevision } = overview;
    const shape = JSON.stringify([
      leader,
      etcd.isReachable,
      etcd.degraded,
      this.#reports.alerts.value?.map(({ subject }) => subject),
      configRevision,
      members.map((it) => [it.level, it.pendingRestart, it.site && it.mode]),
    ]);
    if (shape !== this.#shape) this.expire();
    this.#shape = shape;
    for (const name of Object.keys(INTERVAL_MS) as Name[])
      if (!this.#running.has(name) && performance.now() >= (this.#dueMs.get(name) ?? 0)) void this.#poll(name);
  }

  expire(): void {
    for (const [name, dueMs] of this.#dueMs) this.#dueMs.set(name, Math.min(dueMs, performance.now() + SOON_MS));
  }

  async #poll(name: Name): Promise<void> {
    this.#running.add(name);
    this.#dueMs.set(name, performance.now() + INTERVAL_MS[name]);
    await (name === 'peers' ? this.#findPeers() : this.#refresh(name));
    if (this.#isUnsettled(name))
      this.#dueMs.set(name, Math.min(this.#dueMs.get(name) ?? 0, performance.now() + UNSETTLED_MS));
    this.#running.delete(name);
  }

  #isUnsettled(name: Name): boolean {
    const { backups } = this.#reports;
    return name === 'backups' && (backups.state === 'failed' || (backups.value?.problems.length ?? 0) > 0);
  }

  async #refresh(name: keyof Reports): Promise<void> {
    let report: Report<unknown>;
    try {
      const value = await REPORT_READERS[name](
        this.#source,
        this.#memberToAsk(),
        this.#hub.latest('timeline')?.entries ?? [],
        this.#monitor.reachable(),
      );
      report = { state: value === undefined ? 'off' : 'ok', value, at: Date.now() };
    } catch (error) {
      if (!(error instanceof KornakError)) this.#source.logError(error);
      report = { ...this.#reports[name], state: 'failed', failure: failureOf(error) };
    }
    this.#reports = { ...this.#reports, [name]: report };
    this.#hub.publish('reports', this.#reports);
  }

  /** The leader if it answers and runs Kornak, because only the primary knows the state of the archive. */
  #memberToAsk(): Member {
    const members = this.#monitor.reachable();
    const [first] = members.toSorted(
      (a, b) => Number(b.data.kornak !== undefined) - Number(a.data.kornak !== undefined),
    );
    if (first === undefined) throw new KornakError(DASHBOARD_ERRORS.noMemberAnswers({ name: 'any member' }));
    return first;
  }

  async #findPeers(): Promise<void> {
    const others = this.#monitor.reachable().filter(({ name }) => name !== this.#source.name);
    this.#hub.publish('peers', (await Promise.all(others.map((member) => this.#peerOf(member)))).flat());
  }

  async #peerOf(member: Member): Promise<readonly { readonly name: string; readonly url: string }[]> {
    const call = DASHBOARD_API.status;
    const { url } = (await callFeature(this.#source, member, call).catch(() => undefined)) ?? {};
    if (typeof url !== 'string' || !/^https?:\/\//.test(url) || !URL.canParse(url)) return [];
    // The loopback address of another host would lead the browser to its own machine.
    return isLoopbackUrl(url) && !isLoopbackUrl(member.data.apiUrl ?? '') ? [] : [{ name: member.name, url }];
  }
}

function isLoopbackUrl(url: string): boolean {
  return isLoopback(urlHost(url));
}
