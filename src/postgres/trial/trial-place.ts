import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { POSTGRES_ERRORS } from '../../errors/postgres.ts';
import type { Binaries } from '../control/binaries.ts';
import { atMost, type Deadline } from '../../system/deadline.ts';
import { JobFailure } from '../job-failure.ts';
import { type PostgresOptions, programIn } from '../options.ts';
import { programFailure, type ProgramResult, runProgram } from '../../system/run-program.ts';
import { writeFileIfChanged } from '../../system/write-file.ts';

/** Where settings are tried: nothing is written but into `dir`. */
export interface TrialPlace {
  readonly dir: string;
  /** Of the server as it is. */
  readonly options: PostgresOptions;
  readonly binaries: Binaries;
  readonly deadline: Deadline;
}

const ANSWER_MS = 10_000;
/** Whatever is tried, what the server says of it can be read. */
export const PLAIN_WORDS = [
  '--lc_messages=C',
  '--log_min_messages=warning',
  '--log_error_verbosity=default',
  '--log_line_prefix=',
  '--log_destination=stderr',
];

/** Returns its path, which is another one for other lines. */
export async function putFile({ dir, options }: TrialPlace, name: string, lines: readonly string[]): Promise<string> {
  const text = `${lines.join('\n')}\n`;
  const path = join(dir, `${createHash('sha256').update(text).digest('hex').slice(0, 8)}-${name}`);
  await writeFileIfChanged({ path, mode: 0o600, owner: options.runAs }, text);
  return path;
}

/** `postgres -C`: reads the file as a start would, and tells what one parameter comes to. Rejects where it says neither yes nor no. */
export async function askPostgres(
  place: TrialPlace,
  confPath: string,
  name: string,
  more: readonly string[] = [],
): Promise<ProgramResult> {
  const { dir, options, binaries, deadline } = place;
  const result = await runProgram({
    program: programIn(binaries.dir, 'postgres', options),
    args: ['-C', name, '-D', dir, `--config-file=${confPath}`, ...PLAIN_WORDS, ...more],
    runAs: options.runAs,
    deadline: atMost(deadline, ANSWER_MS),
  });
  if (result.code === 0 || result.code === 1) return result;
  throw new JobFailure(POSTGRES_ERRORS.trialFailed({ detail: programFailure('postgres -C', result) }));
}

/** undefined: it does not tell. */
export async function valueIn(...question: Parameters<typeof askPostgres>): Promise<string | undefined> {
  const { code, stdout } = await askPostgres(...question);
  return code === 0 ? stdout.trimEnd() : undefined;
}
