// Runs pgBackRest.
import type { Storage } from '../../../config/features/backup-repository.ts';
import { versionFacts } from '../../../core/basics/major-versions.ts';
import { isAtLeast } from '../../../core/basics/version-order.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { Problem } from '../../../errors/problem.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { lastLines, type ProgramResult, type ProgramRun, runProgram } from '../../../system/run-program.ts';
import { problemFromOutput } from './failure.ts';
import { configArguments, type Repository } from './repository.ts';
import { versionNeededBy } from './storage.ts';

export interface PgBackRestRun {
  readonly command: string;
  readonly args?: readonly string[];
  readonly deadline: Deadline;
  /** For libpq, if the command connects to PostgreSQL. */
  readonly env?: Readonly<NodeJS.ProcessEnv>;
  /** Receives each line of the log, including one for every copied file. The output is not collected then. */
  readonly onLine?: (line: string) => void;
}

/** Runs a program that gets `signal` when this process dies, so that no orphan keeps a lock or fills a disk. */
export function runAttached(run: ProgramRun, signal: 'TERM' | 'QUIT' = 'TERM'): Promise<ProgramResult> {
  return runProgram({ ...run, program: 'setpriv', args: ['--pdeathsig', signal, '--', run.program, ...run.args] });
}

/** Adds to `env` the removal of the variables that would override the configuration. */
export function withoutOverrides(env: Readonly<NodeJS.ProcessEnv> = {}): NodeJS.ProcessEnv {
  const overrides = Object.keys(process.env).filter((name) => name.startsWith('PGBACKREST_'));
  return { ...Object.fromEntries(overrides.map((name) => [name, undefined])), ...env };
}

/** Returns the standard output. Throws KornakError if the command fails. */
export async function runPgBackRest(repository: Repository, run: PgBackRestRun): Promise<string> {
  const { program, runAs, options = [] } = repository;
  const { command, args = [], deadline, onLine } = run;
  const logging = [`--log-level-console=${onLine === undefined ? 'off' : 'detail'}`, '--log-level-stderr=warn'];
  let output = '';
  const result = await runAttached({
    program,
    args: [...configArguments(repository), ...logging, ...options, command, ...args],
    runAs,
    deadline,
    env: withoutOverrides({ ...repository.env, ...run.env }),
    // If it is killed, its workers would keep its lock and go on writing.
    endsChildren: true,
    onStdout: (chunk) => {
      output += chunk;
      if (onLine === undefined) return;
      const lines = output.split('\n');
      output = lines.pop() ?? '';
      for (const line of lines) onLine(line);
    },
  });
  if (result.kind === 'exited' && result.code === 0) return output;
  throw new KornakError(pgBackRestProblem(repository, command, result));
}

function pgBackRestProblem(repository: Repository, command: string, { kind, code, stderr }: ProgramResult): Problem {
  const operation = `pgBackRest ${command}`;
  if (kind === 'cancelled') return BACKUP_ERRORS.cancelled({ operation });
  if (kind === 'timedOut')
    return ['info', 'repo-ls', 'repo-get', 'stanza-create'].includes(command)
      ? BACKUP_ERRORS.repositorySlow({ repository: repository.location, detail: `${operation} was stopped` })
      : BACKUP_ERRORS.timedOut({ operation });
  if (kind === 'notStarted' || stderr.startsWith('setpriv:')) return notRunnable(repository.program, stderr);
  if (code === null) return BACKUP_ERRORS.failed({ command, detail: 'it was killed by a signal' });
  return problemFromOutput(repository, command, stderr);
}

function notRunnable(program: string, stderr: string): Problem {
  const detail = lastLines(stderr, 1).split(': ').at(-1) ?? '';
  return BACKUP_ERRORS.programMissing({ program, detail: detail === '' ? 'it printed no version' : detail });
}

/** The completed fraction in a log line of `backup` or `restore`, if it has one. */
export function fractionFromLine(line: string): number | undefined {
  const percent = /^P\d+ +DETAIL: .*, (\d+(?:\.\d+)?)%\)/.exec(line)?.[1];
  return percent === undefined ? undefined : Number(percent) / 100;
}

/** Returns pgBackRest's version. Throws KornakError if it is missing, or too old for this major version of PostgreSQL. */
export async function checkProgram(
  { program, runAs }: Pick<Repository, 'program' | 'runAs'>,
  majorVersion: number | undefined,
  deadline: Deadline,
): Promise<string> {
  const { stdout, stderr } = await runAttached({ program, args: ['version'], runAs, deadline });
  const found = /^pgBackRest (\d+\.\d+\S*)/.exec(stdout)?.[1];
  if (found === undefined) throw new KornakError(notRunnable(program, stderr));
  const needed = versionFacts(majorVersion).pgBackRest;
  if (isAtLeast(found, needed)) return found;
  const purpose = needed === versionFacts(undefined).pgBackRest ? '' : ` for PostgreSQL ${majorVersion}`;
  throw new KornakError(BACKUP_ERRORS.programTooOld({ found, needed, purpose }));
}

/** Throws KornakError if this version of pgBackRest cannot use the storage. */
export function assertSupports(found: string, storage: Storage): void {
  const need = versionNeededBy(storage);
  if (need !== undefined && !isAtLeast(found, need.needed))
    throw new KornakError(BACKUP_ERRORS.programTooOld({ found, ...need }));
}
