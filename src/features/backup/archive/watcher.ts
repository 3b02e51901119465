// Follows the local server and the repository, and publishes what the other members need to know.
import { lsnToText } from '../../../core/model/lsn.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { Problem } from '../../../errors/problem.ts';
import type { HeldKey } from '../../feature.ts';
import { problemOf } from '../../host/problem-of.ts';
import {
  type ArchiveProgress,
  archivingProblem,
  hasOwnRestoreCommand,
  readArchiveProgress,
  readServerFacts,
  type ServerFacts,
} from '../member/server-facts.ts';
import type { Setup } from '../member/setup.ts';
import { putRecord, RECORD_VERSION } from '../records.ts';
import { gapToText } from './coverage.ts';
import { inspect, type Inspection } from './inspect.ts';
import { currentBackup } from './listing.ts';

const INSPECT_EVERY_MS = { primary: 60_000, replica: 300_000, failing: 5_000 };
/** Listing a large archive may take no more than this share of the time. */
const INSPECT_SHARE = 1 / 50;
const MEMBER_TTL_MS = 30_000;
const ARCHIVER_RETRY_MS = 5_000;
const SQL_MS = 5_000;

export class Watcher {
  readonly #setup: Setup;
  facts: ServerFacts | undefined;
  /** Only on a primary that archives into the repository. */
  progress: ArchiveProgress | undefined;
  inspection: Inspection | undefined;
  #hasSeenServer = false;
  #wokenAtMs = Number.NEGATIVE_INFINITY;
  #serverProblem: Problem | undefined;
  #repositoryProblem: Problem | undefined;
  #promoted: { readonly timeline: number; readonly atMs: number } | undefined;
  /** The repository and timeline whose gaps have been filled as far as possible. */
  #repaired: string | undefined;
  #inspected: { readonly situation: string; readonly nextAtMs: number } | undefined;
  #inspecting: Promise<unknown> = Promise.resolve();
  #announced: { readonly text: string; readonly key: HeldKey } | undefined;
  /** The last event of each topic, which is not repeated. */
  readonly #reported = new Map<string, string>();

  constructor(setup: Setup) {
    this.#setup = setup;
  }

  /** Why this member cannot archive and back up. */
  get problem(): Problem | undefined {
    return this.#setup.problem ?? this.#serverProblem ?? this.#repositoryProblem;
  }

  /** PostgreSQL runs, and archives into the repository when it is the primary. */
  get isArchiving(): boolean {
    return this.#setup.isConfigured && this.facts !== undefined && this.#serverProblem === undefined;
  }

  /** Stays true while PostgreSQL does not answer, so that one slow query does not release the WAL. */
  get keepsWal(): boolean {
    return this.#setup.isConfigured && this.#hasSeenServer && this.#serverProblem === undefined;
  }

  /** `inspection` describes the current repository and timeline. */
  get isRepaired(): boolean {
    return this.#repaired === this.#target();
  }

