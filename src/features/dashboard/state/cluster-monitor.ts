// Keeps the overview and the timeline current. Each etcd read and each probe runs by itself, so that a host that does not answer
// never delays the news from the others.
import type { CallApi } from '../../../api/client.ts';
import { storedEventsOf } from '../../../api/status/stored-event.ts';
import { callAgent } from '../../../client/call-agent.ts';
import { memberAt } from '../../../client/members/find.ts';
import { type MemberProbe, probeMember } from '../../../client/members/probe.ts';
import { isRunningPrimary } from '../../../client/members/roles.ts';
import { slotNameOf } from '../../../core/basics/slot-name.ts';
import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import type { OperationRecord } from '../../../core/operations/record.ts';
import { sharedSettings } from '../../health/shared-settings.ts';
import { leaderOf, membersFrom, type Snapshot } from '../../health/snapshot.ts';
import type { Thresholds } from '../../health/thresholds.ts';
import type { Hub } from '../hub.ts';
import type { Overview } from '../protocol.ts';
import type { DashboardSource, EtcdReading } from '../source.ts';
import { EditedRevisions } from './edited-config.ts';
import { overviewOf } from './overview.ts';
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
const BUDGET_MS = 2_000;

export class ClusterMonitor {
  readonly editedRevisions = new EditedRevisions();
  readonly #source: DashboardSource;
  readonly #hub: Hub;
  readonly #known = new Map<string, { readonly apiUrl: string | undefined; readonly seenAt: number }>();
  readonly #probes = new Map<string, MemberProbe & { readonly round: number }>();
  readonly #probing = new Map<string, Promise<void>>();
  #reading: EtcdReading = { view: undefined, isCurrent: false, journals: () => [] };
  #pendingRead: Promise<void> | undefined;
  #limits: { readonly revision: number; readonly value: Thresholds } | undefined;
  #hasRead = false;
  #etcdSeenAt: number | undefined;
  #journalRevision: number | undefined;
  #journalEnds = '';
  #eventAuthors: readonly string[] = [];
  #ticks = 0;
  #round = 0;
  #probedRoles = '';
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
    if (this.#hub.latest('overview')?.isChecking === true) this.#publishSoon();
  }

  /** Reads etcd and probes every member. */
  async refresh(): Promise<void> {
    await this.#read();
    await this.#probeAll();
  }

  /** Refreshes the state while no page is open. Probes the members only if their roles or the WAL position changed, or something is wrong. */
  async follow(): Promise<void> {
    await this.#read();
    const isCalm =
      this.#reading.isCurrent && [...this.#known.keys()].every((name) => this.#probes.get(name)?.status !== undefined);
    if (!isCalm || this.#probedRoles !== this.#roles()) await this.#probeAll();
  }

  #roles(): string {
    const { leader, members = [], config, sync, status } = this.#reading.view ?? {};
    const states = members.map(({ name, data }) => [name, data.role, data.state, data.replicationState, data.apiUrl]);
    return JSON.stringify([leader?.term, String(status?.optime), config?.revision, sync?.value.voters, states]);
  }

  /** The last keys read, even while etcd is unreachable. */
  get lastView(): ClusterView | undefined {
    return this.#reading.view;
  }

  /** It includes the members whose key in etcd has expired. */
  snapshot(): Snapshot {
    const { view, isCurrent } = this.#reading;
    const parts = [...this.#known.keys(), ...this.#retainedNames(view)].map(
      (name) => this.#probes.get(name) ?? { name },
    );
    if (this.#limits?.revision !== (view?.config.revision ?? 0))
      this.#limits = { revision: view?.config.revision ?? 0, value: sharedSettings(view) };
    return {
      cluster: this.#source.cluster,
      nowMs: Date.now(),
      limits: this.#limits.value,
      view: isCurrent ? view : undefined,
      members: membersFrom(view, parts).toSorted((a, b) => (a.name < b.name ? -1 : 1)),
    };
  }

  overview(): Overview {
    const rounds = [...this.#probes.values()]
      .filter(({ status }) => isRunningPrimary(status))
      .map(({ round }) => round);
    return overviewOf({
      snapshot: { ...this.snapshot(), operations: this.#reading.isCurrent ? this.operations() : [] },
      lastView: this.lastView,
      etcdSeenAt: this.#etcdSeenAt,
      reports: this.#hub.latest('reports') ?? {},
      mayStraddleSwitchover: new Set(rounds).size === rounds.length,
    });
  }

  operations(): readonly OperationRecord[] {
    return this.#reading.operations?.() ?? [];
  }

  /** The members that answered their last probe, leader first. */
  reachable(): readonly Member[] {
    const leader = leaderOf(this.snapshot());
    return [...this.#known]
      .filter(([name]) => this.#probes.get(name)?.status !== undefined)
      .map(([name, { apiUrl = '' }]) => this.lastView?.members.find((it) => it.name === name) ?? memberAt(name, apiUrl))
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
    this.#reading = reading;
    this.#hasRead = true;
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
    this.#probedRoles = this.#roles();
    this.#round += 1;
    const round = this.#round;
    for (const [name, { apiUrl }] of this.#known) {
      if (apiUrl === undefined || this.#probing.has(name)) continue;
      const done = probeMember(memberAt(name, apiUrl), this.#source, { budgetMs: BUDGET_MS }).then((result) => {
        this.#probing.delete(name);
        this.#probes.set(name, { ...result, round });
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

/** The events in a member's memory: its own, and the last ones that it read from etcd. */
async function eventsOf(member: Member, client: { readonly callApi: CallApi }): Promise<readonly unknown[]> {
  const { body } = await callAgent(client, member, 'GET /kornak/explain', { budgetMs: BUDGET_MS });
  return [...(body?.events ?? []), ...(body?.cluster_events ?? [])];
}
