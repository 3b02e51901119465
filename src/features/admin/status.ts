// The responses of the admin feature's GET routes. None contains a secret.
import { z } from 'zod';
import type { Shape } from '../../client/endpoint.ts';
import { AGENT_ROLES } from './agent-roles.ts';
import { HARDWARE } from './hardware.ts';

export const ROTATION_STATUS = z.object({
  id: z.string(),
  /** Every member that takes part. */
  members: z.array(z.string()),
  roles: z.array(z.enum(AGENT_ROLES)),
  /** staged: nothing has changed yet. switching: PostgreSQL may have the new passwords. done: the member uses them. */
  phase: z.enum(['staged', 'switching', 'done']),
});
export type RotationStatus = Shape<typeof ROTATION_STATUS>;

export const ADMIN_STATUS = z.object({
  /** This request was authenticated and came over TLS, so the member would accept secrets in it. */
  accepts_secrets: z.boolean(),
  config_paths: z.array(z.string()),
  /** See inbox.ts. */
  inbox: z.object({ dir: z.string(), marker: z.string() }),
  /** The user names of the roles that have a password in the member's configuration. */
  usernames: z.record(z.string(), z.string().optional()),
  rotation: ROTATION_STATUS.nullable(),
});
export type AdminStatus = Shape<typeof ADMIN_STATUS>;

const SERVER_SETTING = z.object({
  name: z.string(),
  /** As SHOW prints it. */
  value: z.string(),
  unit: z.string().nullable(),
  needs_restart: z.boolean(),
  /** A file that overrides the agent's settings, such as postgresql.auto.conf. */
  overridden_in: z.string().nullable(),
});
export type ServerSetting = Shape<typeof SERVER_SETTING>;

export const TUNING_FACTS = z.object({
  hardware: HARDWARE,
  /** Members with the same `id` share a machine. */
  machine: z.object({ id: z.string().optional(), memory_bytes: z.number(), cores: z.number() }),
  /** Empty if PostgreSQL does not answer. */
  settings: z.array(SERVER_SETTING),
});
export type TuningFacts = Shape<typeof TUNING_FACTS>;

export const PORT_FACTS = z.object({
  postgresql: z.number(),
  restapi: z.number(),
  dashboard: z.number().optional(),
  pgbackrest: z.number().optional(),
  pgbouncer: z.number().optional(),
  /** Its ports are only in its own configuration. */
  has_haproxy: z.boolean(),
  ssh: z.array(z.number()),
});
export type PortFacts = Shape<typeof PORT_FACTS>;

export const INSTALLED_CERTIFICATE = z.object({
  /** Several services may share one file. */
  services: z.array(z.string()),
  certfile: z.string(),
  keyfile: z.string(),
  /** In PEM format. Empty if the file cannot be read. */
  certificate: z.string(),
  /** The addresses under which other members reach the services. */
  hosts: z.array(z.string()),
  /** When its CA expires, if the member has that CA. */
  ca_expires_at: z.string().optional(),
  /** What is wrong with it. */
  defect: z.string().optional(),
  /** Why it is unknown whether a running server presents it. */
  unchecked: z.string().optional(),
  /** Why the agent cannot replace it. */
  blocker: z.string().optional(),
});
export type InstalledCertificate = Shape<typeof INSTALLED_CERTIFICATE>;

export const GRANT = z.object({
  database: z.string(),
  access: z.enum(['owner', 'read-write', 'read-only', 'connect']),
});

export const USER_INFO = z.object({
  name: z.string(),
  attributes: z.array(z.string()),
  grants: z.array(GRANT),
  memberOf: z.array(z.string()),
  password: z.enum(['scram', 'md5', 'none']),
  salt: z.object({ iterations: z.number(), salt: z.string() }).optional(),
  /** VALID UNTIL, judged by the server's clock. */
  expiry: z.object({ at: z.string(), hasPassed: z.boolean() }).optional(),
  connectionLimit: z.number().optional(),
  /** Those of ALTER ROLE … SET, with their secrets hidden. */
  settings: z.array(z.object({ name: z.string(), value: z.string(), database: z.string().optional() })).optional(),
});
export type UserInfo = Shape<typeof USER_INFO>;
