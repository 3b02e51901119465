import { isDeepStrictEqual } from 'node:util';
import { reasonOf } from '../../../core/basics/thrown.ts';
import {
  type CollationContext,
  differIn,
  hasChangedOn,
  isMarked,
  judgeCollations,
  newProviders,
  PROVIDERS,
} from '../../../core/model/collations.ts';
import { gateStep, type GateStep } from '../../../core/model/collation-gate.ts';
import type { PostmasterId, SqlStatus, StandbyStatus } from '../../../core/model/local-postgres.ts';
import { sizeText } from '../../../core/model/units.ts';
import type { Concern, LocalFitness } from '../../../core/model/fitness.ts';
import { REPLICATION_ERRORS } from '../../../errors/replication.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { isSameProcess } from '../../../system/process-table.ts';
import { askProgram } from '../../../system/run-program.ts';
import { directoryVersion } from '../../access/data/data-directory.ts';
import type { CompatibilityWatch, Findings } from '../../observe/fitness/compatibility-watch.ts';
import { identityOf } from '../../observe/fitness/volume-record.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { withHint } from '../../access/base/problems.ts';
import { type CollationRecord, readCollationRecord, writeCollationRecord } from './collation-record.ts';
import { areWorkersStopped } from '../../access/conf/closed-primary.ts';
import { PromotionCheck } from './promotion-check.ts';
import { acceptVersions, rebuildIndexes } from './rebuild.ts';
import { RebuildAttempts } from './rebuild-attempts.ts';
import { Survey } from './survey.ts';

/** How long a rebuilt primary stays closed for the restart that starts its workers. That needs etcd, for example. */
const OPENING_MS = 10_000;
/** How long a primary that was upgraded in place waits for a matching member to take over. */
const HANDOVER_MS = 60_000;

/** Tracks whether this member's indexes need a rebuild, and runs it once the member is a closed primary. */
export class CollationProtection {
  readonly #options: PostgresOptions;
  readonly #watch: CompatibilityWatch;
  readonly #survey: Survey;
  readonly #attempts: RebuildAttempts;
  #record: CollationRecord | undefined;
  #saved: CollationRecord | undefined;
  #isSaving = false;
  #context: CollationContext | undefined;
  #judged: Findings | undefined;
  #directory: string | undefined;
  #isPrimary = false;
  #isServing = false;
  /** The last start ended a rebuild. Replicas with the old libraries must not lose sight of the new ones meanwhile. */
  #isReopened = false;
  #closedSinceMs: number | undefined;
  #clearedMs = -Infinity;
  #promotion: PromotionCheck | undefined;
  #server: { readonly postmaster: PostmasterId; readonly areWorkersStopped: boolean } | undefined;
  /** What getconf said before the last start. */
  #libc: string | undefined;

