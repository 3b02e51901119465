// The settings that the agent's sessions rely on. They override the defaults of the server, the database and the role, which
// operators choose for their applications.

/** The owner of a database can set these for every session in it, including the superuser's. */
const AS_SUPERUSER = {
  role: 'none',
  default_transaction_read_only: 'off',
  standard_conforming_strings: 'on',
  // One that is missing refuses the login.
  local_preload_libraries: '',
};

/** In the form of `PGOPTIONS`, for programs that choose their own search path and timeouts. */
export const SUPERUSER_OPTIONS = Object.entries(AS_SUPERUSER)
  .map(([name, value]) => `-c ${name}=${value}`)
  .join(' ');

/** For work on whole tables, such as a restore. Only a superuser may set it, so it is not among the settings of every session. */
export const NO_TEMP_FILE_LIMIT = 'temp_file_limit=-1';

export const SEARCH_PATH = 'pg_catalog';

const EVERY_VERSION = {
  ...AS_SUPERUSER,
  search_path: SEARCH_PATH,
  // A standby cannot run serializable transactions.
  default_transaction_isolation: 'read committed',
  lock_timeout: '0',
  idle_in_transaction_session_timeout: '0',
  exit_on_error: 'off',
  // With a low jit_above_cost, compiling a status query takes longer than its deadline.
  jit: 'off',
};

/** Timeouts that end a session, with the major version that introduced them. Older servers refuse a connection that names them. */
const NEWER_TIMEOUTS = { idle_session_timeout: 14, transaction_timeout: 17 };

/** The names of the timeouts that `sessionOptions` turns off only if it is given the server's version. */
export function newerTimeouts(majorVersion: number): readonly string[] {
  return Object.entries(NEWER_TIMEOUTS).flatMap(([name, since]) => (majorVersion >= since ? [name] : []));
}

/** An application's login trigger may rely on its own search path. Only a superuser may set this. */
export const NO_EVENT_TRIGGERS = 'event_triggers=off';

/** Login triggers came with the setting that turns them off. */
export function hasLoginTriggers(majorVersion: number): boolean {
  return majorVersion >= 17;
}

interface SessionChoices {
  /** Null leaves the path to the server's defaults, for a session that sets it after the login. */
  readonly searchPath?: string | null | undefined;
  /** The default suits a superuser. */
  readonly skipsEventTriggers?: boolean;
}

/** In the form of `PGOPTIONS`. A `statementTimeoutMs` of 0 means no limit. */
export function sessionOptions(
  statementTimeoutMs: number,
  majorVersion = 0,
  { searchPath = SEARCH_PATH, skipsEventTriggers = hasLoginTriggers(majorVersion) }: SessionChoices = {},
): string {
  const settings = [
    ...Object.entries({ ...EVERY_VERSION, search_path: searchPath }).flatMap(([name, value]) =>
      value === null ? [] : `${name}=${value.replaceAll(/[\s\\]/g, String.raw`\$&`)}`,
    ),
    ...newerTimeouts(majorVersion).map((name) => `${name}=0`),
    ...(skipsEventTriggers ? [NO_EVENT_TRIGGERS] : []),
    `statement_timeout=${statementTimeoutMs}`,
  ];
  return settings.map((setting) => `-c ${setting}`).join(' ');
}
