// The kinds of errors that the history counts. PostgreSQL's messages can contain values, so most are stored only as their kind.
interface ErrorKind {
  /** Matches PostgreSQL's message in English from its start, because any later part may be a client's value. */
  readonly pattern?: RegExp;
  /** The clause that completes "... failed because". */
  readonly reason: string;
  readonly hint: string;
  /** Slowness causes it, so another finding is usually its cause. */
  readonly isEffect?: true;
  /** Healthy applications, bulk loads and port scanners cause it too. */
  readonly mayBeRoutine?: true;
}

/** The first match applies. The names are stored. */
const ERROR_KINDS = {
  // Only the postmaster reports this, and not as an error.
  crash: {
    reason: 'a PostgreSQL process crashed or was killed, which ended all sessions',
    hint: 'Signal 9 usually means that the machine ran out of memory. The log names the signal and the statement.',
  },
  connections: {
    pattern: /^(sorry, too many clients|remaining connection slots|too many connections for)/,
    reason: 'no connection was free',
    hint: 'Look for a leak or for more instances of the application, and connect through PgBouncer. "kornakctl user list" shows whether the user has its own connection limit.',
    isEffect: true,
  },
  // refusals.ts recognizes these.
  login: {
    reason: 'a login was refused',
    hint: 'Look for a changed password, role or pg_hba.conf.',
    mayBeRoutine: true,
  },
  // Only in stored slices; see store/store.ts.
  unavailable: {
    pattern: /^the database system is /,
    reason: 'PostgreSQL was starting, stopping or recovering',
    hint: 'Run "kornakctl events" to see why.',
  },
  deadlock: {
    pattern: /^deadlock detected/,
    reason: 'transactions deadlocked',
    hint: 'They lock the same rows in different orders. The log shows both statements.',
  },
  serialization: {
    pattern: /^could not serialize access/,
    reason: 'concurrent transactions could not be serialized',
    hint: 'They change the same rows at the isolation level REPEATABLE READ or SERIALIZABLE. Shorten them, and retry.',
    mayBeRoutine: true,
  },
  recovery: {
    pattern: /^(canceling statement|terminating connection) due to conflict with recovery/,
    reason: 'a replica canceled queries that conflicted with its recovery',
    hint: 'Check hot_standby_feedback and max_standby_streaming_delay, and look for a migration on the primary.',
  },
  timeout: {
    pattern: /^(canceling statement due to (statement|lock) timeout|terminating connection due to .*timeout)/,
    reason: 'a timeout expired',
    hint: 'Look for a statement that became slower, or for a lower timeout. "kornakctl user list" shows whether the user has its own, such as statement_timeout.',
    isEffect: true,
  },
  nowait: {
    pattern: /^could not obtain lock/,
    reason: 'a lock that they asked for with NOWAIT was not available',
    hint: 'Look for a transaction that holds its locks longer than before.',
    isEffect: true,
    mayBeRoutine: true,
  },
  ended: {
    pattern: /^(canceling statement due to user request|terminating connection due to|connection to client lost)/,
    reason: 'a client or an administrator canceled statements or ended sessions',
    hint: "Look at the application's timeouts, and at the events of this period.",
    isEffect: true,
  },
  read_only: {
    pattern: /^cannot [^"]* (in a read-only transaction|during recovery$)/,
    reason: 'a write reached a read-only server or transaction',
    hint: String.raw`Check that the application connects to the primary. If it does, default_transaction_read_only is probably on. In "kornakctl psql", \drds shows it for databases and users: remove it with ALTER DATABASE or ALTER ROLE ... RESET, and run "kornakctl pgbouncer reconnect". "kornakctl show-config" shows it for the cluster.`,
  },
  range: {
    pattern: /^nextval: reached|^(smallint|integer|bigint) out of range/,
    reason: 'a sequence or an integer reached its limit',
    hint: 'Change the column and its sequence to bigint. "kornakctl doctor" lists the sequences that are nearly used up.',
  },
  large_value: {
    pattern: /^(value )?".*" is out of range for type/s,
    reason: 'a value was out of range for its type',
    hint: 'Look for a client that sends wrong values. If they are right, as IDs that have outgrown an integer column are, change the column to bigint.',
    mayBeRoutine: true,
  },
  wraparound: {
    pattern: /^database is not accepting commands|^multixact "\w+" limit/,
    reason: 'transaction IDs or multixacts ran out',
    hint: 'End the oldest transaction, and run VACUUM. "kornakctl doctor" names what holds it back.',
  },
  space: {
    pattern: /^(could not |[\w()]+ failed).*No space left on device[^"]*$|^temporary file size exceeds/,
    reason: 'a disk was full, or temporary files reached temp_file_limit',
    hint: 'Run "kornakctl doctor" to see what uses the space.',
  },
  file: {
    pattern:
      /^invalid page in block|^could not (read|write) blocks? |^(could not |[\w()]+ failed).*(Too many open files|Input\/output error)[^"]*$/,
    reason: 'a file was damaged, or could not be read or written',
    hint: `Read the kernel's log, and run "kornakctl doctor".`,
  },
  memory: {
    pattern: /^out of (shared )?memory|^(could not |[\w()]+ failed).*Cannot allocate memory[^"]*$/,
    reason: 'memory or the lock table ran out',
    hint: 'Look at work_mem, and for a transaction that locks thousands of tables or partitions.',
  },
  schema: {
    pattern:
      /^(column|relation|function|operator|type|schema) .*does not exist|^cached plan must not change|^no schema has been selected/,
    reason: 'the schema did not match the statement',
    hint: 'Look for a migration or a deployment that came without the other. Complete it, or roll it back. If the object exists, "kornakctl user list" shows whether the user has its own search_path. "cached plan must not change" on the pooled port needs no rollback: run "kornakctl pgbouncer reconnect".',
  },
  prepared: {
    pattern: /^prepared statement .*(does not exist|already exists)/,
    reason: 'a prepared statement was missing, or existed already',
    hint: 'The driver prepares statements through PgBouncer, which needs version 1.21 and max_prepared_statements for that.',
  },
  permission: {
    pattern:
      /^(permission denied|must be owner|(\w+ row violates|query would be affected by) row-level security policy)/,
    reason: 'a privilege was missing',
    hint: 'Look for a new table without its GRANT, or for a changed role.',
  },
  constraint: {
    pattern: /^(\w+ key value|null value|new row|\w+ or \w+ on table|value for domain) .*violates .*constraint/,
    reason: 'a constraint was violated',
    hint: 'Look for a new constraint, for deleted rows, for retries, or for a sequence that is behind its table.',
    mayBeRoutine: true,
  },
  other: { reason: 'of errors of another kind', hint: '', mayBeRoutine: true },
} as const satisfies Record<string, ErrorKind>;

const KINDS = Object.entries<ErrorKind>(ERROR_KINDS);

export function errorKindOf(message: string): string {
  return KINDS.find(([, { pattern }]) => pattern?.test(message))?.[0] ?? 'other';
}

/** A later release may have stored other kinds. */
export function errorKindNamed(name: string): ErrorKind {
  return KINDS.find(([each]) => each === name)?.[1] ?? ERROR_KINDS.other;
}
