// The configuration as JSON Schema, for editors and for the reference. What the core decodes by hand is described here.
import { z } from 'zod';
import { LOCAL_DEFAULTS, SHARED_DEFAULTS } from './defaults.ts';
import * as field from './fields.ts';
import { LOCAL_ONLY } from './known-keys.ts';
import { LOCAL_SECTIONS } from './schema.ts';

export interface JsonSchema {
  readonly [keyword: string]: unknown;
  readonly properties?: Readonly<Record<string, JsonSchema>>;
}

const tags = field.optionalSection('What this member may be used for; unknown ones are published as they are.', {
  nofailover: field.flag('It never leads, and makes no new cluster.'),
  failover_priority: field.wholeNumber(
    'Of members with equal WAL the higher one leads; 0: nofailover. 1 where not given.',
    { min: 0 },
  ),
  nosync: field.flag('No commit waits for it.'),
  sync_priority: field.wholeNumber('The higher one becomes synchronous first; 0: nosync. 1 where not given.', {
    min: 0,
  }),
  noloadbalance: field.flag('GET /replica answers 503.'),
  clonefrom: field.flag('New members are copied from it rather than from the leader.'),
  replicatefrom: field.optionalText('The member that it streams from, while that one is there.'),
  nostream: field.flag('It takes WAL from the archive alone.'),
});

const SHARED = z.object({
  ttl: field.wholeNumber("Life of a member's lease; at least loop_wait + 2 retry_timeout.", { min: 20 }),
  loop_wait: field.wholeNumber('Longest quiet time between two decisions; events come at once.', { min: 1 }),
  retry_timeout: field.wholeNumber(
    'Only bounds loop_wait: kornak.leader_ttl and failsafe_mode say how long the store may be away.',
    { min: 3 },
  ),
  maximum_lag_on_failover: field.wholeNumber('Who is further behind is not promoted.', { min: 0 }),
  maximum_lag_on_syncnode: field.wholeNumber('Who is further behind is no synchronous standby; 0 or less: no limit.', {
    min: -1,
  }),
  primary_start_timeout: field.wholeNumber('How long a crashed primary may take to recover; 0: fail over at once.', {
    min: 0,
  }),
  master_start_timeout: field.wholeNumber('Another name of primary_start_timeout.', { min: 0 }),
  primary_stop_timeout: field.wholeNumber(
    'With synchronous replication, when a primary that stops is killed; 0: after an hour. A stop that stands still for a minute is killed in any case.',
    {
      min: 0,
    },
  ),
  master_stop_timeout: field.wholeNumber('Another name of primary_stop_timeout.', { min: 0 }),
  primary_race_backoff: field.wholeNumber('How long candidates hold back while WAL still arrives.', { min: 0 }),
  synchronous_mode: field.other('Whether commits wait for standbys: off, on or quorum.', 'string', 'boolean'),
  synchronous_mode_strict: field.flag('Let commits wait rather than go on without a synchronous standby.'),
  synchronous_node_count: field.wholeNumber('How many standbys a commit waits for.', { min: 1 }),
  failsafe_mode: field.flag('Go on leading without the store while every member agrees. A new cluster has it on.'),
  check_timeline: field.flag("Who is behind the cluster's timeline is not promoted."),
  max_timelines_history: field.wholeNumber('Entries of the history that are kept; 0: all.', { min: 0 }),
  member_slots_ttl: field.duration('How long the slot of a member that is gone is kept.', 0),
  slots: field.freeMap('Permanent slots by name, each with type, database, plugin and cluster_type.'),
  permanent_replication_slots: field.freeMap('Another name of slots.'),
  permanent_slots: field.freeMap('Another name of slots.'),
  ignore_slots: field.other('Slots that are never dropped, by name, type, database and plugin.', 'array'),
  pause: field.flag('Maintenance: nothing happens by itself.'),
  standby_cluster: field.optionalSection('This cluster follows another one.', {
    host: field.optionalText('Of the other cluster; several with commas between them.'),
    port: field.wholeNumber('Its port; 5432 where not given.', { min: 1, max: 65_535 }),
    primary_slot_name: field.optionalText('Slot to stream through there; without it none is used.'),
    create_replica_methods: field.other('In place of postgresql.create_replica_methods.', 'array'),
    restore_command: field.optionalText('Fetches WAL from the archive of the other cluster.'),
    archive_cleanup_command: field.optionalText('Removes from that archive what is not needed any more.'),
    recovery_min_apply_delay: field.other('How far the standby leader stays behind.', 'string', 'integer'),
  }),
  postgresql: field.optionalSection("Beneath the same section of each member's file.", {
    use_slots: field.flag('Keep a physical slot for each member.'),
  }),
  kornak: field.optionalSection("Kornak's own settings, ignored by Patroni.", {
    leader_ttl: field.duration("Life of the leader's own lease; 3 with failsafe_mode. At most 1.5 ttl.", 2_000),
    health_timeout: field.duration('How long PostgreSQL may leave a probe unanswered.', 500),
    failover_on_crash: field.flag(
      'A synchronous standby takes over from a primary that crashed, where pg_rewind can be used.',
    ),
    divergence: field.choice('What becomes of diverged WAL that is too large to be kept aside.', ['keep', 'hold']),
  }),
});

/** Of a member's file, with the dynamic configuration as `bootstrap.dcs`. */
export function configJsonSchema(): JsonSchema {
  const local = converted(z.object({ ...LOCAL_SECTIONS, tags }));
  const shared = converted(SHARED);
  const { postgresql, bootstrap } = local.properties ?? {};
  const anywhere = Object.entries(postgresql?.properties ?? {}).filter(([key]) => !LOCAL_ONLY.includes(key));
  const dcs = extended(shared, {
    postgresql: extended(shared.properties?.['postgresql'], Object.fromEntries(anywhere)),
  });
  return {
    $schema: 'https://json-schema.org/draft/2020-12/schema',
    title: 'The configuration of a Kornak member',
    ...extended(local, {
      bootstrap: extended(bootstrap, { dcs: { description: bootstrap?.properties?.['dcs']?.['description'], ...dcs } }),
    }),
  };
}

function converted(schema: z.ZodType): JsonSchema {
  return forEditors(z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' }) as JsonSchema, []);
}

/** Nothing is required, since another file or the environment may have it; and a key without a value counts as absent. */
function forEditors(schema: JsonSchema, path: readonly string[]): JsonSchema {
  const { $schema: _schema, required: _required, minLength: _minLength, properties, ...rest } = schema;
  const key = path.join('.');
  const inner = Object.entries(properties ?? {}).map(
    ([name, each]) => [name, forEditors(each, [...path, name])] as const,
  );
  return {
    ...rest,
    ...(rest['type'] !== undefined && { type: [rest['type'], 'null'].flat() }),
    default: LOCAL_DEFAULTS[key] ?? SHARED_DEFAULTS[key],
    ...(properties && { properties: Object.fromEntries(inner) }),
  };
}

function extended(schema: JsonSchema | undefined, properties: Readonly<Record<string, JsonSchema>>): JsonSchema {
  return { ...schema, properties: { ...schema?.properties, ...properties } };
}
