// Runs programs that fill the data directory. They may be users' scripts, may outlive the agent, and may not fsync.
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import type { Problem } from '../../../errors/problem.ts';
import type { Clock } from '../../../ports/clock.ts';
import { deadlineIn, poll } from '../../../system/deadline.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import { type JobContext, tool } from './job-context.ts';
import { signal } from '../../access/processes/kill-server.ts';
import { allProcesses, hasVariable, isRunning, type ProcessStat, sharesMounts } from '../../../system/process-table.ts';
import { type ProgramResult, type ProgramRun, programFailure, runProgram } from '../../../system/run-program.ts';
import { unfinishedWork } from '../../access/data/unfinished-mark.ts';

/** Has no `KORNAK_` prefix, because a kornakctl called by the program would read it as a setting. */
const MARK = 'FILLS_FOR_KORNAK';
const POLL_MS = 20;
const END_MS = 10_000;

/** The environment by which `killWritersOf` finds a program that fills this directory. */
export function writerMark(dataDir: string): Readonly<Record<string, string>> {
  return { [MARK]: dataDir };
}

/** Runs the program with a marker variable that identifies it and all of its descendants. */
export function runDataWriter(
  { options, deadline }: JobContext,
  run: Omit<ProgramRun, 'runAs' | 'deadline' | 'inherits'>,
): Promise<ProgramResult> {
  const env = { ...run.env, ...writerMark(options.dataDir) };
  return runProgram({ ...run, inherits: true, env, runAs: options.runAs, deadline });
}

/**
 * Kills programs left by interrupted work, including a previous agent's, which would write into the next copy. Throws
 * if they survive.
 */
export async function killDataWriters({ options, deadline }: JobContext): Promise<void> {
  if ((await unfinishedWork(options)) === undefined) return;
  const { dataDir } = options;
  const pids = await killWritersOf(dataDir, deadline.clock);
  if (pids !== '') options.note?.(`killed programs that were still writing to ${dataDir} (pid ${pids})`, 'WARNING');
}

export function writersOf(dataDir: string): readonly ProcessStat[] {
  return allProcesses()
    .filter((each) => isRunning(each) && each.pid !== process.pid)
    .filter(({ pid }) => hasVariable(pid, MARK, dataDir) && sharesMounts(pid));
}

/** Returns the pids that it killed, as a list for a message. */
export async function killWritersOf(dataDir: string, clock: Clock): Promise<string> {
  const ended = new Set<number>();
  const isQuiet = (): true | undefined => {
    const found = writersOf(dataDir);
    for (const { pid } of found) {
      signal(pid, 'SIGKILL');
      ended.add(pid);
    }
    return found.length === 0 || undefined;
  };
  // Uses its own deadline, because cancelled or timed-out work must be cleaned up too.
  const hasEnded = await poll(isQuiet, POLL_MS, deadlineIn(clock, END_MS));
  const pids = [...ended].join(', ');
  if (hasEnded === undefined) throw new JobFailure(POSTGRES_ERRORS.writersSurviveKill({ dataDir, pids }));
  return pids;
}

/** Environment of pg_basebackup and pg_rewind: their output is parsed, and PGPASSWORD would override the password file. */
export function copyToolEnvironment(login: Readonly<Record<string, string>>): NodeJS.ProcessEnv {
  const password = login['PGPASSFILE'] === undefined ? {} : { PGPASSWORD: undefined };
  return { ...login, ...password, PGCONNECT_TIMEOUT: '10', LC_ALL: 'C' };
}

/**
 * Flushes a copy to disk with its tablespaces and WAL, which `cp`, `tar` and `rsync` do not. Returns undefined on
 * success.
 */
export async function syncCopy(context: JobContext): Promise<Problem | undefined> {
  context.progress('flushing the copy to disk');
  const args = ['--sync-only', `--pgdata=${context.options.dataDir}`];
  const result = await runDataWriter(context, { program: tool(context, 'initdb'), args, env: { LC_ALL: 'C' } });
  return result.kind === 'exited' && result.code === 0
    ? undefined
    : POSTGRES_ERRORS.syncFailed({ detail: programFailure('initdb --sync-only', result) });
}
