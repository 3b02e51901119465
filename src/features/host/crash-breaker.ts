// Keeps background work from crashing a server twice. Standbys have the same data and extensions, so the record is in etcd.
import { createHash } from 'node:crypto';
import { z } from 'zod';
import type { Shape } from '../../client/endpoint.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import { HOST_ERRORS } from '../../errors/features/host.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { problemFields } from '../../errors/problem.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import type { Crash } from '../../postgres/observe/health/crash-record.ts';
import type { FailedBackend } from '../../postgres/access/base/sql-failure.ts';
import { SqlFailure } from '../../postgres/access/base/sql-failure.ts';
import { type BackgroundWork, type CrashBreaker, SUSPENDED_WORK, type SuspendedWork } from '../background-work.ts';
import type { FeatureKeys } from '../feature.ts';

export interface BreakerParts {
  readonly member: string;
  readonly clock: Pick<Clock, 'after' | 'bootMs' | 'wallAt'>;
  readonly log: Log;
  readonly keys: Pick<FeatureKeys, 'get' | 'list' | 'read' | 'update'>;
  readonly hasReadEtcd: () => boolean;
  /** The crashes that the agent has found in the server's log. */
  readonly crashes: () => Promise<readonly Crash[]>;
}

/** `deaths` counts the consecutive attempts during which the server died. Without proof of the cause, it takes two. */
const RECORD = SUSPENDED_WORK.extend({ version: z.literal(1), deaths: z.number(), is_suspended: z.boolean() });
type WorkRecord = Shape<typeof RECORD>;

interface Failure extends FailedBackend {
  readonly work: BackgroundWork;
  /** Including this attempt. */
  readonly deaths: number;
  readonly bootMs: number;
  readonly wallMs: number;
  /** The work waits for the verdict. */
  readonly isSuspect: boolean;
}

const PREFIX = 'crashes/';
const DEATHS_MAX = 2;
const DEATH_COUNTS_MS = 86_400_000;
const CHECK_MS = 500;
/** The agent reads the server's log every 2 s. */
const VERDICT_MS = 10_000;
/** A process that dumps core is reported long after its statement has timed out. */
const WATCH_MS = 120_000;
const FAILURES_MAX = 200;
/** Work on a table that lasts this long counts as a death until it ends, in case it takes the machine down with it. */
const LONG_WORK_MS = 5_000;
/** The usual SQLSTATEs of a PANIC. Its severity is translated. */
const MAY_BE_PANIC = /^(XX|58|53100)/;

export class SharedCrashBreaker implements CrashBreaker {
  readonly #parts: BreakerParts;
  /** By id, the changes that etcd does not have yet. */
  readonly #unsaved = new Map<string, { readonly record: WorkRecord | undefined }>();
  #failures: readonly Failure[] = [];
  #isChecking = false;

  constructor(parts: BreakerParts) {
    this.#parts = parts;
  }

  async run<T>(work: BackgroundWork, action: () => Promise<T>): Promise<T> {
    const before = this.#record(work);
    const deaths = this.#deathsOf(work) + 1;
    if (deaths > DEATHS_MAX && before?.is_suspended === false) this.#suspend(before);
    this.#assertAllowed(work);
    const mark = (): void => this.#store(idOf(work), this.#recordOf(work, deaths));
    const cancelMark = work.table && this.#parts.clock.after(LONG_WORK_MS, mark);
    try {
      const result = await action();
      for (const each of [work, loginFor(work)]) this.#forgive(each);
      return result;
    } catch (error) {
      if (work.table !== undefined) this.#store(idOf(work), before);
      if (error instanceof SqlFailure && error.backend !== undefined) this.#watch(work, error.backend, error.code);
      throw error;
    } finally {
      cancelMark?.();
    }
  }

  isSuspended(work: BackgroundWork): boolean {
    return this.#record(work)?.is_suspended === true;
  }

