import { readdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import type { WalPosition } from '../../core/model/lsn.ts';
import { atMost } from '../../system/deadline.ts';
import { confPathOf, programIn } from '../options.ts';
import { runProgram } from '../../system/run-program.ts';
import { segmentName, segmentSize } from './wal-segments.ts';
import type { JobContext } from '../jobs/job-context.ts';

const ONE_SEGMENT_MS = 60_000;
const ALL_SEGMENTS_MS = 600_000;
const TRIES = 2;

/**
 * Archives the WAL that a stopped server had not archived. After a rewind no other server may have it, and the archive
 * would have a gap. Stops with a warning at the first failure, and leaves the rest for the archiver.
 */
export async function archiveReady(context: JobContext): Promise<void> {
  const { options } = context;
  const statusDir = join(options.dataDir, 'pg_wal/archive_status');
  const ready = (await readdir(statusDir).catch(() => []))
    .filter((name) => name.endsWith('.ready'))
    .map((name) => name.slice(0, -'.ready'.length))
    .toSorted();
  if (ready.length === 0) return;
  const command = await serverSetting(context, 'archive_command');
  const mode = await serverSetting(context, 'archive_mode');
  if (command === undefined || command === '' || mode === 'off' || mode === undefined) return;
  const limit = atMost(context.deadline, ALL_SEGMENTS_MS);
  for (const [index, name] of ready.entries()) {
    context.progress(`archiving ${name}`, Math.floor((100 * index) / ready.length));
    const failure = await archiveOne({ ...context, deadline: limit }, command, name);
    if (failure !== undefined) {
      options.note?.(
        `could not archive ${ready.length - index} WAL segments, starting with ${name}: ${failure}`,
        'WARNING',
      );
      return;
    }
    await rename(join(statusDir, `${name}.ready`), join(statusDir, `${name}.done`));
  }
}

/**
 * Archives the last, partial segment, which the server does not. Without it, a standby that reads only the archive
 * would never reach the shutdown checkpoint.
 */
export async function archiveEnd(context: JobContext, at: WalPosition): Promise<void> {
  await archiveReady(context);
  const command = await serverSetting(context, 'archive_command');
  const mode = await serverSetting(context, 'archive_mode');
  if (command === undefined || command === '' || mode === 'off' || mode === undefined) return;
  const bytes = await segmentSize(join(context.options.dataDir, 'pg_wal'));
  if (bytes === undefined) return;
  const name = segmentName(at.timeline, at.lsn, bytes);
  context.progress(`archiving ${name}`);
  const failure = await archiveOne(context, command, name);
  const segment = `WAL segment ${name}, which holds the shutdown checkpoint`;
  if (failure === undefined) context.options.note?.(`archived ${segment}`);
  else context.options.note?.(`could not archive ${segment}: ${failure}`, 'WARNING');
}

async function archiveOne(context: JobContext, command: string, name: string): Promise<string | undefined> {
  const shell = filled(command, { p: join('pg_wal', name), f: name });
  for (let attempt = 1; ; attempt += 1) {
    const failure = await runShell(context, shell);
    if (failure === undefined || attempt === TRIES) return failure;
  }
}

/** Runs the command as PostgreSQL would: in the data directory, to which %p is relative. Returns why it failed. */
async function runShell({ options, deadline }: JobContext, text: string): Promise<string | undefined> {
  const result = await runProgram({
    program: '/bin/sh',
    args: ['-c', text],
    inherits: true,
    cwd: options.dataDir,
    runAs: options.runAs,
    deadline: atMost(deadline, ONE_SEGMENT_MS),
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
  return (await runShell(context, filled(command, { p: path, f: name, r: name }))) === undefined;
}

/** Reads a setting from the files of a stopped server. Returns undefined if that fails. */
export async function serverSetting(context: JobContext, name: string): Promise<string | undefined> {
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
