// The choices and limits of the monitor's requests. kornakctl loads this file at every start, so it imports nothing.

export const STATS_VIEWS = ['replication', 'wal', 'slots', 'connections', 'queries', 'tables', 'locks'] as const;

/** The first of each list is the default. */
export const QUERY_SORTS = ['mean', 'total', 'calls', 'rows'] as const;
export const TABLE_SORTS = ['dead', 'size', 'live', 'writes', 'scans', 'name'] as const;
export const DEFAULT_LIMIT = 20;
export const LIMIT_MAX = 5_000;
export const SESSION_ACTIONS = ['cancel', 'end'] as const;
export const DEFAULT_SESSIONS = 30;
export const LOG_SOURCES = ['agent', 'postgres', 'etcd', 'haproxy'] as const;
export const DEFAULT_LINES = 200;
export const LINES_MAX = 10_000;
