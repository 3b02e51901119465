// Reads the local server, and collects the readings into slices. Durations come from the monotonic clock.
import { availableParallelism } from 'node:os';
import { MINUTE_MS } from '../../../core/basics/magnitudes.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { FeatureContext, LocalMember, Query } from '../../feature.ts';
import { PERIODIC_SQL } from '../../query.ts';
import { sampleOf, workloadCharts } from '../charts.ts';
import type { Counters } from '../counters-schema.ts';
import { detailParts } from '../details.ts';
import type { Sample, Series } from '../model.ts';
import { agentRolesOf } from '../own-statements.ts';
import { parseRefusal, refusalKey } from '../refusals.ts';
import { added, sum, total } from '../series.ts';
import type { HistoryStore } from '../store/store.ts';
import { SLICE_MS, TIERS } from '../tiers.ts';
import { type QueryUsage, type Slice, UsageSum } from '../usage.ts';
import { ActingLogins } from './acting-logins.ts';
import { type ApplicationActivity, applicationWork, type WorkReading } from './application-work.ts';
import { clusterCharts, poolQueues } from './cluster-charts.ts';
import { type CounterReader, sharedCounters } from './counters.ts';
import { lowBitsOf } from './differences.ts';
import { ErrorCounter } from './errors.ts';
import { statementResults } from './failing-statements.ts';
import { runnableThreads } from './host-counters.ts';
import { TextLookup } from './lookup.ts';
import { MarkKeeper } from './marks.ts';
import { PoolRefusals } from './pool-refusals.ts';
import { sampleSessions } from './sessions.ts';
import { type Counted, StatementCounter } from './statements.ts';
import { TextKeeper } from './texts.ts';
import { Variants } from './variants.ts';
import { WorkloadCounter } from './workload.ts';

const BUSY_EVERY_MS = 1_000;
const IDLE_EVERY_MS = 5_000;
/** A server with this many active sessions is sampled less often, which limits the cost. */
const CROWDED = { sessions: 50, everyMs: 2_000 };
/** Kornak's own checks stay below this. */
const BUSY_TRANSACTIONS_PER_S = 50;
/** The application's calls in one reading that mark a server as busy. Read once a minute, they would fall into the wrong periods. */
const BUSY_CALLS = 30;
/** A stop of PostgreSQL fails a few readings before the agent notices it. */
const FAILURES_TO_WARN = 10;
const KNOWN_NAMES_MAX = 10_000;

export class Sampler {
  readonly #context: FeatureContext<'history'>;
  readonly #member: LocalMember;
  readonly #readCounters: CounterReader;
  readonly #statements = new StatementCounter();
  readonly #workload = new WorkloadCounter();
  readonly #variants = new Variants();
  readonly #logins = new ActingLogins();
  readonly #errors: ErrorCounter;
  readonly #poolRefusals: PoolRefusals;
  /** The users and databases that were seen working. */
  readonly #knownNames = new Set<string>();
  #lastWork: Series = {};
  readonly #lookup: TextLookup;
  readonly #texts: TextKeeper;
  readonly #marks: MarkKeeper;
  readonly #rawTexts = new Map<string, string>();
  readonly #failures = new Map<string, number>();
  #usage = new UsageSum();
  /** The queries seen in session samples. They are added to the slice at its end, when their variants are known. */
  readonly #sampledQueries: QueryUsage[] = [];
  #counters: { readonly atMs: number; readonly values: Counters } | undefined;
  #sampledMs: number | undefined;
  #busyUntilMs = 0;
  #failedAtMs = -Infinity;
  #active = 0;
  #heads: ReadonlySet<string> = new Set();
  #version: number | undefined;

  constructor(context: FeatureContext<'history'>, member: LocalMember, store: HistoryStore) {
    this.#context = context;
    this.#member = member;
    this.#readCounters = sharedCounters(context);
    this.#errors = new ErrorCounter(member);
    this.#poolRefusals = new PoolRefusals(context);
    this.#lookup = new TextLookup(member);
    this.#texts = new TextKeeper(store);
    this.#marks = new MarkKeeper(context, store);
  }

  /** The time between two samples. */
  get everyMs(): number {
    if (!this.#isBusy) return IDLE_EVERY_MS;
    return this.#active >= CROWDED.sessions ? CROWDED.everyMs : BUSY_EVERY_MS;
  }

  get lacksStatements(): boolean {
    return this.#statements.schema === null;
  }

  /** A name for a query that outlasts a failover, once its text is known. */
  nameOf(key: string): string {
    return this.#variants.shapeOf(key) ?? key;
  }

  get #isLeader(): boolean {
    return this.#member.status()?.isLeader === true;
  }

