// The response of `GET /kornak/monitor/inspection`: what doctor needs from one member. It costs more than the facts alone.
import { z } from 'zod';
import { endpointsOf, type Shape } from '../../../client/endpoint.ts';
import { UNLOGGED_TABLES } from '../../../client/operations/survival.ts';
import { FAILING_CHANNEL } from './failing-channel.ts';
import { CHECKSUM_RECORD } from '../../checksums/record.ts';
import { LAST_DUMP } from './last-dump.ts';
import { LOGIN_FACTS } from './logins.ts';
import { MEMBER_FACTS } from './member-facts.ts';
import { SET_ASIDE_COPY } from './set-aside.ts';
import { PLATFORM } from './platform.ts';
import { POOLED_LOCK } from './pooled-locks.ts';

export const ROSTER = z.array(z.object({ name: z.string(), apiUrl: z.string(), isForgotten: z.boolean() })).readonly();
/** The members that the cluster is expected to have. */
export type Roster = z.infer<typeof ROSTER>;

const VIRTUAL_IP_FACTS = z.object({
  address: z.string(),
  /** The names of the proxy hosts. */
  hosts: z.array(z.string()),
  /** Why this member cannot connect to the write port. */
  error: z.string().nullable(),
  /** This host has the address. */
  is_held: z.boolean(),
  is_keepalived_stopped: z.boolean(),
});
export type VirtualIpFacts = Shape<typeof VIRTUAL_IP_FACTS>;

const API_PROTECTION = z.object({
  listen: z.string(),
  /** Changes need a password or a client certificate. */
  is_authenticated: z.boolean(),
  /** It listens on a loopback address, or admits only some addresses without a login. Only 0.13.0 reads it, and requires it. */
  is_restricted: z.boolean().optional(),
  /** Its file has no protection of its own, so it admits the members' hosts while they lack a common login. */
  has_default_access: z.boolean(),
  is_tls: z.boolean(),
  verifies_peers: z.boolean(),
});
export type ApiProtection = Shape<typeof API_PROTECTION>;

/** A row of pg_hba_file_rules, without the options, which may hold secrets. */
const HBA_RULE = z.object({
  line: z.number().nullable(),
  type: z.string().nullable(),
  databases: z.array(z.string()).nullable(),
  users: z.array(z.string()).nullable(),
  address: z.string().nullable(),
  netmask: z.string().nullable(),
  method: z.string().nullable(),
  error: z.string().nullable(),
});
export type HbaRule = Shape<typeof HBA_RULE>;

const HBA_FACTS = z.object({
  file: z.string(),
  /** Where the lines are maintained: /config, the member's file, or pg_hba.conf itself. */
  source: z.enum(['cluster', 'member', 'file']),
  rules: z.array(HBA_RULE),
});
export type HbaFacts = Shape<typeof HBA_FACTS>;

/** A service that would start PostgreSQL on the member's data directory. */
const OTHER_SERVICE = z.object({
  kind: z.enum(['debian-cluster', 'systemd-unit']),
  /** Such as `15/main` or `postgresql-16.service`. */
  name: z.string(),
  /** start.conf, or the unit file. */
  file: z.string(),
});
export type OtherService = Shape<typeof OTHER_SERVICE>;

const UNMANAGED_PRIMARY = z.object({ member: z.string(), address: z.string() });
export type UnmanagedPrimary = Shape<typeof UNMANAGED_PRIMARY>;

const INSPECTION = z.object({
  facts: MEMBER_FACTS,
  /** From `kornak.alerts` as it applies to this member. Null while those settings are invalid. The previous release may have fewer of them. */
  thresholds: z.record(z.string(), z.number()).nullable(),
  agent_version: z.string(),
  /** The systemd unit that runs the agent, if any. */
  agent_unit: z.string().optional(),
  /** The member's configuration file, for use in messages. */
  config_file: z.string(),
  /** The login for fixes that run SQL. `password_file` is a path on the member's host. */
  superuser: z.object({ username: z.string(), password_file: z.string().nullable() }),
  api: API_PROTECTION,
  /** Null if PostgreSQL did not answer. */
  hba: HBA_FACTS.nullable(),
  other_services: z.array(OTHER_SERVICE),
  /** Debian's clusters of an earlier major version that have the member's data or configuration. */
  older_debian_clusters: z
    .array(z.object({ name: z.string(), dir: z.string(), is_in_use: z.boolean(), data_dir: z.string() }))
    .optional(),
  /** This host runs etcd as `kornakctl setup` installs it. */
  has_setup_etcd: z.boolean(),
  /** `kornakctl setup` wrote the member's file. Absent if its disk does not answer. */
  is_from_setup: z.boolean().optional(),
  /** The number of channels that this member sends notifications to. */
  alert_channels: z.number(),
  /** It has channels, and none of them takes warnings. */
  sends_only_critical: z.boolean().optional(),
  /** From the alerts, if they are configured. */
  roster: ROSTER.optional(),
  /** The addresses of recent members. */
  api_urls: z.record(z.string(), z.string()).optional(),
  /** The members that the agent has seen in the last day. */
  recent_members: z.array(z.string()).optional(),
  /** From the alerts. */
  failing_channels: z.array(FAILING_CHANNEL).optional(),
  platform: PLATFORM,
  /** Known faults of the host's pgBackRest and PgBouncer that can affect this cluster. */
  known_faults: z.array(z.string()).readonly(),
  /** `kornakctl setup` wrote firewall rules for this host, but the kernel does not have them. */
  is_firewall_missing: z.boolean(),
  /** The agent is root, but runs its callbacks and hooks as postgres. */
  has_unprivileged_hooks: z.boolean(),
  /** The key of `etcd3` that turns off a check of etcd's certificate. */
  skipped_etcd_check: z.string().optional(),
  /** On the primary: the databases in which other roles can use or replace PgBouncer's lookup function. */
  unsafe_lookups: z.object({ databases: z.array(z.string()), is_complete: z.boolean() }).optional(),
  /** On the primary. */
  unlogged_tables: UNLOGGED_TABLES.optional(),
  /** On a primary with a PgBouncer. */
  pooled_locks: z.array(POOLED_LOCK).optional(),
  /** On the primary. */
  logins: LOGIN_FACTS.optional(),
  /** The machines that `setup recover` declared lost, and that this host fences. */
  fenced_hosts: z.array(z.string()),
  /** From ALTER SYSTEM. Null replaces a value that may be a secret. */
  altered_settings: z.record(z.string(), z.string().nullable()).optional(),
  /** Why the load history cannot count the errors in a translated log. */
  unreadable_language: z.string().optional(),
  virtual_ip: VIRTUAL_IP_FACTS.optional(),
  /** The directory that `restore --inspect` created, if it exists. */
  inspection_copy: z.string().nullable(),
  /** The checksum passes of all members. */
  checksums: z.array(CHECKSUM_RECORD).optional(),
  /** Only on the leader. Without a schedule, it is empty. */
  last_dump: LAST_DUMP.optional(),
  set_aside: z.array(SET_ASIDE_COPY).optional(),
  /** In the data directory. */
  unreadable_files: z.array(z.string()).optional(),
  /** In the data directory. */
  unwritable_directories: z.array(z.string()).optional(),
  /** The members whose agent does not answer, but whose PostgreSQL is running as a primary. */
  unmanaged_primaries: z.array(UNMANAGED_PRIMARY),
});
export type Inspection = Shape<typeof INSPECTION>;

/** Declared here, because the alerts call it too and must not depend on the monitor. */
export const INSPECT = endpointsOf('monitor').endpoint('GET', '/inspection', INSPECTION);
