import { readdir, rename } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { Awaited } from '../../../core/model/job.ts';
import type { WalPosition } from '../../../core/model/lsn.ts';
import { atMost, isOver } from '../../../system/deadline.ts';
import { confPathOf, programIn } from '../../access/base/options.ts';
import { runProgram } from '../../../system/run-program.ts';
import { segmentName, segmentSize } from '../../access/formats/wal-segments.ts';
import type { JobContext } from '../context/job-context.ts';
import { exists } from '../../../system/write-file.ts';

const ONE_SEGMENT_MS = 60_000;
const ALL_SEGMENTS_MS = 600_000;
/** The limit for one file while commits wait for this member. The rest may be the only copy, so a working archive gets all of it. */
const STALLED_MS = 10_000;
const TRIES = 2;
const STATUS_DIR = 'pg_wal/archive_status';

export type ShellContext = Pick<JobContext, 'options' | 'binaries' | 'deadline'>;

/** The files that wait for the archiver, oldest first. */
export async function readyFiles(dataDir: string): Promise<readonly string[]> {
  return (await readdir(join(dataDir, STATUS_DIR)).catch(() => []))
    .filter((name) => name.endsWith('.ready'))
    .map((name) => name.slice(0, -'.ready'.length))
    .toSorted();
}

/** A running standby may have removed the file and its status meanwhile. */
export async function markArchived(dataDir: string, name: string): Promise<void> {
  const path = join(dataDir, STATUS_DIR, name);
  await rename(`${path}.ready`, `${path}.done`).catch(async (error: unknown) => {
    if (await exists(`${path}.ready`)) throw error;
  });
}

/** `path` is relative to the data directory. Returns why it failed. */
export function archiveFile(context: ShellContext, command: string, path: string): Promise<string | undefined> {
  return runShell(context, filled(command, { p: path, f: basename(path) }));
}

function limitedTo(context: ShellContext, limitMs: number): ShellContext {
  return { ...context, deadline: atMost(context.deadline, limitMs) };
}

export function isOwnCommand({ options }: ShellContext, command: string | undefined): boolean {
  return command !== undefined && command === options.archiving?.()?.['archive_command'];
}

/** Undefined if the server does not archive. */
async function archiveCommand(context: ShellContext): Promise<string | undefined> {
  const command = await serverSetting(context, 'archive_command');
  const mode = await serverSetting(context, 'archive_mode');
  return command === '' || mode === 'off' || mode === undefined ? undefined : command;
}

/** pgBackRest uploads in the background, and would store a file that pg_rewind has overwritten meanwhile. */
async function stopUploads(context: JobContext): Promise<void> {
  const command = context.options.stopUploadsCommand;
  const failure = command === undefined ? undefined : await runShell(limitedTo(context, STALLED_MS), command);
  if (failure !== undefined) context.options.note?.(`could not stop the uploads of WAL: ${failure}`, 'WARNING');
}

/**
 * Archives the WAL that a stopped server had not archived. After a rewind no other server may have it, and the archive
 * would have a gap. Stops with a warning at the first failure, and leaves the rest for the archiver.
 */
export async function archiveReady(context: JobContext, job: Awaited): Promise<void> {
  const { options } = context;
  const ready = await readyFiles(options.dataDir);
  if (ready.length === 0) return;
  const command = await archiveCommand(context);
  if (command === undefined) return;
  const oneMs = job.isAwaited === true ? STALLED_MS : ONE_SEGMENT_MS;
  const limited = limitedTo(context, ALL_SEGMENTS_MS);
  options.note?.(`archiving the WAL that PostgreSQL has left: ${ready.length} files, starting with ${ready[0]}`);
  for (const [index, name] of ready.entries()) {
    context.progress(`archiving ${name}`, Math.floor((100 * index) / ready.length));
    const failure = await archiveOne(limitedTo(limited, oneMs), command, name);
    if (failure !== undefined) {
      options.note?.(
        `could not archive ${ready.length - index} WAL segments, starting with ${name}: ${failure}`,
        'WARNING',
      );
      if (isOwnCommand(context, command)) await stopUploads(context);
      return;
    }
    await markArchived(options.dataDir, name);
  }
}

/**
 * Archives the last, partial segment, which the server does not. Without it, a standby that reads only the archive
 * would never reach the shutdown checkpoint.
 */
export async function archiveEnd(context: JobContext, at: WalPosition): Promise<void> {
  await archiveReady(context, {});
  const command = await archiveCommand(context);
  if (command === undefined) return;
  const bytes = await segmentSize(join(context.options.dataDir, 'pg_wal'));
  if (bytes === undefined) return;
  const name = segmentName(at.timeline, at.lsn, bytes);
  context.progress(`archiving ${name}`);
  const failure = await archiveOne(limitedTo(context, ONE_SEGMENT_MS), command, name);
  const segment = `WAL segment ${name}, which holds the shutdown checkpoint`;
  if (failure === undefined) context.options.note?.(`archived ${segment}`);
  else context.options.note?.(`could not archive ${segment}: ${failure}`, 'WARNING');
}

async function archiveOne(context: ShellContext, command: string, name: string): Promise<string | undefined> {
  for (let attempt = 1; ; attempt += 1) {
    const failure = await archiveFile(context, command, join('pg_wal', name));
    if (failure === undefined || attempt === TRIES || isOver(context.deadline)) return failure;
  }
}

/** Runs the command as PostgreSQL would: in the data directory, to which %p is relative. Returns why it failed. */
async function runShell({ options, deadline }: ShellContext, text: string): Promise<string | undefined> {
  const result = await runProgram({
    program: '/bin/sh',
    args: ['-c', text],
    inherits: true,
    cwd: options.dataDir,
    runAs: options.runAs,
    deadline,
  });
  if (result.kind === 'exited' && result.code === 0) return undefined;
  if (result.kind === 'exited') return `the command failed (exit code ${result.code ?? 'none'})`;
  return `the command ${{ notStarted: 'could not be started', timedOut: 'timed out', cancelled: 'was cancelled' }[result.kind]}`;
}

/** Fetches one file from the archive into pg_wal. Returns false if the file or the archive is missing. */
export async function fetchFromArchive(context: JobContext, name: string): Promise<boolean> {
  const command = await serverSetting(context, 'restore_command');
  if (command === undefined || command === '') return false;
  const path = join('pg_wal', name);
  context.progress(`fetching ${name} from the archive`);
  return (
    (await runShell(limitedTo(context, ONE_SEGMENT_MS), filled(command, { p: path, f: name, r: name }))) === undefined
  );
}

/** Reads a setting from the files of a stopped server. Returns undefined if that fails. */
export async function serverSetting(context: ShellContext, name: string): Promise<string | undefined> {
  const { options, binaries, deadline } = context;
  const args = ['-C', name, '-D', options.dataDir, `--config-file=${confPathOf(options)}`];
  const program = programIn(binaries.dir, 'postgres', options);
  const result = await runProgram({ program, args, runAs: options.runAs, deadline: atMost(deadline, 10_000) });
  return result.kind === 'exited' && result.code === 0 ? result.stdout.trimEnd() : undefined;
}

/** PostgreSQL's own placeholders; %% is a percent sign. */
function filled(command: string, values: Readonly<Record<string, string>>): string {
  return command.replaceAll(/%(.)/g, (all, letter: string) => (letter === '%' ? '%' : (values[letter] ?? all)));
}
