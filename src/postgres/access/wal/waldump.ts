// Runs pg_waldump and interprets its messages (docs/adr/0052-postgresql-reads-its-own-wal.md). Needs no agent.
import { chmod, mkdtemp, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { lsn, type Lsn, lsnFromText, lsnToText } from '../../../core/model/lsn.ts';
import type { SystemAccount } from '../../../system/as-account.ts';
import { type Deadline, isOver, within } from '../../../system/deadline.ts';
import { programFailure, type ProgramResult, runProgram } from '../../../system/run-program.ts';
import type { Binaries } from '../programs/binaries.ts';
import { type PostgresOptions, programIn } from '../base/options.ts';
import { SegmentRun, type WalScan } from '../formats/segment-run.ts';
import { nextRecordAt, PAGE_BYTES, roundDown, segmentStart } from '../formats/wal-segments.ts';

const QUIET_SINCE = 13;
const TIMELINE_DIGITS = 8;

const FIRST_RECORD = /first record is after \S+, at (\w+\/\w+),/;
const NO_RECORD = /could not find a valid record after/;
/** Despite its words, this names the last valid record. */
const LAST_RECORD = /error in WAL record at (\w+\/\w+):/;
const BAD_FILE = /could not (?:read|open|find|locate) [a-zA-Z ]*file "?([0-9A-F]{24})"?(?:, offset (\d+))?/;
/** These say nothing about the WAL, even where they come with a position. */
const NO_RESOURCES = /out of memory|Cannot allocate memory|Too many open files/;

export interface Waldump {
  readonly program: string;
  readonly majorVersion: number;
  readonly runAs: SystemAccount | undefined;
  readonly deadline: Deadline;
}

/** A part of a run of segments. Only records that lie completely inside it count. */
export interface Span {
  readonly run: SegmentRun;
  readonly from: Lsn;
  readonly to: Lsn;
}

/** Every record from `first` on is valid: up to `last` if an invalid one follows that, and otherwise up to `to`. */
export interface ValidRecords {
  readonly first: Lsn;
  readonly last: Lsn | undefined;
  /** Before the end of the span if a file could not be read. */
  readonly to: Lsn;
}

export function waldumpOf(member: {
  readonly binaries: Binaries;
  readonly options: Pick<PostgresOptions, 'binNames' | 'runAs'>;
  readonly deadline: Deadline;
}): Waldump {
  const { binaries, options, deadline } = member;
  const program = programIn(binaries.dir, 'pg_waldump', options);
  return { program, majorVersion: binaries.majorVersion, runAs: options.runAs, deadline };
}

/** Validates at most `limit` records without printing them. Undefined if there is none. Throws if nothing is known. */
export async function validate(waldump: Waldump, span: Span, limit?: number): Promise<ValidRecords | undefined> {
  const { run, to } = span;
  const start = nextRecordAt(span.from, run.segmentBytes);
  if (start >= to) return undefined;
  const args = [waldump.majorVersion >= QUIET_SINCE ? '--quiet' : '--stats', ...limitArgs(limit)];
  // Starting one byte early makes pg_waldump report its first record, which shows that it has read the WAL.
  const result = await runOn(waldump, { run, from: lsn(start - 1n), to }, args);
  const { kind, code, stdout, stderr } = result;
  if (kind === 'exited' && !NO_RESOURCES.test(stderr)) {
    if (NO_RECORD.test(stderr)) return undefined;
    const first = positionIn(stdout + stderr, FIRST_RECORD);
    const last = positionIn(stderr, LAST_RECORD);
    if (first !== undefined && (code === 0 || last !== undefined)) return { first, last, to };
    const unreadable = unreadablePage(stderr, run.segmentBytes) ?? to;
    if (unreadable < to) return validate(waldump, { ...span, to: unreadable }, limit);
  }
  throw new Error(code === 0 ? 'pg_waldump exited without reporting a record' : programFailure('pg_waldump', result));
}

/** Streams the description of each record. Throws unless pg_waldump reaches the end of the scan or of the valid WAL. */
export async function describeRecords(
  waldump: Waldump,
  scan: WalScan & { readonly limit?: number },
  onOutput: (chunk: string) => void,
): Promise<void> {
  const run = await SegmentRun.find(scan, waldump.deadline);
  if (run.end <= scan.from) throw new Error(`${run.walDir} has no WAL at ${lsnToText(scan.from)}`);
  const result = await runOn(waldump, { run, from: scan.from, to: run.end }, limitArgs(scan.limit), onOutput);
  if (result.kind !== 'exited' || (result.code !== 0 && !LAST_RECORD.test(result.stderr)))
    throw new Error(programFailure('pg_waldump', { ...result, stdout: '' }));
}

function limitArgs(limit: number | undefined): readonly string[] {
  return limit === undefined ? [] : [`--limit=${limit}`];
}

function positionIn(text: string, pattern: RegExp): Lsn | undefined {
  return lsnFromText(pattern.exec(text)?.[1] ?? '');
}

function unreadablePage(stderr: string, segmentBytes: bigint): Lsn | undefined {
  const [, name, offset = '0'] = BAD_FILE.exec(stderr) ?? [];
  return name === undefined ? undefined : roundDown(segmentStart(name, segmentBytes) + BigInt(offset), PAGE_BYTES);
}

/** Names both segments: with none, pg_waldump takes the segment size from any file, and with one it reads only that. */
function runOn(
  { program, runAs, deadline }: Waldump,
  { run, from, to }: Span,
  options: readonly string[],
  onStdout: (chunk: string) => void = () => undefined,
): Promise<ProgramResult> {
  return asOneTimeline(run.walDir, run.namesBetween(from, to), async (dir, names) => {
    const range = [`--start=${lsnToText(from)}`, `--end=${lsnToText(to)}`, ...names.slice(0, 1), ...names.slice(-1)];
    const args = [...options, `--path=${dir}`, ...range];
    // A process that waits for a disk survives its signals. It only reads, so nothing needs to wait for its end.
    const result = isOver(deadline)
      ? undefined
      : await within(runProgram({ program, args, runAs, deadline, env: { LC_ALL: 'C' }, onStdout }), deadline);
    if (result === undefined) throw new Error(`pg_waldump ${deadline.signal.aborted ? 'was cancelled' : 'timed out'}`);
    return result;
  });
}

/**
 * pg_waldump opens the files of one timeline, but a record can continue in the segment of a fork, which recovery reads
 * from the newer timeline. Temporary links then give all files the names of that timeline.
 */
async function asOneTimeline<T>(
  walDir: string,
  names: readonly string[],
  read: (dir: string, names: readonly string[]) => Promise<T>,
): Promise<T> {
  const timeline = names.at(-1)?.slice(0, TIMELINE_DIGITS) ?? '';
  if (names.every((name) => name.startsWith(timeline))) return read(walDir, names);
  const renamed = (name: string): string => timeline + name.slice(TIMELINE_DIGITS);
  const dir = await mkdtemp(join(tmpdir(), 'kornak-wal-'));
  try {
    await chmod(dir, 0o755);
    for (const name of names) await symlink(resolve(walDir, name), join(dir, renamed(name)));
    return await read(
      dir,
      names.map((name) => renamed(name)),
    );
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}
