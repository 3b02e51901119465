import { isDeepStrictEqual } from 'node:util';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { MissingVolume } from '../../../core/model/fitness.ts';
import { jobHas } from '../../../core/model/job-kinds.ts';
import type { Job } from '../../../core/model/job.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { REPLICATION_ERRORS } from '../../../errors/replication.ts';
import { type Deadline, deadlineIn, pause, within } from '../../../system/deadline.ts';
import { OneAtATime } from '../../../system/one-at-a-time.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { inspectMounts, inspectVolumes, type TablespaceChange, WAL } from './inspect-volumes.ts';
import { tablespaceChanges } from './tablespace-changes.ts';
import { readVolumes, type Volume, writeVolumes } from './volume-record.ts';

const EVERY_MS = { running: 5_000, stopped: 1_000, noCluster: 1_000 } as const;
/** A running server may be dropping a tablespace, so a second look must agree. */
const CONFIRM_MS = 1_000;
const READ_WAL_MS = 600_000;

type Phase = keyof typeof EVERY_MS;

/** Checks in the background that the tablespaces and the WAL directory are present. No observation waits for it. */
export class VolumeWatch {
  readonly #options: PostgresOptions;
  readonly #binDir: () => string | undefined;
  readonly #onChange: () => void;
  readonly #turns = new OneAtATime();
  readonly #closed = new AbortController();
  #volumes: readonly Volume[] = [];
  #missing: readonly MissingVolume[] = [];
  #changes: ReturnType<typeof tablespaceChanges> | undefined;
  #phase: Phase | undefined;
  #checkedPhase: Phase | undefined;
  #isBusy = false;
  #dueMs = 0;
  #failure: string | undefined;

  constructor(options: PostgresOptions, binDir: () => string | undefined, onChange: () => void) {
    this.#options = options;
    this.#binDir = binDir;
    this.#onChange = onChange;
  }

  get missing(): readonly MissingVolume[] {
    return this.#missing;
  }

  /** A member that is known to have everything in its data directory does not wait for the check. */
  get isChecking(): boolean {
    if (this.#phase === 'running' || this.#phase === this.#checkedPhase) return false;
    return this.#checkedPhase === undefined || this.#volumes.length > 0;
  }

  get tablespaces(): readonly string[] {
    return this.#volumes.filter(({ name }) => name !== WAL).map(({ path }) => path);
  }

  /** Call it with each observation, unless a job is changing the data directory. */
  consider(phase: Phase): void {
    if (phase !== this.#phase) {
      this.#changes = undefined;
      if (phase === 'running') this.#missing = [];
    }
    this.#phase = phase;
    const isDue = phase !== this.#checkedPhase || this.#options.clock.bootMs() >= this.#dueMs;
    if (isDue && !this.#isBusy) void this.#refresh(phase);
  }

  /** Looks again, because the decision for the job may rest on a check from before the volume was lost. */
  async assertReadyFor(job: Job, deadline: Deadline): Promise<void> {
    if (job.kind === 'clone' || job.kind === 'setAside') await this.assertMounted(deadline);
    else if (jobHas(job, 'startsServer') || job.kind === 'recoverCrash' || job.kind === 'rewind')
      await this.#assertPresent('stopped', deadline);
  }

  /** Throws if a new copy would be written to a bare mount point. */
  assertMounted(deadline: Deadline): Promise<void> {
    return this.#assertPresent('noCluster', deadline);
  }

  close(): void {
    this.#closed.abort();
  }

  async #assertPresent(phase: Phase, deadline: Deadline): Promise<void> {
    const [missing] = await this.#inspect(phase, deadline);
    if (missing !== undefined) throw new JobFailure(REPLICATION_ERRORS.volumeMissing({ detail: missing.detail }));
  }

  async #refresh(phase: Phase): Promise<void> {
    const { clock } = this.#options;
    const deadline = deadlineIn(clock, READ_WAL_MS, this.#closed.signal);
    const before = this.#missing;
    this.#isBusy = true;
    try {
      let missing = await this.#inspect(phase, deadline);
      if (phase === 'running' && missing.length > before.length) {
        await pause(CONFIRM_MS, deadline);
        missing = await this.#inspect(phase, deadline);
      }
      if (phase === this.#phase) this.#missing = missing;
    } catch (error) {
      this.#report(error);
    }
    const wasAwaited = this.isChecking;
    this.#checkedPhase = phase;
    this.#isBusy = false;
    this.#dueMs = clock.bootMs() + EVERY_MS[phase];
    if (wasAwaited || !isDeepStrictEqual(before, this.#missing)) this.#onChange();
  }

  async #inspect(phase: Phase, deadline: Deadline): Promise<readonly MissingVolume[]> {
    const found = await within(
      this.#turns.run(() => this.#inspectAndRecord(phase), deadline),
      deadline,
    );
    if (found !== undefined) return found.value;
    throw new JobFailure(
      deadline.signal.aborted ? POSTGRES_ERRORS.cancelled() : POSTGRES_ERRORS.fileSystemUnresponsive(),
    );
  }

  async #inspectAndRecord(phase: Phase): Promise<readonly MissingVolume[]> {
    const place = this.#options;
    const recorded = await readVolumes(place);
    const inspection = {
      place,
      recorded,
      isRunning: phase === 'running',
      changeOf: (oid: string) => this.#changeOf(oid),
    };
    const findings = await (phase === 'noCluster' ? inspectMounts(inspection) : inspectVolumes(inspection));
    this.#volumes = findings.flatMap(({ volume }) => volume ?? []);
    if (!isDeepStrictEqual(recorded, this.#volumes))
      await writeVolumes(place, this.#volumes).catch((error: unknown) => this.#report(error));
    return findings.flatMap(({ missing }) => missing ?? []);
  }

  /** The WAL is read once while the server is down, and only if a tablespace lacks its directory. */
  async #changeOf(oid: string): Promise<TablespaceChange> {
    const binDir = this.#binDir();
    if (binDir === undefined) return undefined;
    const deadline = deadlineIn(this.#options.clock, READ_WAL_MS, this.#closed.signal);
    this.#changes ??= tablespaceChanges(this.#options, binDir, deadline);
    return (await this.#changes).get(oid);
  }

  #report(error: unknown): void {
    const failure = reasonOf(error);
    if (failure !== this.#failure && !this.#closed.signal.aborted)
      this.#options.note?.(`could not check the tablespaces and the WAL directory: ${failure}`, 'WARNING');
    this.#failure = failure;
  }
}
