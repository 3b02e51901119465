// The responses of the admin feature's GET routes. None contains a secret.
import type { Hardware } from './hardware.ts';

export const AGENT_ROLES = ['superuser', 'replication', 'rewind'] as const;
export type AgentRole = (typeof AGENT_ROLES)[number];

export interface AdminStatus {
  /** This request was authenticated and came over TLS, so the member would accept secrets in it. */
  readonly accepts_secrets: boolean;
  readonly config_paths: readonly string[];
  /** See inbox.ts. */
  readonly inbox: { readonly dir: string; readonly marker: string };
  /** The user names of the roles that have a password in the member's configuration. */
  readonly usernames: Readonly<Partial<Record<AgentRole, string>>>;
  readonly rotation: RotationStatus | null;
}

export interface RotationStatus {
  readonly id: string;
  /** Every member that takes part. */
  readonly members: readonly string[];
  readonly roles: readonly AgentRole[];
  /** staged: nothing has changed yet. switching: PostgreSQL may have the new passwords. done: the member uses them. */
  readonly phase: 'staged' | 'switching' | 'done';
}

export interface ServerSetting {
  readonly name: string;
  /** As SHOW prints it. */
  readonly value: string;
  readonly unit: string | null;
  readonly needs_restart: boolean;
  /** A file that overrides the agent's settings, such as postgresql.auto.conf. */
  readonly overridden_in: string | null;
}

export interface TuningFacts {
  readonly hardware: Hardware;
  /** Members with the same `id` share a machine. */
  readonly machine: { readonly id: string | undefined; readonly memory_bytes: number; readonly cores: number };
  /** Empty if PostgreSQL does not answer. */
  readonly settings: readonly ServerSetting[];
}

export interface PortFacts {
  readonly postgresql: number;
  readonly restapi: number;
  readonly dashboard: number | undefined;
  readonly pgbackrest: number | undefined;
  readonly pgbouncer: number | undefined;
  /** Its ports are only in its own configuration. */
  readonly has_haproxy: boolean;
  readonly ssh: readonly number[];
}

export interface InstalledCertificate {
  /** Several services may share one file. */
  readonly services: readonly string[];
  readonly certfile: string;
  readonly keyfile: string;
  /** In PEM format. Empty if the file cannot be read. */
  readonly certificate: string;
  /** The addresses under which other members reach the services. */
  readonly hosts: readonly string[];
  /** When its CA expires, if the member has that CA. */
  readonly ca_expires_at?: string | undefined;
  /** What is wrong with it. */
  readonly defect: string | undefined;
  /** Why the agent cannot replace it. */
  readonly blocker: string | undefined;
}
