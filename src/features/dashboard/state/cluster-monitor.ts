// Keeps the overview and the timeline current. Each etcd read and each probe runs by itself, so that a host that does not answer
// never delays the news from the others.
import { storedEventsOf } from '../../../api/status/stored-event.ts';
import { slotNameOf } from '../../../core/layout/slot-name.ts';
import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import type { OperationRecord } from '../../../core/operations/record.ts';
import { HOST_ERRORS } from '../../../errors/features/host.ts';
import type { Hub } from '../hub.ts';
import type { Overview } from '../protocol.ts';
import type { DashboardSource, EtcdReading } from '../source.ts';
import { type ClusterFacts, leaderOf } from './members.ts';
import { overviewOf } from './overview.ts';
import { eventsOf, type Probe, probe } from './probe.ts';
import { timelineOf } from './timeline.ts';

export const TICK_MS = 500;
const TICKS_PER_READ = 2;
const TICKS_PER_PROBE = 4;
/** After the primary is lost or replaced, everything is refreshed on every tick for this long. */
const URGENT_MS = 60_000;
const SETTLING_MS = 5_000;
/** A member that has left etcd is shown as down for as long as its replication slot is kept by default. */
const REMEMBERED_MS = 30 * 60_000;
/** Answers that arrive close together are published together. */
const GATHER_MS = 60;

export class ClusterMonitor {
  readonly #source: DashboardSource;
  readonly #hub: Hub;
  readonly #known = new Map<string, { readonly apiUrl: string | undefined; readonly seenAt: number }>();
  readonly #probes = new Map<string, Probe>();
  readonly #probing = new Map<string, Promise<void>>();
  #reading: EtcdReading = { view: undefined, isCurrent: false, journals: () => [] };
  #pendingRead: Promise<void> | undefined;
  #hasRead = false;
  #etcdSeenAt: number | undefined;
  #journalRevision: number | undefined;
  #journalEnds = '';
  #eventAuthors: readonly string[] = [];
  #ticks = 0;
  #round = 0;
  #urgentUntil = 0;
  #gathering: NodeJS.Timeout | undefined;

  constructor(source: DashboardSource, hub: Hub) {
    this.#source = source;
    this.#hub = hub;
  }