  get #isBusy(): boolean {
    return performance.now() < this.#busyUntilMs;
  }

  /** A sample stands for the time since the last one. The first after an idle time may have met a short query, so its sessions count less. */
  async sample(): Promise<void> {
    const nowMs = performance.now();
    const sinceMs = Math.ceil(nowMs - (this.#sampledMs ?? nowMs)) || BUSY_EVERY_MS;
    const spanMs = sinceMs > SLICE_MS ? BUSY_EVERY_MS : sinceMs;
    // The calls of a gap would be taken for a flood in the time after it.
    if (sinceMs > SLICE_MS) this.#statements.restart();
    this.#poolRefusals.read();
    const runnable = runnableThreads();
    await this.#sql('sessions', async (query) => {
      const version = await this.#versionOf(query);
      const weightMs = this.#isBusy ? spanMs : Math.min(spanMs, BUSY_EVERY_MS);
      const sample = await sampleSessions(query, version, weightMs, this.#heads);
      const { sessions, rawTexts, heads, queries = [], ...usage } = sample;
      this.#heads = heads;
      const queued = this.#isLeader ? total(poolQueues(this.#context)) : 0;
      this.#sampledMs = nowMs;
      this.#usage.add({ ...usage, sampled_ms: spanMs });
      this.#usage.add({ details: { counts: { pool_ms: queued * weightMs, runnable_ms: runnable * spanMs } } });
      this.#sampledQueries.push(...queries);
      for (const [key, text] of rawTexts) this.#rawTexts.set(key, text);
      this.#active = sessions;
      if (sessions + queued > 0) this.#busyUntilMs = nowMs + MINUTE_MS;
    });
  }

  /** Ends the slice that started `at`. */
  async finish(at: number): Promise<{ readonly slice: Slice; readonly activity: ApplicationActivity }> {
    const counters = await this.#charts(at);
    const workload = await this.#countWorkload();
    // Errors that slipped into the next slice would make every other slice of an outage look healthy.
    await this.#errors.read();
    const charts = { ...counters, ...workload.charts };
    if ((charts.transactionsPerS?.[this.#context.name] ?? 0) > BUSY_TRANSACTIONS_PER_S)
      this.#busyUntilMs = performance.now() + MINUTE_MS;
    // The statements are read after the log, so that a call that worked before a failure is never counted after it.
    const logged = this.#errors.take();
    const reported = this.#poolRefusals.take();
    const pooled = this.#isLeader ? reported : {};
    if (logged.failed.length + total(logged.refusals) + total(pooled) > 0) this.#failedAtMs = performance.now();
    await this.#addQueries();
    const activity = {
      work: workload.work && (await this.#addWork(workload.work)),
      refusals: this.#addErrors(logged, pooled),
      messages: logged.messages,
      statements: statementResults(logged.failed, this.#variants, this.#statements),
    };
    const usage = this.#usage.result(TIERS[0].queries);
    this.#texts.want(at, usage.queries, this.#variants.takeTexts(this.#rawTexts));
    this.#usage = new UsageSum();
    this.#rawTexts.clear();
    await this.#attempt('query texts', () =>
      this.#texts.fetch(async (keys, isUrgent) => {
        const found = await this.#find(this.#variants.lastUsed(keys), isUrgent);
        if (found !== undefined) this.#variants.learn(found);
        return found && this.#variants.takeTexts();
      }),
    );
    const loadedAt = this.#counters?.values.settings_loaded_at;
    if (loadedAt !== undefined) await this.#sql('settings', (query) => this.#marks.noteSettings(query, loadedAt));
    this.#marks.noteCluster();
    return { slice: { at, is_leader: this.#isLeader, cores: availableParallelism(), charts, ...usage }, activity };
  }

  /** Takes Kornak's own transactions out of the slice, and returns the applications' work. */
  async #addWork(reading: WorkReading): Promise<Series> {
    const agent = { roles: agentRolesOf(this.#member), database: this.#member.config().postgresql.database };
    const { callRates } = this.#statements;
    const nowMs = performance.now();
    const unknown = this.#logins.note(reading.sessions, callRates, nowMs);
    if (unknown.length > 0) await this.#sql('roles', (query) => this.#logins.read(query, unknown, nowMs));
    const calls = this.#logins.byLogin(callRates);
    const { work, ownTransactions } = applicationWork({ ...reading, calls, previous: this.#lastWork, agent });
    this.#lastWork = work;
    this.#usage.add({ details: { counts: { transactions: -ownTransactions } } });
    if (this.#knownNames.size > KNOWN_NAMES_MAX) this.#knownNames.clear();
    for (const name of Object.keys(work).flatMap(detailParts)) this.#knownNames.add(name);
    return work;
  }

  /** A refused login is stored only with the names that have worked, because another name may be a misplaced password. */
  #addErrors({ errors, repeated, refusals: direct }: ReturnType<ErrorCounter['take']>, pooled: Series): Series {
    const refusals = added([direct, pooled]);
    const ifKnown = (name: string): string => (this.#knownNames.has(name) ? name : '');
    const stored = Object.entries(refusals).map(([key, count]) => {
      const refusal = parseRefusal(key);
      return { [refusalKey({ ...refusal, user: ifKnown(refusal.user), database: ifKnown(refusal.database) })]: count };
    });
    this.#usage.add({
      details: { errors: added([errors, { login: total(pooled) }]), refusals: added(stored), messages: repeated },
    });
    return refusals;
  }

  async #charts(at: number): Promise<Sample> {
    const before = this.#counters;
    const atMs = performance.now();
    const values = await this.#readCounters();
    this.#counters = { atMs, values };
    const seconds = (atMs - (before?.atMs ?? atMs)) / 1000;
    return {
      at,
      ...sampleOf(this.#context.name, before?.values ?? {}, values, seconds),
      ...clusterCharts(this.#context, values.standby_lag_bytes),
    };
  }

  async #countWorkload(): Promise<{ readonly charts?: Omit<Sample, 'at'>; readonly work?: WorkReading | undefined }> {
    let counted = {};
    await this.#sql('the workload', async (query) => {
      const usage = await this.#workload.read(query, await this.#versionOf(query), this.#counters?.values ?? {});
      this.#usage.add(usage);
      counted = { charts: workloadCharts(this.#context.name, usage.details?.counts ?? {}), work: usage.work };
    });
    return counted;
  }

  /** Merges the variants of each statement first. Otherwise each of them could be too small to be kept. */
  async #addQueries(): Promise<void> {
    const { queries: counted = [], otherMs = 0, otherCalls = 0, spanMs = 0 } = (await this.#countStatements()) ?? {};
    const all = [...counted, ...this.#sampledQueries.splice(0)];
    await this.#attempt('query texts', async () => {
      const { keys, isUrgent } = this.#variants.unknown(counted);
      this.#variants.learn((await this.#find(keys, isUrgent)) ?? []);
    });
    const queries = this.#variants.merged(all, this.#rawTexts);
    const calls = otherCalls + sum(queries.map((query) => query.calls));
    if (calls >= BUSY_CALLS) this.#busyUntilMs = performance.now() + MINUTE_MS;
    this.#usage.add({
      queries,
      statement_ms: otherMs + sum(queries.map(({ ms }) => ms)),
      details: { counts: { calls, calls_ms: spanMs } },
    });
  }

  async #countStatements(): Promise<Counted | undefined> {
    // After a failure, it matters in which slice the next call works.
    const hasFailures = performance.now() - this.#failedAtMs < MINUTE_MS;
    if (!this.#statements.isDue(performance.now(), this.#isBusy || hasFailures)) return undefined;
    const sampled = new Set([...this.#rawTexts.keys()].map(lowBitsOf));
    const mayLeaveOut = (bits: number): boolean => this.#variants.isSingle(bits) && !sampled.has(bits);
    let counted: Counted | undefined;
    await this.#sql('pg_stat_statements', async (query) => {
      counted = await this.#statements.read(query, performance.now(), mayLeaveOut);
    });
    return counted;
  }

  #find(keys: readonly string[], isUrgent: boolean): ReturnType<TextLookup['find']> {
    return this.#lookup.find(this.#statements.schema ?? undefined, keys, isUrgent);
  }

  async #versionOf(query: Query): Promise<number> {
    return (this.#version ??= Number((await query('show server_version_num'))[0]?.['server_version_num']));
  }

  #sql(subject: string, work: (query: Query) => Promise<void>): Promise<void> {
    return this.#attempt(subject, () =>
      this.#member.sql({ ...PERIODIC_SQL, task: `the load history's reading of ${subject}` }, work),
    );
  }

  /** A reading that fails leaves a gap in its own figures only. */
  async #attempt(subject: string, work: () => Promise<void>): Promise<void> {
    try {
      if (this.#member.status()?.state === 'running') await work();
      else this.#version = undefined;
      this.#failures.delete(subject);
    } catch (error) {
      const count = (this.#failures.get(subject) ?? 0) + 1;
      this.#failures.set(subject, count);
      this.#version = undefined;
      const level = count === FAILURES_TO_WARN ? 'WARNING' : 'DEBUG';
      this.#context.log.log(level, `cannot read ${subject} for the load history: ${reasonOf(error)}`);
    }
  }
}
