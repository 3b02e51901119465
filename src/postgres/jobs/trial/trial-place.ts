import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import type { Binaries } from '../../access/programs/binaries.ts';
import { atMost, type Deadline } from '../../../system/deadline.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import { type PostgresOptions, programIn } from '../../access/base/options.ts';
import { programFailure, type ProgramResult, runProgram } from '../../../system/run-program.ts';
import { writeFileIfChanged } from '../../../system/write-file.ts';

/** The environment of a trial. Nothing is written outside `dir`. */
export interface TrialPlace {
  readonly dir: string;
  /** The options of the real server. */
  readonly options: PostgresOptions;
  readonly binaries: Binaries;
  readonly deadline: Deadline;
  /** The directory that has `proc` and `sys`. Only tests set it. */
  readonly kernelRoot?: string;
}

const ANSWER_MS = 10_000;
/** Keeps the server's messages parseable, whatever settings are tested. */
export const PLAIN_LOG_ARGUMENTS = [
  '--lc_messages=C',
  '--log_min_messages=warning',
  '--log_error_verbosity=default',
  '--log_line_prefix=',
  '--log_destination=stderr',
];

/** Returns the path, which depends on the contents. */
export async function putFile({ dir, options }: TrialPlace, name: string, lines: readonly string[]): Promise<string> {
  const text = `${lines.join('\n')}\n`;
  const path = join(dir, `${createHash('sha256').update(text).digest('hex').slice(0, 8)}-${name}`);
  await writeFileIfChanged({ path, mode: 0o600, owner: options.runAs }, text);
  return path;
}

/**
 * Runs `postgres -C`, which reads the file as a start would and prints one parameter. Rejects if it gives no verdict.
 */
export async function askPostgres(
  place: TrialPlace,
  confPath: string,
  name: string,
  more: readonly string[] = [],
): Promise<ProgramResult> {
  const { dir, options, binaries, deadline } = place;
  const result = await runProgram({
    program: programIn(binaries.dir, 'postgres', options),
    args: ['-C', name, '-D', dir, `--config-file=${confPath}`, ...PLAIN_LOG_ARGUMENTS, ...more],
    runAs: options.runAs,
    deadline: atMost(deadline, ANSWER_MS),
  });
  if (result.code === 0 || result.code === 1) return result;
  throw new JobFailure(POSTGRES_ERRORS.trialFailed({ detail: programFailure('postgres -C', result) }));
}

/** Returns undefined if the value cannot be determined. */
export async function valueIn(...question: Parameters<typeof askPostgres>): Promise<string | undefined> {
  const { code, stdout } = await askPostgres(...question);
  return code === 0 ? stdout.trimEnd() : undefined;
}
