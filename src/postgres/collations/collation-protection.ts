import { isDeepStrictEqual } from 'node:util';
import {
  type CollationContext,
  differIn,
  hasChangedOn,
  isMarked,
  judgeCollations,
  PROVIDERS,
} from '../../core/model/collations.ts';
import type { Concern, LocalFitness } from '../../core/model/fitness.ts';
import { REPLICATION_ERRORS } from '../../errors/replication.ts';
import type { Deadline } from '../../system/deadline.ts';
import { askProgram } from '../../system/run-program.ts';
import { directoryVersion } from '../data/data-directory.ts';
import type { CompatibilityWatch, Findings } from '../fitness/compatibility-watch.ts';
import { identityOf } from '../fitness/volume-record.ts';
import { reasonOf } from '../job-failure.ts';
import type { PostgresOptions } from '../options.ts';
import { withHint } from '../problems.ts';
import { type CollationRecord, readCollationRecord, writeCollationRecord } from './collation-record.ts';
import { rebuildIndexes } from './rebuild.ts';

const RETRY_MS = 10_000;
/** Each change of the progress is a write to etcd. */
const PROGRESS_MS = 5_000;
/** How long a primary that was upgraded in place waits for a matching member to take over. */
const HANDOVER_MS = 60_000;

/** Tracks whether this member's indexes need a rebuild, and runs it once the member is a closed primary. */
export class CollationProtection {
  readonly #options: PostgresOptions;
  readonly #watch: CompatibilityWatch;
  #record: CollationRecord | undefined;
  #saved: CollationRecord | undefined;
  #isSaving = false;
  #context: CollationContext | undefined;
  #judged: Findings | undefined;
  #directory: string | undefined;
  #isPrimary = false;
  #isServing = false;
  #closedSinceMs: number | undefined;
  #running: AbortController | undefined;
  #retryMs = 0;
  /** Set once a rebuild has begun on this primary. */
  #progress: string | undefined;
  #failure: string | undefined;

  constructor(options: PostgresOptions, watch: CompatibilityWatch) {
    this.#options = options;
    this.#watch = watch;
    this.#record = readCollationRecord(options);
    this.#saved = this.#record;
  }

  /** The roles that a primary must reject. Undefined if it may be open. */
  get rejectedRoles(): readonly string[] | undefined {
    return this.#record?.needsReindex === true && this.#context?.isEnabled !== false ? this.#record.roles : undefined;
  }