  constructor(options: PostgresOptions, watch: CompatibilityWatch, onChange: () => void) {
    this.#options = options;
    this.#watch = watch;
    this.#attempts = new RebuildAttempts(options, () => watch.readAgain());
    this.#survey = new Survey(options, () => {
      this.#judged = undefined;
      onChange();
    });
    this.#record = readCollationRecord(options);
    this.#saved = this.#record;
  }

  /** The roles that a primary must reject. Undefined if it may be open. */
  get rejectedRoles(): readonly string[] | undefined {
    return this.#record?.needsReindex === true && this.#context?.isEnabled !== false ? this.#record.roles : undefined;
  }

  /** This member holds the leader lock. */
  get isElected(): boolean {
    return this.#context?.ownTerm !== undefined;
  }

  get hasNewLibrary(): boolean {
    return this.#record?.hasNewLibrary === true;
  }

  /** Applications that were let in now would lose their connections in the restart. */
  get awaitsRestart(): boolean {
    return this.#step() === 'startWorkers' && this.#options.clock.bootMs() - this.#clearedMs < OPENING_MS;
  }

  /** Adds the need for a rebuild to the other concerns. */
  report(concerns: readonly Concern[]): Pick<LocalFitness, 'concerns' | 'sortLibraries' | 'prefersHandover' | 'gate'> {
    const { progress, failure } = this.#attempts;
    const gate = this.#step();
    if (this.rejectedRoles !== undefined)
      return {
        concerns: [...concerns, { kind: 'reindex', detail: failure ?? progress ?? this.#sizeText() }],
        sortLibraries: progress === undefined ? undefined : this.#watch.findings?.libraries,
        prefersHandover: this.#prefersHandover(),
        gate,
      };
    // Replicas ignore the libraries of a primary that reports a mismatch.
    const isRecording = this.#isServing && this.hasNewLibrary;
    return {
      concerns: concerns.filter(({ kind }) => kind !== 'collation' || !isRecording),
      sortLibraries:
        this.#isServing || (this.#isReopened && this.#record?.wasPrimary === true) ? this.#record?.own : undefined,
      gate,
    };
  }

  noteCluster(context: CollationContext): void {
    if (isDeepStrictEqual(context, this.#context)) return;
    const isNewPrimary = context.primary !== undefined && !isDeepStrictEqual(context.primary, this.#context?.primary);
    if (isNewPrimary && (this.rejectedRoles !== undefined || this.hasNewLibrary)) this.#watch.readAgain();
    if (context.ownTerm !== this.#context?.ownTerm) this.#promotion = undefined;
    this.#context = context;
    this.#judged = undefined;
  }

  /** Assumes that a rebuild is needed if the C library has changed, or if data from before a rebuild may have been restored. */
  async beforeStart(deadline: Deadline): Promise<void> {
    const wereWorkersStopped = this.#server?.areWorkersStopped === true;
    this.#isReopened = this.#isServing && wereWorkersStopped;
    this.noteRole(false);
    this.#watch.forget();
    this.#survey.forget();
    const { dataDir } = this.#options;
    const record = this.#record;
    this.#directory = await identityOf(dataDir);
    if (record === undefined || record.providers.length === 0) return;
    const major = (await directoryVersion(dataDir)) ?? 0;
    const mayBeOld = this.#directory !== record.directory && hasChangedOn(major, record);
    const before = this.#libc;
    const libc = await installedLibc(deadline);
    this.#libc = libc;
    // The restart that opens a primary must not close it again, even if PostgreSQL uses another C library than getconf.
    const isChecked = libc === before && wereWorkersStopped;
    if (mayBeOld || (!isChecked && differIn(record.providers, { c: libc }, record.own)))
      this.#keep({ ...record, needsReindex: true });
  }

  /** A server that has stopped is no primary either. */
  noteRole(isPrimary: boolean): void {
    if (isPrimary === this.#isPrimary) return;
    // After a promotion by hand, the last survey may lack an index.
    if (this.#promotion?.isOver !== true && this.#survey.result?.isAffected === false) this.#survey.forget();
    this.#isPrimary = isPrimary;
    this.#isServing = false;
    this.#judged = undefined;
    this.#stopRebuild();
    if (this.rejectedRoles !== undefined) this.#watch.readAgain();
  }

  /** Call it whenever the server has answered. `isClosed`: its files reject the applications. */
  consider(status: SqlStatus, isClosed: boolean): void {
    if (status.kind === 'standby') this.#checkForPromotion(status);
    const found = this.#watch.findings;
    if (found === undefined) return;
    if (found !== this.#judged) this.#judge(found);
    this.#surveyIfDue(found);
    if (this.rejectedRoles === undefined && !this.hasNewLibrary) this.#stopRebuild();
    else if (found.isComplete && this.#isServing) this.#attempts.startIfDue(acceptVersions, found);
    else if (found.isComplete && this.#isPrimary && isClosed) this.#rebuildIfDue(found);
  }

  /** Call it whenever the server has answered, even during a job. */
  noteServer(postmaster: PostmasterId): void {
    if (isSameProcess(postmaster, this.#server?.postmaster)) return;
    this.#server = { postmaster, areWorkersStopped: areWorkersStopped(postmaster) };
    this.#promotion = undefined;
    this.#survey.forget();
  }

  #checkForPromotion(status: StandbyStatus): void {
    if (!this.isElected || this.#step() !== 'check') return;
    const nowMs = this.#options.clock.bootMs();
    this.#promotion ??= new PromotionCheck(this.#survey, () => this.#watch.readAgain(), nowMs);
    this.#promotion.advance(status, nowMs);
    if (!this.#promotion.isOver || this.#survey.result !== undefined || this.#record?.hasNewLibrary !== true) return;
    this.#keep({ ...this.#record, needsReindex: true });
  }

  #step(): GateStep | undefined {
    if (this.#server === undefined) return undefined;
    return gateStep({
      role: this.#isPrimary ? 'primary' : this.isElected ? 'elected' : 'standby',
      needsReindex: this.rejectedRoles !== undefined,
      isUncertain: this.#isUncertain(),
      areWorkersStopped: this.#server.areWorkersStopped,
    });
  }

  #isUncertain(): boolean {
    const record = this.#record;
    const found = this.#watch.findings;
    if (record === undefined || this.#context?.isEnabled === false || this.#promotion?.isOver === true) return false;
    if (record.needsReindex) return this.#survey.result?.isAffected !== true;
    if (this.hasNewLibrary) return true;
    // Only a running server knows the version of ICU.
    if (found === undefined) return record.providers.includes('i');
    return !found.isComplete && differIn(record.providers, found.libraries, record.own);
  }

  #sizeText(): string {
    const bytes = this.#survey.result?.bytes;
    return bytes === undefined ? 'the size of the rebuild is not known yet' : `about ${sizeText(bytes)} to rebuild`;
  }

  #surveyIfDue(found: Findings): void {
    if (this.#record?.hasNewLibrary !== true) return this.#survey.forget();
    const isFinal = this.#isPrimary ? this.#survey.result !== undefined : this.#promotion?.isOver === true;
    if (!isFinal && found.isComplete) this.#survey.consider(found.major, newProviders(this.#record, found));
  }

  #rebuildIfDue(found: Findings): void {
    // The survey decides whether a handover is worthwhile.
    if (this.#survey.result === undefined) return;
    const nowMs = this.#options.clock.bootMs();
    this.#closedSinceMs ??= nowMs;
    const mayHandOver = this.#prefersHandover() && this.#context?.hasSuccessor !== false;
    if (!mayHandOver || nowMs >= this.#closedSinceMs + HANDOVER_MS) this.#attempts.startIfDue(rebuildIndexes, found);
  }

  #judge(found: Findings): void {
    const before = this.#record;
    const context = this.#context ?? { isEnabled: true, hasSuccessor: false };
    const role = this.#isServing ? 'serving' : this.#isPrimary ? 'primary' : 'standby';
    const memory = judgeCollations(before, { ...found, isAffected: this.#survey.result?.isAffected }, context, role);
    this.#judged = found;
    if (found.isComplete) this.#isServing = this.#isPrimary && !memory.needsReindex;
    this.#watch.expectChange(memory.hasNewLibrary === true && isRebuiltFor(found, context));
    this.#keep({ ...memory, roles: found.roles, directory: this.#directory ?? before?.directory ?? '' });
  }

  /** The indexes are untouched, and either their rebuild cannot begin, or this member was the primary already when its host changed. */
  #prefersHandover(): boolean {
    const record = this.#record;
    const found = this.#watch.findings;
    const { progress, failure } = this.#attempts;
    if (found?.isComplete !== true || progress !== undefined || found.used.some(isMarked)) return false;
    if (failure !== undefined) return true;
    if (this.#survey.result?.isAffected !== true) return false;
    return record?.wasPrimary === true && differIn(record.providers, found.libraries, record.own);
  }

  #stopRebuild(): void {
    this.#attempts.stop();
    this.#closedSinceMs = undefined;
  }

  #keep(record: CollationRecord): void {
    const { note, memberName: member } = this.#options;
    const wasNeeded = this.#record?.needsReindex === true;
    this.#record = record;
    if (record.needsReindex && !wasNeeded) note?.(withHint(REPLICATION_ERRORS.reindexNeeded({ member })), 'WARNING');
    if (wasNeeded && !record.needsReindex) {
      note?.('the indexes on text no longer need a rebuild on this member');
      this.#clearedMs = this.#options.clock.bootMs();
    }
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
