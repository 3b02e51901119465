// The running totals behind the charts.
import { z } from 'zod';
import type { Shape } from '../../client/endpoint.ts';

const ACTIVITY_COUNTERS = z.object({
  /** Commits and rollbacks in all databases since the statistics were reset. */
  transactions: z.number(),
  connections: z.number(),
  /** Active sessions by wait event type, with `CPU` for none and `SyncRep` apart. */
  waits: z.record(z.string(), z.number()).optional(),
  blocks_hit: z.number().optional(),
  blocks_fetched: z.number().optional(),
  checkpoint_bytes: z.number().optional(),
  /** On a primary: how long each synchronous standby took to flush recent WAL. */
  standby_flush_ms: z.record(z.string(), z.number()).optional(),
  /** Only a primary has a position. */
  wal_position: z.number().nullish(),
  standby_lag_bytes: z.record(z.string(), z.number()).optional(),
  settings_loaded_at: z.string().optional(),
  /** Of the fullest file system that the member writes to. */
  disk_used_percent: z.number().optional(),
});
export type ActivityCounters = Shape<typeof ACTIVITY_COUNTERS>;

/** Totals since the machine started, except for the memory. */
const HOST_COUNTERS = z.object({
  cpu_ticks: z.number().optional(),
  cpu_busy_ticks: z.number().optional(),
  memory_used_percent: z.number().optional(),
  /** The block devices of the data directory, the WAL and the tablespaces. */
  disks: z
    .array(
      z.object({
        device: z.string(),
        read_bytes: z.number(),
        written_bytes: z.number(),
        requests: z.number(),
        request_ms: z.number(),
        busy_ms: z.number(),
      }),
    )
    .optional(),
});
export type HostCounters = Shape<typeof HOST_COUNTERS>;

/** With `partial=true`, the activity is left out if PostgreSQL does not answer. */
export const COUNTERS = ACTIVITY_COUNTERS.partial().extend(HOST_COUNTERS.shape).extend({
  /** On the member that runs the client probe: its successful commits, and the duration of the last one. */
  probe_commits: z.number().optional(),
  probe_commit_ms: z.number().optional(),
});
export type Counters = Shape<typeof COUNTERS>;
