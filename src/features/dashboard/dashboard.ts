// Everything that the pages show, and when it is refreshed. With no page open, only the charts are sampled.
import { callMember, failedRequest, listedAnswer } from '../../client/call-member.ts';
import { callFeature, type FeatureCall } from '../../client/feature-client.ts';
import { yamlBlock } from '../../config/yaml/yaml-text.ts';
import type { Member } from '../../core/model/cluster.ts';
import { isRecord } from '../../core/model/json-record.ts';
import { withoutSecrets } from '../../core/settings/hidden-secrets.ts';
import { CTL_ERRORS } from '../../errors/ctl.ts';
import { DASHBOARD_ERRORS } from '../../errors/features/dashboard.ts';
import { MONITOR_ERRORS } from '../../errors/features/monitor.ts';
import { Refusal } from '../../system/refusal.ts';
import { MONITOR_API, statsCall } from '../monitor/api.ts';
import { withoutSecretValues } from '../monitor/secrets.ts';
import { Operations } from './actions/operations.ts';
import { Hub } from './hub.ts';
import type { ConfigDocument, DatabaseSessions, EffectiveSetting, Role, StatsTable, StatsTopic } from './protocol.ts';
import type { DashboardSource } from './source.ts';
import { ClusterMonitor, TICK_MS } from './state/cluster-monitor.ts';
import { History, SAMPLE_MS } from './state/history.ts';
import { valueText } from './state/members.ts';
import { ReportPoller } from './state/report-poller.ts';
import { collectCounters, earlierSamples, poolQueues } from './state/sampler.ts';
import { shownSessions, statsTable } from './state/stats-tables.ts';

const HEARTBEAT_MS = 2_000;
/** A rate over a shorter time would be imprecise. */
const SAMPLE_GAP_MS = 3_000;
/** A page fetches the whole history once a minute, and these cover the time in between. */
const RECENT_SAMPLES = 8;
const SESSIONS_SHOWN = 100;
const ASK_MS = 10_000;
/** Pages share one answer for this long, so that more pages do not mean more queries. */
const CACHE_MS = {
  settings: 1_000,
  sessions: 3_000,
  locks: 5_000,
  databases: 15_000,
  queries: 15_000,
  tables: 60_000,
} as const;

export class Dashboard {
  readonly source: DashboardSource;
  readonly history = new History();
  readonly operations: Operations;
  readonly #hub = new Hub();
  readonly #monitor: ClusterMonitor;
  readonly #reports: ReportPoller;
  readonly #stopping = new AbortController();
  readonly #cache = new Map<string, { readonly untilMs: number; readonly answer: Promise<unknown> }>();
  #sampleTimer: NodeJS.Timeout | undefined;
  #pageTimers: readonly NodeJS.Timeout[] = [];
  #isSeeded = false;

