import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';

import { type Result, succeeded } from '../../../core/basics/result.ts';
import type { DataDirectory } from '../../../core/model/local-postgres.ts';
import { type ControlFile, readControlData } from '../formats/control-data.ts';
import { decodeControlFile } from '../formats/control-file.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { isForeignEntry } from '../../disk/look.ts';
import type { DirectoryFacts } from '../../disk/protocol.ts';
import { type PostgresOptions, programIn } from '../base/options.ts';
import { keptFrom, unfinishedFrom } from './unfinished-mark.ts';
import { endBeforeSwitch, previousRecord, recordEnd } from '../formats/wal-segments.ts';
import { exists } from '../../../system/write-file.ts';

/** While the server is running, pg_control is reread only this often. */
export const CONTROL_FRESH_MS = 5_000;
const FILE_CLOCK_TICK_MS = 50;
const ENTRIES_SHOWN = 5;

interface CachedControl {
  /** The file's modification time, unless that was too recent to identify its contents. */
  readonly writtenMs: number | undefined;
  readonly askedMs: number;
  readonly file: ControlFile;
}

/** Reports the state of the data directory. Reads pg_control only if it has changed. */
export class DataDirectoryReader {
  readonly #options: PostgresOptions;
  #last: CachedControl | undefined;
  /** The cluster for which decoding pg_control has given the same result as pg_controldata. */
  #systemId: string | undefined;

  constructor(options: PostgresOptions) {
    this.#options = options;
  }

  /**
   * A result younger than `freshWithinMs` is reused even if pg_control has changed; a busy standby writes it
   * constantly.
   */
  async read(facts: DirectoryFacts, binDir: string, freshWithinMs: number, deadline: Deadline): Promise<DataDirectory> {
    const { entries, unfinished, controlMs, hasSignal, hasBackupLabel } = facts;
    if (entries.length === 0 || keptFrom(unfinished ?? '') !== undefined) return { kind: 'empty' };
    if (unfinished !== undefined) return { kind: 'unfinished', work: unfinishedFrom(unfinished) };
    if (controlMs === undefined) return { kind: 'foreign', what: describe(this.#options.dataDir, entries) };
    const file = await this.#controlOf(controlMs, binDir, freshWithinMs, deadline);
    if (file.kind === 'failed') return { kind: 'unreadable', why: file.why };
    return { kind: 'cluster', control: file.value.control, standbySignal: hasSignal, backupLabel: hasBackupLabel };
  }

  /** Drops the cached result. It includes what was read from pg_wal, which may have been missing then. */
  forget(): void {
    this.#last = undefined;
  }

  async control(binDir: string, freshWithinMs: number, deadline: Deadline): Promise<Result<ControlFile>> {
    const { mtimeMs } = await stat(join(this.#options.dataDir, 'global/pg_control'));
    return this.#controlOf(mtimeMs, binDir, freshWithinMs, deadline);
  }

  /**
   * For a server that has just exited. pg_control can no longer change, so the result is cached however recent the file
   * is.
   */
  async lastControl(binDir: string, deadline: Deadline): Promise<Result<ControlFile>> {
    const { mtimeMs } = await stat(join(this.#options.dataDir, 'global/pg_control'));
    const file = await this.#controlOf(mtimeMs, binDir, 0, deadline);
    if (file.kind === 'succeeded')
      this.#last = { writtenMs: mtimeMs, askedMs: deadline.clock.bootMs(), file: file.value };
    return file;
  }

  async #controlOf(
    mtimeMs: number,
    binDir: string,
    freshWithinMs: number,
    deadline: Deadline,
  ): Promise<Result<ControlFile>> {
    const nowMs = deadline.clock.bootMs();
    const last = this.#last;
    if (last !== undefined && (last.writtenMs === mtimeMs || nowMs - last.askedMs < freshWithinMs))
      return succeeded(last.file);
    const read = await this.#readControl(binDir, deadline);
    if (read.kind === 'failed') {
      this.#last = undefined;
      return read;
    }
    const file = await withCheckpointEnd(read.value, this.#options);
    // A second write within one tick of the file system's clock would not change the modification time.
    // No write follows that of a completed shutdown so soon.
    const isShutDown = file.control.state === 'shut down';
    const isSettled = isShutDown || Date.now() - mtimeMs > FILE_CLOCK_TICK_MS;
    const writtenMs = isSettled ? mtimeMs : undefined;
    this.#last = isSettled || freshWithinMs > 0 ? { writtenMs, askedMs: nowMs, file } : undefined;
    return succeeded(file);
  }

  /** Uses pg_controldata until the decoder has agreed with it once, and for any file that cannot be decoded. */
  async #readControl(binDir: string, deadline: Deadline): Promise<Result<ControlFile>> {
    const { dataDir } = this.#options;
    const bytes = await readFile(join(dataDir, 'global/pg_control')).catch(() => undefined);
    const decoded = bytes && decodeControlFile(bytes);
    if (decoded !== undefined && decoded.control.systemId === this.#systemId) return succeeded(decoded);
    const file = await readControlData(programIn(binDir, 'pg_controldata', this.#options), dataDir, deadline);
    this.#systemId =
      file.kind === 'succeeded' && isDeepStrictEqual(decoded, file.value) ? decoded?.control.systemId : undefined;
    return file;
  }
}

/** Adds the positions around the last record, which is known only after a clean shutdown of a primary. */
async function withCheckpointEnd(file: ControlFile, { dataDir }: PostgresOptions): Promise<ControlFile> {
  if (file.control.state !== 'shut down') return file;
  const { checkpointTimeline, checkpointLsn } = file.control;
  const walDir = join(dataDir, 'pg_wal');
  const [checkpointEndLsn, beforeCheckpointLsn] = await Promise.all([
    recordEnd(walDir, checkpointTimeline, checkpointLsn, file.segmentBytes),
    previousRecord(walDir, checkpointTimeline, checkpointLsn, file.segmentBytes),
  ]);
  const switchLsn =
    beforeCheckpointLsn === undefined
      ? undefined
      : await endBeforeSwitch(walDir, checkpointTimeline, beforeCheckpointLsn, file.segmentBytes);
  return { ...file, control: { ...file.control, checkpointEndLsn, beforeCheckpointLsn, switchLsn } };
}

export async function isEmptyDirectory(path: string): Promise<boolean> {
  if (!(await exists(path))) return true;
  return (await readdir(path)).every((name) => isForeignEntry(name));
}

/** The major version that created the directory. */
export async function directoryVersion(dataDir: string): Promise<number | undefined> {
  try {
    return Math.trunc(Number.parseFloat(await readFile(join(dataDir, 'PG_VERSION'), 'utf8')));
  } catch {
    return undefined;
  }
}

function describe(dataDir: string, entries: readonly string[]): string {
  const some = entries.slice(0, ENTRIES_SHOWN).join(', ');
  const more = entries.length > ENTRIES_SHOWN ? ' and more' : '';
  return `${dataDir} contains ${some}${more}, but no PostgreSQL cluster; empty it or change postgresql.data_dir`;
}
