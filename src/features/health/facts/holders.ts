// What keeps PostgreSQL from cleaning up: old snapshots on a replica, slots and standbys, and listeners that do not read.
import { z } from 'zod';
import type { Shape } from '../../../client/endpoint.ts';
import type { Query } from '../../feature.ts';
import { jsonRows, selectRow } from '../../query.ts';
import { Sightings } from './sightings.ts';
import { firstRow, SESSION_FACTS, SESSIONS, TRANSACTIONS } from './workload.ts';

const HORIZON = z.object({
  kind: z.enum(['replication slot', 'standby']),
  name: z.string(),
  /** The oldest transaction that it needs, and the number of transactions since. */
  xid: z.string(),
  age: z.number(),
  /** How long this process has seen that same transaction. */
  unchanged_seconds: z.number(),
});
type Horizon = Shape<typeof HORIZON>;

export const HOLDER_FACTS = z.object({
  /** On a replica with hot_standby_feedback: the oldest and the longest idle transaction whose snapshot keeps rows on the primary. */
  oldest_snapshot: SESSION_FACTS.nullable(),
  idle_snapshot: SESSION_FACTS.nullable(),
  /** On a primary, the oldest first. */
  horizons: z.array(HORIZON),
  /** The notifications that some listener has not read. */
  notify_queue: z.object({ bytes: z.number(), max_bytes: z.number(), stuck_listener: SESSION_FACTS.nullable() }),
});
export type HolderFacts = Shape<typeof HOLDER_FACTS>;

const SNAPSHOTS = `${TRANSACTIONS}
  and pg_is_in_recovery() and current_setting('hot_standby_feedback')::bool and age(backend_xmin) > 0`;

const HORIZONS = `
  select kind, name, xid::text, age(xid) as age from (
    select 'replication slot' as kind, slot_name::text as name,
      case when age(catalog_xmin) > age(s.xmin) then catalog_xmin else coalesce(s.xmin, catalog_xmin) end as xid
    from pg_replication_slots s where to_json(s) ->> 'wal_status' is distinct from 'lost'
    union all select 'standby', application_name, backend_xmin from activity where backend_type = 'walsender' and datname is null) holders
  where xid is not null and not pg_is_in_recovery() order by age desc limit 20`;

/**
 * PostgreSQL does not show who listens, but an idle session has little else to send. The queue's size is fixed before
 * PostgreSQL 17.
 */
const NOTIFY_QUEUE = `
  select round(pg_notification_queue_usage() * max_bytes) as bytes, max_bytes,
    ${firstRow(`${SESSIONS} where state = 'idle' and wait_event = 'ClientWrite' order by state_change`)} as stuck_listener
  from (select coalesce(current_setting('max_notify_queue_pages', true)::bigint, ${2 ** 20})
    * current_setting('block_size')::int as max_bytes) size`;

const HOLDERS = `
  with activity as materialized (select * from pg_stat_activity where pid <> pg_backend_pid()), snapshots as (${SNAPSHOTS})
  select ${firstRow('select * from snapshots order by transaction_seconds desc')} as oldest_snapshot,
    ${firstRow(`select * from snapshots where state = 'idle in transaction' order by state_seconds desc`)} as idle_snapshot,
    ${jsonRows(HORIZONS)} as horizons, ${firstRow(NOTIFY_QUEUE)} as notify_queue`;

const sightings = new Sightings();

function keyOf({ kind, name, xid }: Horizon): string {
  return `${kind} ${xid} ${name}`;
}

/** `server` must be the same object for all readings of one server. */
export async function holderFacts(query: Query, server: object): Promise<HolderFacts> {
  const facts = await selectRow<HolderFacts>(query, HOLDERS);
  const ageOf = sightings.note(server, facts.horizons.map(keyOf));
  const horizons = facts.horizons.map((each) => ({ ...each, unchanged_seconds: ageOf(keyOf(each)) }));
  return { ...facts, horizons };
}