  constructor(source: DashboardSource) {
    const hub = this.#hub;
    const monitor = new ClusterMonitor(source, hub);
    this.source = source;
    this.#monitor = monitor;
    this.#reports = new ReportPoller(source, monitor, hub);
    const onEnd = (): void => {
      this.#cache.clear();
      this.#reports.expire();
      void monitor.refresh();
    };
    this.operations = new Operations({ source, monitor, hub, signal: this.#stopping.signal, onEnd });
    void this.#sampleRepeatedly();
  }

  /** Sends server-sent events to `listener` until the returned function is called. */
  watch(listener: (frame: Uint8Array) => void): () => void {
    const isFirst = !this.#hub.hasListeners;
    this.#beat();
    this.operations.publish();
    const unsubscribe = this.#hub.subscribe(listener);
    if (isFirst) {
      const tick = (): void => {
        this.#monitor.tick();
        this.#reports.tick();
        this.operations.publish();
      };
      this.#pageTimers = [setInterval(tick, TICK_MS), setInterval(() => this.#beat(), HEARTBEAT_MS)];
      void this.#monitor.refresh();
    }
    return () => {
      unsubscribe();
      if (!this.#hub.hasListeners) this.#pageTimers.forEach(clearInterval);
    };
  }

  stop(): void {
    this.#stopping.abort(new Refusal(DASHBOARD_ERRORS.stopped()));
    this.#monitor.stop();
    clearTimeout(this.#sampleTimer);
    this.#pageTimers.forEach(clearInterval);
  }

  configDocument(): ConfigDocument {
    const { raw, revision = 0 } = this.#monitor.lastView?.config ?? {};
    if (raw === undefined) throw new Refusal(CTL_ERRORS.noConfigKey({ cluster: this.source.cluster }));
    return { yaml: yamlBlock(withoutSecrets(raw)), revision };
  }

  settings(name: string): Promise<readonly EffectiveSetting[]> {
    return this.#shared('settings', name, async (member) => {
      const reply = await callMember(member, { method: 'GET', path: '/kornak/config', budgetMs: ASK_MS }, this.source);
      const values = listedAnswer(reply);
      if (values === undefined)
        throw member.data.kornak === undefined
          ? new Refusal(CTL_ERRORS.notKornak({ name }))
          : failedRequest(name, reply);
      return values.map(({ key, value, source }) => ({
        key: String(key),
        value: settingText(withoutSecretValues(value ?? null, String(key))),
        source: String(source),
      }));
    });
  }

  async stats(topic: StatsTopic, name: string, database: string | undefined): Promise<StatsTable> {
    const call = statsCall(topic, { sort: topic === 'tables' ? 'size' : undefined, database });
    try {
      return statsTable(topic, await this.#fromMonitor(topic, name, call));
    } catch (error) {
      if (!(error instanceof Refusal) || error.problem.code !== MONITOR_ERRORS.statementsOff.code) throw error;
      return { columns: [], rows: [], note: `${error.problem.message}; ${error.problem.hint}.` };
    }
  }

  databases(name: string): Promise<readonly string[]> {
    return this.#fromMonitor('databases', name, MONITOR_API.databases);
  }

  async sessions(name: string, all: boolean, role: Role): Promise<DatabaseSessions> {
    const call = { ...MONITOR_API.sessions, params: { limit: SESSIONS_SHOWN, all } };
    return shownSessions(await this.#fromMonitor('sessions', name, call), role);
  }

  #fromMonitor<T>(topic: keyof typeof CACHE_MS, name: string, call: FeatureCall<T>): Promise<T> {
    return this.#shared(topic, name, (member) => callFeature(this.source, member, call), JSON.stringify(call.params));
  }

  #shared<T>(
    topic: keyof typeof CACHE_MS,
    name: string,
    ask: (member: Member) => Promise<T>,
    variant = '',
  ): Promise<T> {
    const member = this.#monitor.reachable().find((it) => it.name === name);
    if (member === undefined) return Promise.reject(new Refusal(DASHBOARD_ERRORS.noMemberAnswers({ name })));
    const key = `${topic} ${name} ${variant}`;
    for (const [each, { untilMs }] of this.#cache) if (performance.now() >= untilMs) this.#cache.delete(each);
    const cached = this.#cache.get(key);
    if (cached !== undefined) return cached.answer as Promise<T>;
    const answer = ask(member);
    const keep = (forMs: number) => (): unknown => this.#cache.set(key, { untilMs: performance.now() + forMs, answer });
    keep(Infinity)();
    answer.then(keep(CACHE_MS[topic]), keep(CACHE_MS.settings));
    return answer;
  }

  #beat(): void {
    this.#hub.publish('heartbeat', { now: Date.now(), servedBy: this.source.name });
  }

  async #sampleRepeatedly(): Promise<void> {
    await this.#sample().catch((error: unknown) => this.source.logError(error));
    // All dashboards sample at the same moments, so that each member answers them with one query.
    const delayMs = SAMPLE_GAP_MS + SAMPLE_MS - ((Date.now() + SAMPLE_GAP_MS) % SAMPLE_MS);
    if (!this.#stopping.signal.aborted) this.#sampleTimer = setTimeout(() => void this.#sampleRepeatedly(), delayMs);
  }

  async #sample(): Promise<void> {
    const { source, history } = this;
    const monitor = this.#monitor;
    await monitor.refresh();
    const at = Date.now();
    history.add(at, ...(await Promise.all([collectCounters(source, monitor), poolQueues(source, monitor)])));
    const others = monitor.reachable().filter(({ name }) => name !== source.name);
    if (!this.#isSeeded && others.length > 0) {
      this.#isSeeded = true;
      history.prepend(await earlierSamples(source, others));
    }
    this.#hub.publish('recentSamples', history.samples.slice(-RECENT_SAMPLES));
    this.#hub.publish('sampled', at);
    if (this.#hub.hasListeners) await monitor.readUnstoredEvents();
  }
}

/** A list gets one line for each item. */
function settingText(value: unknown): string {
  return Array.isArray(value) && value.length > 0 ? value.map(itemText).join('\n') : valueText(value);
}

function itemText(item: unknown): string {
  if (!isRecord(item)) return valueText(item);
  return Object.entries(item)
    .map(([key, value]) => `${key}: ${valueText(value)}`)
    .join(', ');
}
