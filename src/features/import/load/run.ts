// Runs pg_restore for some entries of an archive.
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { programFailure, type ProgramResult } from '../../../system/run-program.ts';
import { shellCommand } from '../../../system/shell-quote.ts';
import { writeFileIfChanged } from '../../../system/write-file.ts';
import { runAttached } from '../../repository/pgbackrest/run.ts';
import { type Client, type LoadTarget, runPipeline } from '../target.ts';
import { type Archive, type ArchiveEntry, type Entries, LARGE_OBJECT_LINE } from './archive.ts';

/** The entries to load, and where they go. */
export interface Load extends Archive {
  readonly target: LoadTarget;
  readonly database: string;
  readonly client: Client;
  /** For pg_restore. */
  readonly options: readonly string[];
  /** The role that the client acts as. */
  readonly role?: string;
  readonly jobs: number;
  /** Loads some of the entries that come before the rows in place of pg_restore. */
  readonly substitute?: {
    readonly concerns: (entry: ArchiveEntry) => boolean;
    readonly run: (load: Load, entries: Entries) => Promise<void>;
  };
  /** Whether an object stays with the user who loads it, instead of going to its owner in the archive. */
  readonly isOwnerless?: (entry: ArchiveEntry) => boolean;
  /** If this is given, the load continues after an entry has failed, and records the error here. */
  readonly failures?: Failures;
}

/** The first error of each entry, by its id. */
export type Failures = Map<string, string>;

/** The server has rejected one entry. */
export class EntryFailure extends Error {
  readonly entry: ArchiveEntry;

  constructor(entry: ArchiveEntry, message: string) {
    super(message);
    this.entry = entry;
  }
}

/**
 * Only with --verbose does pg_restore say which entry an error belongs to. This drops what it then prints about every entry. With
 * several jobs, the prefixes of their messages mix, and only the text after them stays in one piece.
 */
const PROBLEMS =
  '!/^(pg_restore:|error:| )*(connecting|creating|processing|launching|finished|entering|skipping|executing|restored|restoring|implied|disabling|enabling|while PROCESSING|NOTICE:) /';
const FAILED_ENTRY = /^(?:pg_restore:|error:| )*from TOC entry (\d+);.*\n?/m;
/** A lost connection has no severity, or a fatal one. */
const REJECTION =
  /^(?:pg_restore:|error:| )*(?:could not (?:execute query|set .*?)|COPY failed for table .*?): (?!FATAL|PANIC)[^:]+: {2}(.*)/;

/** Keeps the order of the entries, unless `options` asks for several jobs. */
export async function restoreEntries(load: Load, entries: Entries, ...options: readonly string[]): Promise<void> {
  const passes: { part: ArchiveEntry[]; isOwnerless: boolean }[] = [];
  for (const entry of entries) {
    const last = passes.at(-1);
    const isOwnerless = load.isOwnerless?.(entry) ?? false;
    if (last?.isOwnerless === isOwnerless) last.part.push(entry);
    else passes.push({ part: [entry], isOwnerless });
  }
  for (const { part, isOwnerless } of passes) {
    const list = join(load.target.dir, `entries-${part[0]?.id}`);
    try {
      await writeFileIfChanged(
        { path: list, mode: 0o600, owner: load.target.runAs },
        part.map(({ id }) => `${id}\n`).join(''),
      );
      await restoreList(load, [...options, ...(isOwnerless ? ['--no-owner'] : []), `--use-list=${list}`]);
    } finally {
      await rm(list, { force: true });
    }
  }
}

/** It does without --verbose, whose lines would cost more than the objects themselves. */
export async function restoreLargeObjects({ target, client, options, jobs, path }: Load): Promise<void> {
  const list = join(target.dir, 'large-objects');
  const program = target.program('pg_restore');
  try {
    await runPipeline(
      target,
      'listing the large objects',
      { words: [program, '--list', path] },
      { words: ['env', `LIST=${list}`, 'awk', `${LARGE_OBJECT_LINE} { print $1 > ENVIRON["LIST"] }`] },
    );
    const words = [program, ...options, '--exit-on-error', `--jobs=${jobs}`, `--use-list=${list}`, path];
    await runPipeline(target, 'pg_restore', { words, client });
  } finally {
    await rm(list, { force: true });
  }
}

/** The messages of several jobs would mix, so a load that records its failures uses only one. */
export function restoreInParallel(load: Load, entries: Entries): Promise<void> {
  return restoreEntries(load, entries, `--jobs=${load.failures === undefined ? load.jobs : 1}`);
}

async function restoreList(load: Load, args: readonly string[]): Promise<void> {
  const { target, client, options, path, failures } = load;
  const log = { rest: '', entry: '', hasEnded: false, isBroken: false };
  const rejected = failures ?? new Map<string, string>();
  const read = (line: string): void => {
    log.entry = FAILED_ENTRY.exec(line)?.[1] ?? log.entry;
    log.hasEnded ||= line.startsWith('pg_restore: warning: errors ignored on restore');
    const reason = REJECTION.exec(line)?.[1];
    if (reason === undefined && !line.startsWith('pg_restore: error:')) return;
    // A full disk is no fault of the object.
    if (reason === undefined || log.entry === '' || reason.includes('No space left')) log.isBroken = true;
    else if (!rejected.has(log.entry)) rejected.set(log.entry, reason);
  };
  const onStderr = (chunk: string): void => {
    const lines = (log.rest + chunk).split('\n');
    log.rest = lines.pop() ?? '';
    for (const line of lines) read(line);
  };
  const flags = [...client.args, ...options, '--verbose', ...(failures === undefined ? ['--exit-on-error'] : [])];
  const words = ['setpriv', '--pdeathsig', 'TERM', '--', target.program('pg_restore'), ...flags, ...args, path];
  const result = await runAttached({
    program: 'bash',
    args: ['--norc', '-o', 'pipefail', '-c', `${shellCommand(...words)} 2>&1 | ${shellCommand('awk', PROBLEMS)} >&2`],
    env: client.env,
    runAs: target.runAs,
    deadline: target.deadline,
    onStderr,
  });
  const hasExited = result.kind === 'exited';
  if (hasExited && (result.code === 0 || (failures !== undefined && log.hasEnded && !log.isBroken))) return;
  throw failureOf(load, result, failures === undefined && hasExited ? rejected : []);
}

function failureOf(load: Load, result: ProgramResult, [first]: Iterable<readonly [string, string]>): Error {
  const entry = load.entries.find(({ id }) => id === first?.[0]);
  const message = programFailure('pg_restore', { ...result, stderr: result.stderr.replace(FAILED_ENTRY, '') });
  if (first === undefined || entry === undefined) return new Error(message);
  // The last lines may have only the end of a long statement.
  return new EntryFailure(entry, message.includes(first[1]) ? message : `pg_restore failed: ${first[1]}`);
}
