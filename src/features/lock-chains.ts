// The query that finds out who blocks a session. pg_blocking_pids briefly locks the whole lock manager, and its result grows with the
// queue, so each caller chooses the sessions that are worth it.

interface Following {
  /** Selects the `pid` to continue with, if any, from the array `blocked_by`. */
  readonly next: string;
  /** Includes the first sessions. */
  readonly rowsMax: number;
}

/**
 * SQL for the `pid` and `blocked_by` of the sessions whose `pid` the query `first` selects. With `following`, their blockers come after
 * them, step by step. A prepared transaction has the pid 0.
 */
export function lockChains(first: string, following?: Following): string {
  const start = traced(`(${first})`);
  if (following === undefined) return start;
  return `
    with recursive links as (${start} union ${traced(`links, lateral (${following.next})`)})
    select * from links limit ${following.rowsMax}`;
}

function traced(from: string): string {
  return `select chosen.pid, pg_blocking_pids(chosen.pid) as blocked_by from ${from} chosen`;
}