  list(): readonly SuspendedWork[] | undefined {
    const stored = this.#parts.keys.list(PREFIX).map(({ key }) => key.slice(PREFIX.length));
    const records = [...new Set([...stored, ...this.#unsaved.keys()])].flatMap((id) => this.#recordAt(id) ?? []);
    const suspended = records.filter((each) => each.is_suspended).map((each) => SUSPENDED_WORK.parse(each));
    return suspended.length > 0 || this.#parts.hasReadEtcd() ? suspended : undefined;
  }

  async retry(id: string): Promise<SuspendedWork | undefined> {
    const { keys } = this.#parts;
    const record = this.#unsaved.get(id)?.record ?? RECORD.safeParse((await keys.read(PREFIX + id))?.value).data;
    if (record?.is_suspended !== true) return undefined;
    await keys.update(PREFIX + id, () => undefined);
    this.#unsaved.delete(id);
    return SUSPENDED_WORK.parse(record);
  }

  get #wallMs(): number {
    return Date.parse(this.#parts.clock.wallAt());
  }

  #record(work: BackgroundWork): WorkRecord | undefined {
    return this.#recordAt(idOf(work));
  }

  #recordAt(id: string): WorkRecord | undefined {
    const value = this.#parts.keys.get(PREFIX + id)?.value;
    const stored = value && RECORD.safeParse(value).data;
    return stored?.is_suspended === true ? stored : (this.#unsaved.get(id) ?? { record: stored }).record;
  }

  #recordOf(work: BackgroundWork, deaths: number): WorkRecord {
    const origin = { member: this.#parts.member, at_ms: this.#wallMs };
    return { version: 1, id: idOf(work), work: workText(work), ...origin, deaths, is_suspended: false };
  }

  #deathsOf(work: BackgroundWork): number {
    const record = this.#record(work);
    return record !== undefined && Math.abs(this.#wallMs - record.at_ms) < DEATH_COUNTS_MS ? record.deaths : 0;
  }

  #assertAllowed(work: BackgroundWork): void {
    for (const each of [work, loginFor(work)]) {
      const record = this.#record(each);
      if (record?.is_suspended === true) throw new KornakError(HOST_ERRORS.workSuspended(record));
      if (this.#failures.some((failure) => failure.isSuspect && idOf(failure.work) === idOf(each)))
        throw new KornakError(HOST_ERRORS.workDelayed({ work: workText(each) }));
    }
  }

  /** Work that runs on all members at once can succeed on one while it crashes another. */
  #forgive(work: BackgroundWork): void {
    const record = this.#record(work);
    if (record?.is_suspended === false && (work.table !== undefined || record.member === this.#parts.member))
      this.#store(record.id, undefined);
  }

  #suspend(record: WorkRecord): void {
    if (this.#recordAt(record.id)?.is_suspended === true) return;
    const problem = HOST_ERRORS.workSuspended(record);
    this.#parts.log.log('WARNING', problem.message, problemFields(problem));
    this.#store(record.id, { ...record, is_suspended: true });
  }

  /** A session's later failure replaces its earlier one, which it has survived. */
  #watch(failed: BackgroundWork, backend: FailedBackend, code = ''): void {
    const work = backend.pid === undefined ? loginFor(failed) : failed;
    const times = { bootMs: this.#parts.clock.bootMs(), wallMs: this.#wallMs };
    const isSuspect = backend.isLost || MAY_BE_PANIC.test(code);
    if (backend.pid === undefined && !isSuspect) return;
    const others = this.#failures.filter(({ pid }) => pid === undefined || pid !== backend.pid);
    const failure = { ...backend, ...times, work, isSuspect, deaths: this.#deathsOf(work) + 1 };
    this.#failures = [...others, failure].slice(-FAILURES_MAX);
    this.#checkLater();
  }

  #store(id: string, record: WorkRecord | undefined): void {
    const known = this.#recordAt(id);
    if (known?.is_suspended === true || JSON.stringify(known) === JSON.stringify(record)) return;
    this.#unsaved.set(id, { record });
    this.#checkLater(0);
  }

  /** One timer runs while a failure is watched or a change is unsaved. */
  #checkLater(delayMs = CHECK_MS): void {
    if (this.#isChecking || (this.#failures.length === 0 && this.#unsaved.size === 0)) return;
    this.#isChecking = true;
    this.#parts.clock.after(delayMs, () => void this.#check());
  }

  async #check(): Promise<void> {
    const failed =
      (what: string) =>
      (error: unknown): [] => {
        this.#parts.log.log('DEBUG', `could not ${what}; will retry: ${reasonOf(error)}`);
        return [];
      };
    const failures = this.#failures;
    const crashes = failures.length === 0 ? [] : await this.#parts.crashes().catch(failed('read the crashes'));
    const verdicts = new Map(failures.map((failure) => [failure, this.#judge(failure, crashes)]));
    this.#failures = this.#failures.flatMap((failure) => verdicts.get(failure) ?? failure);
    await this.#save().catch(failed('store the record of a crash in etcd'));
    this.#isChecking = false;
    this.#checkLater();
  }

  /** Returns the failure if it still has to be watched. */
  #judge(failure: Failure, crashes: readonly Crash[]): readonly Failure[] {
    const { work, pid, deaths, wallMs, isLost, isSuspect } = failure;
    const ageMs = this.#parts.clock.bootMs() - failure.bootMs;
    const recent = crashes.filter((crash) => crash.at_ms >= wallMs - VERDICT_MS);
    if (recent.some((crash) => crash.pid === pid)) {
      this.#suspend(this.#recordOf(work, deaths));
      return [];
    }
    if (!isSuspect || ageMs < VERDICT_MS) return ageMs < WATCH_MS ? [failure] : [];
    // A login has no process ID yet, and can be lost for many reasons. A lost statement is explained if another process has crashed.
    const isCounted = pid === undefined ? recent.some(couldBeLogin) : isLost && recent.length === 0;
    if (isCounted && deaths >= DEATHS_MAX) this.#suspend(this.#recordOf(work, deaths));
    else if (isCounted) this.#store(idOf(work), this.#recordOf(work, deaths));
    return pid === undefined ? [] : [{ ...failure, isSuspect: false }];
  }

  async #save(): Promise<void> {
    for (const [id, change] of this.#unsaved) {
      await this.#parts.keys.update(PREFIX + id, (stored) =>
        stored?.['is_suspended'] === true ? stored : change.record,
      );
      if (this.#unsaved.get(id) === change) this.#unsaved.delete(id);
    }
  }
}

/** A recovery or a checkpointer that keeps crashing also ends logins. PostgreSQL 18 has the second name. */
function couldBeLogin({ process, statement }: Crash): boolean {
  return ['server process', 'client backend'].includes(process) && statement === undefined;
}

/** A damaged catalog can crash a login. That concerns all work in its database. */
function loginFor({ database }: BackgroundWork): BackgroundWork {
  return { task: 'all background work', database };
}

/** A table keeps its id when it is renamed. */
function idOf({ task, database, table }: BackgroundWork): string {
  return createHash('sha256')
    .update(JSON.stringify([task, database, table?.oid]))
    .digest('hex')
    .slice(0, 10);
}

function workText({ task, database, table }: BackgroundWork): string {
  return `${task}${table === undefined ? '' : ` of ${table.name}`}${database === undefined ? '' : ` in database ${database}`}`;
}