  /** Adds the need for a rebuild to the other concerns. */
  report(concerns: readonly Concern[]): Pick<LocalFitness, 'concerns' | 'sortLibraries' | 'prefersHandover'> {
    if (this.rejectedRoles === undefined)
      return { concerns, sortLibraries: this.#isServing ? this.#record?.own : undefined };
    const cause = concerns.find(({ kind }) => kind === 'collation')?.detail ?? 'the collation library has changed';
    const detail = this.#failure ?? this.#progress ?? cause;
    return {
      concerns: [...concerns, { kind: 'reindex', detail }],
      sortLibraries: this.#progress === undefined ? undefined : this.#watch.findings?.libraries,
      prefersHandover: this.#prefersHandover(),
    };
  }

  noteCluster(context: CollationContext): void {
    if (isDeepStrictEqual(context, this.#context)) return;
    const isNewPrimary = context.primary !== undefined && !isDeepStrictEqual(context.primary, this.#context?.primary);
    if (isNewPrimary && this.rejectedRoles !== undefined) this.#watch.readAgain();
    this.#context = context;
    this.#judged = undefined;
  }

  /** Assumes that a rebuild is needed if the C library has changed, or if data from before a rebuild may have been restored. */
  async beforeStart(deadline: Deadline): Promise<void> {
    this.noteRole(false);
    this.#watch.forget();
    const { dataDir } = this.#options;
    const record = this.#record;
    this.#directory = await identityOf(dataDir);
    if (record === undefined || record.providers.length === 0) return;
    const major = (await directoryVersion(dataDir)) ?? 0;
    const mayBeOld = this.#directory !== record.directory && hasChangedOn(major, record);
    if (mayBeOld || differIn(record.providers, { c: await installedLibc(deadline) }, record.own))
      this.#keep({ ...record, needsReindex: true });
  }

  /** A server that has stopped is no primary either. */
  noteRole(isPrimary: boolean): void {
    if (isPrimary === this.#isPrimary) return;
    this.#isPrimary = isPrimary;
    this.#isServing = false;
    this.#judged = undefined;
    this.#stopRebuild();
    if (this.rejectedRoles !== undefined) this.#watch.readAgain();
  }

  /** Call it whenever the server has answered. `isClosed`: its files reject the applications. */
  consider(isClosed: boolean): void {
    const found = this.#watch.findings;
    if (found === undefined) return;
    if (found !== this.#judged) this.#judge(found);
    if (this.rejectedRoles === undefined) return this.#stopRebuild();
    if (this.#isPrimary && isClosed && found.isComplete && this.#running === undefined) this.#rebuildIfDue(found);
  }

  #rebuildIfDue(found: Findings): void {
    const nowMs = this.#options.clock.bootMs();
    this.#closedSinceMs ??= nowMs;
    const mayHandOver = this.#prefersHandover() && this.#context?.hasSuccessor !== false;
    if (nowMs >= Math.max(this.#retryMs, mayHandOver ? this.#closedSinceMs + HANDOVER_MS : 0))
      void this.#rebuild(found);
  }

  #judge(found: Findings): void {
    const before = this.#record;
    const context = this.#context ?? { isEnabled: true, hasSuccessor: false };
    const role = this.#isServing ? 'serving' : this.#isPrimary ? 'primary' : 'standby';
    const memory = judgeCollations(before, found, context, role);
    this.#judged = found;
    if (found.isComplete) this.#isServing = this.#isPrimary && !memory.needsReindex;
    this.#watch.expectChange(memory.needsReindex && isRebuiltFor(found, context));
    this.#keep({ ...memory, roles: found.roles, directory: this.#directory ?? before?.directory ?? '' });
  }

  /** The indexes are untouched, and either their rebuild cannot begin, or this member was the primary already when its host changed. */
  #prefersHandover(): boolean {
    const [record, found] = [this.#record, this.#watch.findings];
    if (found?.isComplete !== true || this.#progress !== undefined || found.used.some(isMarked)) return false;
    if (this.#failure !== undefined) return true;
    return record?.wasPrimary === true && differIn(record.providers, found.libraries, record.own);
  }

  async #rebuild({ major, libraries }: Findings): Promise<void> {
    const options = this.#options;
    const running = new AbortController();
    let shownMs = -Infinity;
    const progress = (text: string): void => {
      if (running.signal.aborted || options.clock.bootMs() - shownMs < PROGRESS_MS) return;
      shownMs = options.clock.bootMs();
      if (this.#progress === undefined) this.#failure = undefined;
      this.#progress = text;
    };
    this.#running = running;
    const failure = await rebuildIndexes({ options, major, libraries, signal: running.signal, progress }).then(
      () => undefined,
      (error: unknown) => REPLICATION_ERRORS.reindexFailed({ reason: reasonOf(error) }),
    );
    if (running.signal.aborted) return;
    if (failure !== undefined && failure.message !== this.#failure) options.note?.(withHint(failure), 'ERROR');
    this.#failure = failure?.message;
    this.#running = undefined;
    this.#retryMs = options.clock.bootMs() + RETRY_MS;
    this.#watch.readAgain();
  }

  #stopRebuild(): void {
    this.#running?.abort();
    this.#running = undefined;
    this.#progress = undefined;
    this.#failure = undefined;
    this.#closedSinceMs = undefined;
  }

  #keep(record: CollationRecord): void {
    const { note, memberName: member } = this.#options;
    const wasNeeded = this.#record?.needsReindex === true;
    this.#record = record;
    if (record.needsReindex && !wasNeeded) note?.(withHint(REPLICATION_ERRORS.reindexNeeded({ member })), 'WARNING');
    if (wasNeeded && !record.needsReindex) note?.('the indexes on text no longer need a rebuild on this member');
    if (!this.#isSaving) void this.#save();
  }

  /** A write that fails is repeated after the next check. */
  async #save(): Promise<void> {
    this.#isSaving = true;
    try {
      while (this.#record !== undefined && !isDeepStrictEqual(this.#record, this.#saved)) {
        const record = this.#record;
        await writeCollationRecord(this.#options, record);
        this.#saved = record;
      }
    } catch (error) {
      this.#options.note?.(`could not record the collation libraries: ${reasonOf(error)}`, 'WARNING');
    }
    this.#isSaving = false;
  }
}

/** The primary has rebuilt the indexes with this member's libraries, so only replay is missing. */
function isRebuiltFor({ libraries }: Findings, { primary }: CollationContext): boolean {
  return (
    primary?.state === 'matching' &&
    primary.libraries !== undefined &&
    !differIn(PROVIDERS, libraries, primary.libraries)
  );
}

/** The version that a new process gets. Undefined without the GNU C library. */
async function installedLibc(deadline: Deadline): Promise<string | undefined> {
  const run = { program: 'getconf', args: ['GNU_LIBC_VERSION'], runAs: undefined, inherits: true, deadline } as const;
  return /^glibc (\S+)/.exec((await askProgram(run)) ?? '')?.[1];
}
