// Decides when a primary analyzes its tables. Autovacuum chooses tables by counters that are not replicated and that a crash erases.
// ANALYZE estimates the dead rows again.
import { isClusterHealthy } from '../../../client/members/roles.ts';
import type { MemberStatus } from '../../../core/model/feature-messages.ts';
import type { OperationKind } from '../../../core/operations/kinds.ts';
import type { FeatureContext, LocalMember } from '../../feature.ts';
import { listText } from '../../health/condition.ts';
import { DiskDemand } from './disk-demand.ts';
import { AnalyzePass } from './pass.ts';

/** Time for the clients to reconnect. */
const SETTLE_MS = 4_000;
/** A member that stays down, or a disk that stays busy, must not postpone vacuum for good. */
const DEFERRAL_MS = 1_800_000;
/** The waits before the tables that were locked or failed are tried again. Progress restarts the list. */
const RETRY_MS = [60_000, 600_000, 3_600_000, 21_600_000];
const CRASH_CHECK_MS = 300_000;
const SQL_MS = 5_000;
/** These can run for days, and take no lock that conflicts with ANALYZE. */
const UNAFFECTED: ReadonlySet<string> = new Set<OperationKind>([
  'backup',
  'verify',
  'expire',
  'keep',
  'drill',
  'dump',
  'import',
  'migration',
  'remote restore',
]);
/** The crash of a backend restarts the checkpointer, but not the postmaster. */
const STARTED = `select backend_start::text as started from pg_stat_activity where backend_type = 'checkpointer'`;

interface Progress {
  /** Identifies the timeline and the server's start. */
  readonly id: string;
  readonly pass: AnalyzePass;
  rounds: number;
  nextRoundMs: number;
}

export class Analyzer {
  readonly #context: FeatureContext<'tables'>;
  readonly #member: LocalMember;
  readonly #demand: DiskDemand;
  #term: { readonly timeline: number | undefined; readonly sinceMs: number } | undefined;
  #progress: Progress | undefined;
  #nextMs = -Infinity;
  #suspended: readonly string[] = [];

  constructor(context: FeatureContext<'tables'>, member: LocalMember) {
    this.#context = context;
    this.#member = member;
    this.#demand = new DiskDemand(member, context.clock);
  }

  /** Samples the demand for the disk while that could defer a pass. Call it every second, also during `run`. */
  async watchDisk(): Promise<void> {
    const isDue = this.#context.clock.bootMs() >= this.#nextMs - SETTLE_MS;
    if (isDue && this.#mayDefer() && this.#isAllowed()) await this.#demand.sample();
  }

  /** Does what is due, which can take hours. Call it every few seconds. */
  async run(): Promise<void> {
    const nowMs = this.#context.clock.bootMs();
    const { isPrimary, timeline } = this.#member.status() ?? {};
    if (isPrimary !== true) return;
    if (this.#term === undefined || (timeline !== undefined && this.#term.timeline !== timeline)) {
      this.#term = { timeline, sinceMs: nowMs };
      this.#nextMs = nowMs + SETTLE_MS;
    }
    this.#startAgainIfRetried(nowMs);
    if (nowMs < this.#nextMs || !this.#mayRun()) return;
    const [row] = await this.#member.sql({ timeoutMs: SQL_MS }, (query) => query(STARTED));
    const id = `${this.#term.timeline} ${String(row?.['started'])}`;
    if (this.#progress?.id !== id)
      this.#progress = { id, pass: new AnalyzePass(this.#member, this.#context.signal), rounds: 0, nextRoundMs: nowMs };
    if (nowMs >= this.#progress.nextRoundMs) await this.#round(this.#progress);
    this.#nextMs = Math.min(this.#progress.nextRoundMs, nowMs + CRASH_CHECK_MS);
  }

  /** A pass leaves out suspended tables, so the end of a suspension calls for another. */
  #startAgainIfRetried(nowMs: number): void {
    const before = this.#suspended;
    this.#suspended = this.#member.breaker.list()?.map(({ id }) => id) ?? [];
    if (before.some((id) => !this.#suspended.includes(id))) {
      this.#progress = undefined;
      this.#nextMs = nowMs;
    }
  }

  #mayRun(): boolean {
    const { view } = this.#context.cluster();
    return (
      this.#isAllowed() && (!this.#mayDefer() || (view !== undefined && isClusterHealthy(view) && !this.#demand.isHigh))
    );
  }

  #mayDefer(): boolean {
    return this.#context.clock.bootMs() - (this.#term?.sinceMs ?? Infinity) <= DEFERRAL_MS;
  }

  #isAllowed(): boolean {
    const context = this.#context;
    const { isCurrent } = context.cluster();
    if (context.signal.aborted || !context.isConfigured() || !context.settings().analyzes) return false;
    if (!isCurrent || !isManagedPrimary(this.#member.status())) return false;
    return !context.operations.list().some((each) => each.state === 'running' && !UNAFFECTED.has(each.kind));
  }

  async #round(progress: Progress): Promise<void> {
    const { clock, log } = this.#context;
    const before = progress.pass.tended;
    const problems = await progress.pass.round(() => this.#mayRun());
    if (problems === undefined) return;
    const tables = progress.pass.tended;
    if (tables > before) progress.rounds = 0;
    const waitMs = problems.length === 0 ? undefined : RETRY_MS[progress.rounds];
    progress.rounds += 1;
    progress.nextRoundMs = clock.bootMs() + (waitMs ?? Infinity);
    if (tables > before) log.log('INFO', "analyzed the tables that lacked autovacuum's counters", { tables });
    if (problems.length === 0) return;
    const text = `could not analyze all tables (${listText(problems)})`;
    if (waitMs === undefined) log.log('WARNING', `${text}; run ANALYZE in those databases`);
    else log.log('INFO', `${text}; will retry`);
  }
}

function isManagedPrimary(status: MemberStatus | undefined): boolean {
  return status?.isPrimary === true && !status.isPaused && status.state === 'running';
}