  /** Throws KornakError unless this member can back up now. */
  assertReady(): ServerFacts {
    const { facts } = this;
    const problem = this.#setup.problem ?? this.#serverProblem;
    if (problem !== undefined) throw new KornakError(problem);
    if (facts !== undefined) return facts;
    throw new KornakError(
      BACKUP_ERRORS.notReady({ member: this.#setup.context.name, detail: 'PostgreSQL does not answer' }),
    );
  }

  async readServer(): Promise<void> {
    const { context, member } = this.#setup;
    const facts =
      member.status()?.state === 'running' ? await readServerFacts(member).catch(() => undefined) : undefined;
    const isStandbyCluster = context.cluster().view?.config.value?.standbyCluster !== undefined;
    if (facts !== undefined)
      this.#serverProblem = isStandbyCluster ? BACKUP_ERRORS.standbyCluster() : archivingProblem(facts, context);
    const timeline = this.#setup.isPrimary && this.#serverProblem === undefined ? facts?.timeline : undefined;
    this.progress = facts && timeline !== undefined ? await readArchiveProgress(member.dataDir, facts) : undefined;
    this.facts = facts;
    this.#hasSeenServer ||= facts !== undefined;
    this.#notePromotion(timeline);
  }

  #notePromotion(timeline: number | undefined): void {
    if (timeline !== undefined && timeline !== this.#promoted?.timeline)
      this.#promoted = { timeline, atMs: this.#setup.context.clock.bootMs() };
  }

  /** Reads the repository now, after any inspection that is running. Rejects with KornakError. */
  inspect(startsOver = false): Promise<Inspection> {
    const next = this.#inspecting.then(() => this.#inspect(startsOver));
    this.#inspecting = next.catch(() => undefined);
    return next;
  }

  /** Call it often. It inspects only after a change, or when the last inspection is old. */
  async inspectIfDue(): Promise<void> {
    if (this.facts === undefined) return;
    const isDue = this.#setup.context.clock.bootMs() >= (this.#inspected?.nextAtMs ?? 0);
    if (isDue || this.#inspected?.situation !== this.#situation()) await this.inspect().catch(() => undefined);
  }

  #target(): string {
    return `${this.#setup.id} ${this.progress === undefined ? 'replica' : this.facts?.timeline}`;
  }

  #situation(): string {
    const { keys } = this.#setup.context;
    const shared = this.progress === undefined ? keys.get('state')?.revision : this.progress.status.failing;
    return `${this.#target()} ${shared} ${this.#setup.problem?.code}`;
  }

  async #inspect(startsOver: boolean): Promise<Inspection> {
    const { clock } = this.#setup.context;
    await this.readServer();
    const [situation, target, startedAtMs] = [this.#situation(), this.#target(), clock.bootMs()];
    const { facts, progress } = this;
    let pauseMs = INSPECT_EVERY_MS.failing;
    try {
      const promotedAtMs = this.#promoted?.atMs ?? 0;
      const inspection = await inspect(this.#setup, {
        facts,
        archivedLsn: progress?.archivedLsn,
        promotedAtMs,
        startsOver,
      });
      const hadFailed = this.#repositoryProblem !== undefined || this.#repaired !== target;
      [this.inspection, this.#repositoryProblem, this.#repaired] = [inspection, undefined, target];
      const everyMs = INSPECT_EVERY_MS[progress === undefined ? 'replica' : 'primary'];
      pauseMs = Math.max(everyMs, (clock.bootMs() - startedAtMs) / INSPECT_SHARE);
      if (hadFailed && progress?.status.failing === true) await this.#wakeArchiver();
      return inspection;
    } catch (error) {
      this.#repositoryProblem = problemOf('backup', error);
      if (target !== this.#repaired) this.inspection = undefined;
      throw error;
    } finally {
      this.#inspected = { situation, nextAtMs: clock.bootMs() + pauseMs };
    }
  }

  /** The archiver sleeps for a minute after it has failed, as it does until the stanza exists. */
  async #wakeArchiver(): Promise<void> {
    this.#wokenAtMs = this.#setup.context.clock.bootMs();
    await this.switchWal().catch(() => undefined);
  }

  /** Ends the current segment. */
  async switchWal(): Promise<void> {
    await this.#setup.member.sql({ timeoutMs: SQL_MS }, async (query) => {
      await query("SELECT pg_create_restore_point('kornak_backup')::text");
      await query('SELECT pg_switch_wal()::text');
    });
  }

  async publish(): Promise<void> {
    const { context } = this.#setup;
    const { facts, progress, inspection } = this;
    this.#publishEvents();
    if (!context.cluster().isCurrent) return;
    if (this.problem !== undefined || this.#inspected !== undefined) await this.#announce(this.problem ?? null);
    // Until its own gaps are filled, the members must keep the WAL that the previous primary had not archived.
    if (facts?.timeline === undefined || progress === undefined || !this.isRepaired) return;
    const isHealthy = inspection !== undefined && this.problem === undefined && !progress.status.failing;
    await putRecord(context.keys, 'archive', {
      timeline: facts.timeline,
      archived_lsn: lsnToText(progress.archivedLsn),
      clone_from: (isHealthy ? currentBackup(inspection.coverage) : undefined) ?? null,
    });
  }

  async #announce(problem: Problem | null): Promise<void> {
    const { keys, name } = this.#setup.context;
    // Details such as request IDs change with every attempt.
    const text = problem?.code ?? '';
    if (this.#announced?.text === text && !this.#announced.key.lost.aborted) return;
    await this.#announced?.key.release();
    await putRecord(keys, `members/${name}`, undefined);
    const key = await keys.hold(`members/${name}`, { version: RECORD_VERSION, problem }, MEMBER_TTL_MS);
    this.#announced = key && { text, key };
  }

  get archiveProblem(): Problem | undefined {
    const { failing = false, lag_segments: segments, lag_seconds: seconds } = this.progress?.status ?? {};
    const detail = `${segments} segments are waiting, the oldest for ${seconds} s`;
    const isRetrying = this.#setup.context.clock.bootMs() - this.#wokenAtMs < ARCHIVER_RETRY_MS;
    return failing && !isRetrying
      ? BACKUP_ERRORS.archivingFails({ member: this.#setup.context.name, detail })
      : undefined;
  }

  #publishEvents(): void {
    const { context } = this.#setup;
    const { facts, progress, inspection } = this;
    // A replica that waits for the primary to create the stanza has nothing to report.
    const isWaiting =
      progress === undefined && this.problem?.code === BACKUP_ERRORS.noStanza.code && !this.#setup.state.has_backups;
    this.#report('backup.unavailable', isWaiting ? undefined : this.problem, [
      'backup.available',
      'backups are available again',
    ]);
    if (facts !== undefined && this.isArchiving && hasOwnRestoreCommand(facts, context.dir))
      this.#report('backup.own_restore_command', BACKUP_ERRORS.ownRestoreCommand({ member: context.name }));
    if (progress === undefined || !this.isRepaired) return;
    this.#report('archive.failing', this.archiveProblem, ['archive.recovered', 'WAL archiving works again']);
    const gap = inspection?.coverage.gaps.findLast(({ is_covered: isCovered }) => !isCovered);
    this.#report('archive.gap', gap && BACKUP_ERRORS.walMissing({ detail: gapToText(gap) }));
  }

  #report(kind: string, problem: Problem | undefined, ended?: readonly [kind: string, text: string]): void {
    const { context } = this.#setup;
    if ((this.#reported.get(kind) ?? '') === (problem?.code ?? '')) return;
    this.#reported.set(kind, problem?.code ?? '');
    if (problem !== undefined) context.publish({ kind, text: problem.message, problem });
    else if (ended !== undefined) context.publish({ kind: ended[0], text: ended[1] });
  }
}
