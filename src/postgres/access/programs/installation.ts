import type { Job } from '../../../core/model/job.ts';
import type { DataDirectory } from '../../../core/model/local-postgres.ts';
import { unknownVersionProblem } from '../../../core/basics/major-versions.ts';
import { REPLICATION_ERRORS } from '../../../errors/replication.ts';
import { atMost, type Deadline, remainingMs } from '../../../system/deadline.ts';
import { OneAtATime } from '../../../system/one-at-a-time.ts';
import { configMoveOf, readUpgradeFile, type UpgradeFile } from '../../../system/upgrade-file.ts';
import { directoryVersion } from '../data/data-directory.ts';
import { JobFailure } from '../base/job-failure.ts';
import type { PostgresOptions } from '../base/options.ts';
import { reasonWithHint, withHint } from '../base/problems.ts';
import { type Binaries, type BinariesFound, findBinaries, findMemberBinaries } from './binaries.ts';

type Held = Extract<DataDirectory, { kind: 'unreadable' }>;

interface Reading {
  readonly file?: UpgradeFile;
  /** The version of the data, or of the cluster if there is no data. Undefined on a member that was never upgraded. */
  readonly major?: number;
  readonly held?: Held | undefined;
}

/** The programs that the agent runs. While PostgreSQL is stopped, a major upgrade may change them, or hold the data directory. */
export class Installation {
  readonly #options: PostgresOptions;
  readonly #reads = new OneAtATime();
  #reading: Reading | undefined;
  #found: { readonly major: number | undefined; readonly result: BinariesFound } | undefined;

  constructor(options: PostgresOptions) {
    this.#options = options;
  }

  get known(): Binaries | undefined {
    return this.#found?.result.kind === 'found' ? this.#found.result.binaries : undefined;
  }

  /** Call it before looking at the data directory, which is complete only once the hold has ended. */
  async find(isRunning: boolean, deadline: Deadline): Promise<BinariesFound | Held> {
    if (!isRunning || this.#reading === undefined) {
      // A disk that does not respond cannot change either.
      const read = await this.#reads.run(() => this.#read(), atMost(deadline, remainingMs(deadline) / 2));
      this.#reading = read?.value ?? this.#reading;
    }
    const { held, major } = this.#reading ?? {};
    return held !== undefined && !isRunning ? held : this.#binariesOf(major, deadline);
  }

  /** Throws JobFailure. A clone may overwrite data of another version. */
  async forJob({ kind }: Job, isRunning: boolean, deadline: Deadline): Promise<Binaries> {
    const found = await this.find(isRunning, deadline);
    if (found.kind === 'unreadable')
      throw new JobFailure(REPLICATION_ERRORS.dataDirectoryUnreadable({ detail: found.why }));
    const wanted = kind === 'clone' ? await this.#binariesOf(this.#reading?.file?.major, deadline) : found;
    if (wanted.kind === 'missing') throw new JobFailure(wanted.problem);
    return wanted.binaries;
  }

  async #binariesOf(major: number | undefined, deadline: Deadline): Promise<BinariesFound> {
    if (this.#found?.result.kind === 'found' && this.#found.major === major) return this.#found.result;
    const options = this.#options;
    const result = await (major === undefined
      ? findBinaries(options, deadline)
      : findMemberBinaries(options, deadline, major));
    this.#found = { major, result };
    const problem = result.kind === 'found' ? unknownVersionProblem(result.binaries.majorVersion) : undefined;
    if (problem !== undefined) options.note?.(withHint(problem), 'WARNING');
    return result;
  }

  async #read(): Promise<Reading> {
    const { dataDir } = this.#options;
    try {
      const file = await readUpgradeFile(dataDir);
      if (file === undefined) return {};
      const move = configMoveOf(dataDir, file);
      if (move !== undefined) this.#options.onConfigMove?.(move);
      const held = file.hold && ({ kind: 'unreadable', why: 'a major upgrade holds it', hold: file.hold } as const);
      return { file, held, major: (await directoryVersion(dataDir)) ?? file.major };
    } catch (error) {
      return { held: { kind: 'unreadable', why: reasonWithHint(error) } };
    }
  }
}
