/** Request timeouts in milliseconds. The next cycle retries a request that timed out. */
export const BUDGETS = {
  range: 2_000,
  /** With an observation, this stays below two thirds of the shortest usual leader lease, so slow etcd does not look like a hung loop. */
  write: 1_500,
  lease: 2_000,
  observe: 1_000,
  guard: 300,
  /** For the orders that leadership depends on. It allows for a guard that is not scheduled for a moment. */
  guardOrder: 1_000,
  probe: 1_000,
  wakeup: 2_000,
  /** A login to another member's PostgreSQL and two statements. */
  inspect: 2_000,
  /** For a leader whose heartbeat is overdue: opening the heartbeat stream, probing PostgreSQL, and reading the lease's age from etcd. */
  heartbeat: 500,
  probePostgres: 500,
  leaseAge: 300,
  settings: 1_500,
  slot: 1_500,
  /** No step starts later than this after its decision. The loop decides again instead. */
  steps: 1_000,
  kill: 10_000,
  /** How long a cycle waits for the kill. */
  fence: 1_000,
  /** The complete final check before a promotion. */
  confirm: 2_000,
} as const;
