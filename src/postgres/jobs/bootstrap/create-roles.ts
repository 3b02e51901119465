import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import { identifier, literal } from '../../../core/model/sql-quote.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import type { Login } from '../../../system/libpq-defaults.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { lastLines, programFailure, runProgram } from '../../../system/run-program.ts';
import { atMost } from '../../../system/deadline.ts';
import { assertServedBy } from '../../access/sql/served-by.ts';
import { withConnection } from '../../access/sql/sql-connection.ts';
import { localPlace } from '../../access/sql/sql-places.ts';
import { type JobContext, tool } from '../context/job-context.ts';
import { REWIND_FUNCTIONS } from '../../../core/model/fitness.ts';

const ROLES_MS = 60_000;

/** Overrides the new cluster's configuration: passwords are never logged and are stored as SCRAM. */
const PASSWORD_SETTINGS = {
  password_encryption: 'scram-sha-256',
  log_statement: 'none',
  log_min_duration_statement: '-1',
  log_min_error_statement: 'panic',
  log_transaction_sample_rate: '0',
};

/** A running server has more places that show a statement. No standby exists yet, so a commit must not wait for one. */
const SESSION_SETTINGS = {
  ...PASSWORD_SETTINGS,
  log_min_duration_sample: '-1',
  track_activities: 'off',
  'pg_stat_statements.track_utility': 'off',
  'pgaudit.log': 'none',
  synchronous_commit: 'local',
};

/** Errors are in English, because single-user mode reports a failed statement only in its output. */
const SINGLE_USER_SETTINGS = {
  ...PASSWORD_SETTINGS,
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

/** Creates all roles on a running server. */
export function createRolesOnline(context: JobContext, postmaster: PostmasterId): Promise<void> {
  const { options } = context;
  const deadline = atMost(context.deadline, ROLES_MS);
  // Skips the settings that this version or these extensions do not have.
  const settings = Object.entries(SESSION_SETTINGS).map(
    ([name, text]) => `SELECT set_config(name, ${literal(text)}, false) FROM pg_settings WHERE name = ${literal(name)}`,
  );
  return withConnection({ ...localPlace(options), database: 'postgres' }, 'bootstrap', deadline, async (sql) => {
    assertServedBy(sql, postmaster);
    for (const statement of [...settings, ...roleStatements(options, 'all')]) await sql.query(statement, deadline);
  });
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
