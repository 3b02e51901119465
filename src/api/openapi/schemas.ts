// The JSON documents of the REST API. Only documentation and tests load this folder, so it does not slow the agent's start.
import { z } from 'zod';

export const string = (description: string): z.ZodString => z.string().describe(description);
export const boolean = (description: string): z.ZodBoolean => z.boolean().describe(description);
export const map = (description: string): z.ZodType => z.looseObject({}).describe(description);
const integer = (description: string): z.ZodNumber => z.int().describe(description);

const lag = z.union([z.int(), z.literal('unknown')]).describe('Bytes behind the leader, or `unknown`.');
const lsn = string('An LSN such as 0/4000060, or `unknown`.');
const scope = string('Name of the cluster.');
const pause = boolean('The cluster is in maintenance mode.');

/** Fields of both the status document and a member of the cluster document. */
const memberFields = {
  site: string('Site of the member.'),
  timeline: z.int().nullable().describe('Timeline of PostgreSQL.'),
  pending_restart: boolean('Changed parameters require a restart.'),
  pending_restart_reason: map('`old_value` and `new_value` of each such parameter.'),
  scheduled_restart: map('`schedule` and the conditions of a scheduled restart.'),
  tags: map('Tags of the member.'),
};

const walPositions = z
  .object({
    location: integer('Flushed WAL position of a primary.'),
    received_location: integer('Received WAL position of a standby.'),
    replayed_location: integer('Replayed WAL position of a standby.'),
    replayed_timestamp: z.string().nullable().describe('Commit time of the last replayed transaction.'),
    paused: boolean('WAL replay is paused.'),
  })
  .partial();

export const statusSchema = z
  .object({
    state: string('State of PostgreSQL: running, starting, stopped, creating replica, unknown, …'),
    postmaster_start_time: string('A time such as 2026-11-23 06:34:44.230980+00:00.'),
    role: string('primary, replica, standby_leader, demoted or uninitialized.'),
    server_version: integer('A version number such as 150018.'),
    xlog: walPositions,
    sync_standby: boolean('The member is a synchronous standby in priority mode.'),
    quorum_standby: boolean('The member is a synchronous standby in quorum mode.'),
    replication_state: string('streaming, or in archive recovery.'),
    replication: z.array(map('A row of pg_stat_replication.')),
    pause,
    cluster_unlocked: boolean('The member knows of no leader.'),
    failsafe_mode_is_active: boolean('Failsafe mode keeps the primary running while etcd is unreachable.'),
    dcs_last_seen: integer('When etcd last answered, in seconds since the epoch.'),
    database_system_identifier: string('System identifier from pg_control.'),
    ...memberFields,
    patroni: map('`version` of the Patroni interface, `scope` and `name`.'),
    watchdog_failed: boolean('A watchdog is required but cannot be used.'),
    logger_queue_size: integer('Queued log lines, if there are more than two.'),
    logger_records_lost: integer('Dropped log lines, if there are any.'),
    kornak: map('`healing`, `job`, `work`, `settings` and `testing_settings`, if there is something to report.'),
  })
  .partial()
  .required({ state: true, role: true, dcs_last_seen: true, patroni: true });

const clusterMember = z
  .object({
    name: string('Name of the member.'),
    role: z
      .enum(['leader', 'promoted', 'standby_leader', 'sync_standby', 'quorum_standby', 'replica'])
      .describe('`promoted` holds the leader lock, and does not accept writes yet.'),
    state: string('State of replication if the member replicates, otherwise state of PostgreSQL.'),
    api_url: string('URL of its status document.'),
    host: string('Host of PostgreSQL.'),
    port: integer('Port of PostgreSQL.'),
    ...memberFields,
    receive_lag: lag,
    receive_lsn: lsn,
    replay_lag: lag,
    replay_lsn: lsn,
    lag,
    lsn,
  })
  .partial()
  .required({ name: true, role: true, state: true });

export const clusterSchema = z.object({
  members: z.array(clusterMember),
  pause: pause.optional(),
  scheduled_switchover: map(
    '`at`, `from`, `to` and `site` of a scheduled switchover. `to` is the candidate, or `site NAME`.',
  ).optional(),
  scope,
});

export const configSchema = map('The dynamic configuration: docs/reference/config.md.');

/** The schemas that OpenAPI lists as components. */
export const NAMED_SCHEMAS: Readonly<Record<string, z.ZodType>> = {
  Status: statusSchema,
  Cluster: clusterSchema,
  Config: configSchema,
};