  /** Call it every `TICK_MS` while a page is open. */
  tick(): void {
    this.#ticks += 1;
    const isUrgent = Date.now() < this.#urgentUntil;
    if (isUrgent || this.#ticks % TICKS_PER_READ === 0) void this.#read();
    if (isUrgent || this.#ticks % TICKS_PER_PROBE === 0) void this.#probeAll();
  }

  /** Reads etcd and probes every member. */
  async refresh(): Promise<void> {
    await this.#read();
    await this.#probeAll();
  }

  facts(): ClusterFacts {
    const { view, isCurrent } = this.#reading;
    const names = [...new Set([...this.#known.keys(), ...this.#retainedNames(view)])].toSorted();
    return { view, isEtcdReachable: isCurrent, names, probes: this.#probes };
  }

  overview(): Overview {
    const { alerts, findings } = this.#hub.latest('reports') ?? {};
    const firing =
      alerts?.state === 'ok' ? alerts.value?.filter((it) => it.level !== 'info' && it.isSilenced !== true) : undefined;
    const critical = findings?.state === 'ok' ? findings.value?.filter((it) => it.level === 'critical') : undefined;
    const issueCount = (firing?.length ?? 0) + (critical?.length ?? 0);
    // As in doctor, it is no failure that Patroni or an older version does not offer the checks.
    const hasFailedChecks = [alerts, findings].some(
      (report) => report?.state === 'failed' && report.failure?.code !== HOST_ERRORS.unsupported.code,
    );
    return overviewOf({ ...this.facts(), now: Date.now(), etcdSeenAt: this.#etcdSeenAt, issueCount, hasFailedChecks });
  }

  operations(): readonly OperationRecord[] {
    return this.#reading.operations?.() ?? [];
  }

  /** The members that answered their last probe, leader first. */
  reachable(): readonly Member[] {
    const facts = this.facts();
    const leader = leaderOf(facts);
    return [...this.#known]
      .filter(([name]) => this.#probes.get(name)?.answer !== undefined)
      .map(([name, { apiUrl }]) => facts.view?.members.find((it) => it.name === name) ?? memberAt(name, apiUrl))
      .toSorted((a, b) => Number(b.name === leader) - Number(a.name === leader));
  }

  /** Without etcd, members cannot store their events, so the timeline asks each of them. */
  async readUnstoredEvents(): Promise<void> {
    if (this.#reading.isCurrent) return;
    const lists = await Promise.all(this.reachable().map((member) => eventsOf(member, this.#source)));
    if (this.#reading.isCurrent) return;
    this.#hub.publish('timeline', timelineOf(storedEventsOf([...this.#reading.journals(), ...lists])));
  }

  stop(): void {
    clearTimeout(this.#gathering);
  }

  /** The leader keeps the slots of recent members, which reveals a member that left before this process started. */
  #retainedNames(view: ClusterView | undefined): readonly string[] {
    return this.#eventAuthors.filter((name) => view?.status.retainSlots.includes(slotNameOf(name)));
  }

  #read(): Promise<void> {
    this.#pendingRead ??= this.#source
      .read()
      .then((reading) => this.#take(reading))
      .catch((error: unknown) => this.#source.logError(error))
      .finally(() => (this.#pendingRead = undefined));
    return this.#pendingRead;
  }

  #take(reading: EtcdReading): void {
    const before = this.#reading;
    [this.#reading, this.#hasRead] = [reading, true];
    if (reading.isCurrent) this.#etcdSeenAt = Date.now();
    this.#remember(reading);
    this.#readJournals(reading);
    if (before.view !== undefined && before.view.leader?.term !== reading.view?.leader?.term) {
      this.#urgentUntil = Math.max(this.#urgentUntil, Date.now() + SETTLING_MS);
      void this.#probeAll();
    }
    if (before.view?.revision !== reading.view?.revision || before.isCurrent !== reading.isCurrent) this.#publishSoon();
  }

  #remember({ view, isCurrent }: EtcdReading): void {
    const seenAt = Date.now();
    if (view === undefined)
      for (const [name, apiUrl] of Object.entries(this.#source.knownApiUrls()))
        this.#known.set(name, { apiUrl, seenAt });
    for (const { name, data } of view?.members ?? []) this.#known.set(name, { apiUrl: data.apiUrl, seenAt });
    for (const [name, member] of this.#known) {
      if (!isCurrent || seenAt - member.seenAt < REMEMBERED_MS) continue;
      this.#known.delete(name);
      this.#probes.delete(name);
    }
  }

  #readJournals({ view, journals }: EtcdReading): void {
    if (!this.#hub.hasListeners || (view?.revision ?? 0) === this.#journalRevision) return;
    this.#journalRevision = view?.revision ?? 0;
    const lists = journals();
    const ends = JSON.stringify(lists.map((list) => [list.length, list.at(-1)]));
    if (ends === this.#journalEnds) return;
    this.#journalEnds = ends;
    const events = storedEventsOf(lists);
    this.#eventAuthors = [...new Set(events.map(({ member }) => member))];
    this.#hub.publish('timeline', timelineOf(events));
  }

  async #probeAll(): Promise<void> {
    this.#round += 1;
    for (const [name, { apiUrl }] of this.#known) {
      if (apiUrl === undefined || this.#probing.has(name)) continue;
      const done = probe(this.#source.callApi, { name, apiUrl }, this.#round).then((result) => {
        this.#probing.delete(name);
        this.#probes.set(name, result);
        return this.#publishSoon();
      });
      this.#probing.set(name, done);
    }
    await Promise.all(this.#probing.values());
    this.#publishSoon();
  }

  #publishSoon(): void {
    this.#gathering ??= setTimeout(() => {
      this.#gathering = undefined;
      const isComplete = [...this.#known].every(([name, { apiUrl }]) => apiUrl === undefined || this.#probes.has(name));
      if (this.#hasRead && (isComplete || this.#hub.latest('overview') !== undefined)) this.#publish();
    }, GATHER_MS);
  }

  #publish(): void {
    const wasCritical = this.#hub.latest('overview')?.verdict.level === 'critical';
    const overview = this.overview();
    const isCritical = overview.verdict.level === 'critical';
    if (isCritical !== wasCritical) this.#urgentUntil = Date.now() + (isCritical ? URGENT_MS : SETTLING_MS);
    this.#hub.publish('overview', overview);
  }
}

/** A member that is known only by its address. */
function memberAt(name: string, apiUrl: string | undefined): Member {
  const data = { apiUrl, connUrl: undefined, state: 'unknown', role: 'unknown', version: undefined };
  return { name, data, leaseId: undefined, modRevision: 0 };
}
