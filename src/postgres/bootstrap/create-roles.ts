import { POSTGRES_ERRORS } from '../../errors/postgres.ts';
import { JobFailure } from '../job-failure.ts';
import type { Login, PostgresOptions } from '../options.ts';
import { lastLines, programFailure, runProgram } from '../../system/run-program.ts';
import { literal } from '../sql/sql-connection.ts';
import { type JobContext, tool } from '../jobs/job-context.ts';

/** The functions that pg_rewind calls on its source. With these grants it needs no superuser. */
const REWIND_FUNCTIONS = [
  'pg_ls_dir(text, boolean, boolean)',
  'pg_stat_file(text, boolean)',
  'pg_read_binary_file(text)',
  'pg_read_binary_file(text, bigint, bigint, boolean)',
];

/**
 * Overrides the new cluster's configuration: passwords are never logged and are stored as SCRAM. Errors are in English,
 * because single-user mode reports a failed statement only in its output.
 */
const SINGLE_USER_SETTINGS = {
  password_encryption: 'scram-sha-256',
  log_statement: 'none',
  log_min_duration_statement: '-1',
  log_min_error_statement: 'panic',
  lc_messages: 'C',
  log_destination: 'stderr',
  logging_collector: 'off',
  shared_preload_libraries: '',
  default_transaction_read_only: 'off',
  statement_timeout: '0',
};

/** Sets the superuser's password and creates the replication and rewind roles, in single-user mode. */
export async function createRoles(context: JobContext, which: 'superuser' | 'all', confPath: string): Promise<void> {
  const { options, deadline } = context;
  // After a restore or post_bootstrap, WAL may be waiting for the archive, and archive_mode=off would let it be recycled.
  const isPristine = options.bootstrapMethod === undefined && options.postBootstrap === undefined;
  const archiving = isPristine ? { archive_mode: 'off' } : {};
  const settings = Object.entries({ ...SINGLE_USER_SETTINGS, ...archiving, config_file: confPath }).map(
    ([name, text]) => ['-c', `${name}=${text}`],
  );
  const result = await runProgram({
    program: tool(context, 'postgres'),
    // With -j a statement ends with a semicolon and an empty line, so a password may contain line breaks.
    args: ['--single', '-j', '-D', options.dataDir, ...settings.flat(), 'postgres'],
    input: roleStatements(options, which)
      .map((statement) => `${statement};\n\n`)
      .join(''),
    runAs: options.runAs,
    deadline,
  });
  if (result.kind !== 'exited' || result.code !== 0)
    throw new JobFailure(
      POSTGRES_ERRORS.rolesNotCreated({
        dataDir: options.dataDir,
        detail: programFailure('postgres --single', result),
      }),
    );
  const errors = result.stderr.split('\n').filter((line) => /\b(ERROR|FATAL|PANIC):/.test(line));
  if (errors.length > 0)
    throw new JobFailure(
      POSTGRES_ERRORS.rolesNotCreated({ dataDir: options.dataDir, detail: lastLines(errors.join('\n'), 3) }),
    );
}

export function roleStatements(
  { superuser, replication, rewind }: Pick<PostgresOptions, 'superuser' | 'replication' | 'rewind'>,
  which: 'superuser' | 'all',
): readonly string[] {
  const statements = [...roleOf(superuser, 'SUPERUSER LOGIN')];
  if (which === 'superuser') return statements;
  if (replication.username !== superuser.username) statements.push(...roleOf(replication, 'REPLICATION LOGIN'));
  if (rewind === undefined || rewind.username === superuser.username) return statements;
  const grants = REWIND_FUNCTIONS.map(
    (name) => `GRANT EXECUTE ON FUNCTION pg_catalog.${name} TO ${identifier(rewind.username)}`,
  );
  return [...statements, ...roleOf(rewind, 'LOGIN'), ...grants];
}

function roleOf(login: Login, attributes: string): readonly string[] {
  const name = identifier(login.username);
  const isAbsent = `NOT EXISTS (SELECT FROM pg_catalog.pg_roles WHERE rolname = ${literal(login.username)})`;
  const create = `DO $kornak$ BEGIN IF ${isAbsent} THEN CREATE ROLE ${name}; END IF; END $kornak$`;
  const password = login.password === undefined ? '' : ` PASSWORD ${literal(login.password.reveal())}`;
  return [create, `ALTER ROLE ${name} WITH ${attributes}${password}`];
}

export function identifier(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}
