// Everything that the pages show, and when it is refreshed. With no page open, only the members are followed.
import { callAgent } from '../../client/call-agent.ts';
import { failedRequest } from '../../client/call-member.ts';
import { callFeature, type FeatureCall } from '../../client/feature-client.ts';
import { yamlBlock } from '../../config/yaml/yaml-text.ts';
import type { Member } from '../../core/model/cluster.ts';
import { isRecord } from '../../core/basics/json-record.ts';
import { withoutLikelySecrets, withoutSecrets } from '../../core/settings/hidden-secrets.ts';
import { CTL_ERRORS } from '../../errors/ctl.ts';
import { DASHBOARD_ERRORS } from '../../errors/features/dashboard.ts';
import { MONITOR_ERRORS } from '../../errors/features/monitor.ts';
import { Refusal } from '../../system/refusal.ts';
import { SLICE_MS } from '../history/tiers.ts';
import { MONITOR_API, statsCall } from '../monitor/api.ts';
import { withoutSecretValues } from '../monitor/secrets.ts';
import { TABLES_API } from '../tables/api.ts';
import { Operations } from './actions/operations.ts';
import { Hub } from './hub.ts';
import type {
  ConfigDocument,
  DatabaseSessions,
  EffectiveSetting,
  Role,
  StatsTable,
  StatsTopic,
  TableAdvice,
} from './protocol.ts';
import type { DashboardSource } from './source.ts';
import { ClusterMonitor, TICK_MS } from './state/cluster-monitor.ts';
import { withoutPause } from './state/edited-config.ts';
import { HistoryReader } from './state/history-reader.ts';
import { valueText } from './state/members.ts';
import { ReportPoller } from './state/report-poller.ts';
import { SharedAnswers } from './state/shared-answers.ts';
import { shownSessions, statsTable } from './state/stats-tables.ts';

const HEARTBEAT_MS = 2_000;
/** The members finish a slice within this time after its end. */
const SLICE_DELAY_MS = 1_000;
const SESSIONS_SHOWN = 100;
const SORTS = { queries: 'total', tables: 'size', locks: undefined } as const;
const ASK_MS = 10_000;
/** Pages share one answer for this long. */
const CACHE_MS = {
  settings: 1_000,
  sessions: 3_000,
  locks: 5_000,
  databases: 15_000,
  queries: 15_000,
  advice: 15_000,
  tables: 60_000,
} as const;

export class Dashboard {
  readonly source: DashboardSource;
  readonly history: HistoryReader;
  readonly operations: Operations;
  readonly #hub = new Hub();
  readonly #monitor: ClusterMonitor;
  readonly #reports: ReportPoller;
  readonly #stopping = new AbortController();
  readonly #cache = new SharedAnswers();
  #refreshTimer: NodeJS.Timeout | undefined;
  #pageTimers: readonly NodeJS.Timeout[] = [];

  constructor(source: DashboardSource) {
    const hub = this.#hub;
    const monitor = new ClusterMonitor(source, hub);
    this.source = source;
    this.#monitor = monitor;
    this.history = new HistoryReader(source, monitor, this.#cache);
    this.#reports = new ReportPoller(source, monitor, hub);
    const onEnd = (): void => {
      this.#cache.clear();
      this.#reports.expire();
      void monitor.refresh();
    };
    this.operations = new Operations({ source, monitor, hub, signal: this.#stopping.signal, onEnd });
    void this.#refreshRepeatedly();
  }

  /** Sends server-sent events to `listener` until the returned function is called. */
  watch(listener: (frame: Uint8Array) => void): () => void {
    const isFirst = !this.#hub.hasListeners;
    if (isFirst) this.#reports.resume();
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
    clearTimeout(this.#refreshTimer);
    this.#pageTimers.forEach(clearInterval);
  }

  /** An operator's copy may be edited and written back. */
  configDocument(role: Role): ConfigDocument {
    const { raw, revision = 0 } = this.#monitor.lastView?.config ?? {};
    if (raw === undefined) throw new Refusal(CTL_ERRORS.noConfigKey({ cluster: this.source.cluster }));
    const shown = withoutPause(role === 'operator' ? withoutSecrets(raw) : withoutLikelySecrets(raw));
    return { yaml: yamlBlock(shown), revision: this.#monitor.editedRevisions.of(raw, revision) };
  }

  settings(name: string): Promise<readonly EffectiveSetting[]> {
    return this.#shared('settings', name, async (member) => {
      const { reply, body: values } = await callAgent(this.source, member, 'GET /kornak/config', { budgetMs: ASK_MS });
      if (values === undefined)
        throw member.data.kornak === undefined
          ? new Refusal(CTL_ERRORS.notKornak({ name }))
          : failedRequest(name, reply);
      return values.map(({ key = '', value, source = '' }) => ({
        key,
        value: settingText(withoutSecretValues(value ?? null, key)),
        source,
      }));
    });
  }

  async stats(topic: StatsTopic, name: string, database: string | undefined, role: Role): Promise<StatsTable> {
    const call = statsCall(topic, { sort: SORTS[topic], database });
    try {
      return statsTable(topic, await this.#fromFeature(topic, name, call), role);
    } catch (error) {
      if (!(error instanceof Refusal) || error.problem.code !== MONITOR_ERRORS.statementsOff.code) throw error;
      return { columns: [], rows: [], note: `${error.problem.message}; ${error.problem.hint}.` };
    }
  }

  advice(): Promise<TableAdvice> {
    return this.#fromFeature('advice', this.#monitor.reachable()[0]?.name ?? 'the cluster', TABLES_API.advice);
  }

  databases(name: string): Promise<readonly string[]> {
    return this.#fromFeature('databases', name, MONITOR_API.databases);
  }

  async sessions(name: string, all: boolean, role: Role): Promise<DatabaseSessions> {
    const call = { ...MONITOR_API.sessions, params: { limit: SESSIONS_SHOWN, all } };
    return shownSessions(await this.#fromFeature('sessions', name, call), role);
  }

  #fromFeature<T>(topic: keyof typeof CACHE_MS, name: string, call: FeatureCall<T>): Promise<T> {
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
    return this.#cache.get(`${topic} ${name} ${variant}`, CACHE_MS[topic], () => ask(member));
  }

  #beat(): void {
    this.#hub.publish('heartbeat', { now: Date.now(), servedBy: this.source.name });
  }

  async #refreshRepeatedly(): Promise<void> {
    await this.#refresh().catch((error: unknown) => this.source.logError(error));
    const delayMs = SLICE_MS + SLICE_DELAY_MS - (Date.now() % SLICE_MS);
    if (!this.#stopping.signal.aborted) this.#refreshTimer = setTimeout(() => void this.#refreshRepeatedly(), delayMs);
  }

  async #refresh(): Promise<void> {
    await (this.#hub.hasListeners ? this.#monitor.refresh() : this.#monitor.follow());
    this.#hub.publish('sampled', Date.now());
    if (this.#hub.hasListeners) await this.#monitor.readUnstoredEvents();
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
