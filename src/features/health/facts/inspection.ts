// The response of `GET /kornak/monitor/inspection`: what doctor needs from one member. It costs more than the facts alone.
import { z } from 'zod';
import type { Thresholds } from '../thresholds.ts';
import type { MemberFacts } from './member-facts.ts';
import type { UnmanagedPrimary } from './unmanaged-primaries.ts';

export interface Inspection {
  readonly facts: MemberFacts;
  /** From `kornak.alerts` as it applies to this member. Null while those settings are invalid. */
  readonly thresholds: Thresholds | null;
  readonly agent_version: string;
  /** The systemd unit that runs the agent, if any. */
  readonly agent_unit?: string | undefined;
  /** The member's configuration file, for use in messages. */
  readonly config_file: string;
  /** The login for fixes that run SQL. `password_file` is a path on the member's host. */
  readonly superuser: { readonly username: string; readonly password_file: string | null };
  readonly api: ApiProtection;
  /** Null if PostgreSQL did not answer. */
  readonly hba: HbaFacts | null;
  readonly other_services: readonly OtherService[];
  /** This host runs etcd as `kornakctl setup` installs it. */
  readonly has_setup_etcd: boolean;
  /** `kornakctl setup` wrote the member's file. Kornak 0.3 lacks this and the next three fields. */
  readonly is_from_setup?: boolean | undefined;
  /** The number of channels that this member sends notifications to. */
  readonly alert_channels?: number | undefined;
  /** From the alerts, if they are configured. */
  readonly roster?: Roster | undefined;
  /** The addresses of recent members. */
  readonly api_urls?: Readonly<Record<string, string>> | undefined;
  /** `kornakctl setup` wrote firewall rules for this host, but the kernel does not have them. */
  readonly is_firewall_missing?: boolean;
  readonly virtual_ip?: VirtualIpFacts | undefined;
  /** The directory that `restore --inspect` created, if it exists. */
  readonly inspection_copy: string | null;
  /** The members whose agent does not answer, but whose PostgreSQL is running as a primary. */
  readonly unmanaged_primaries: readonly UnmanagedPrimary[];
}

export const ROSTER = z.array(z.object({ name: z.string(), apiUrl: z.string(), isForgotten: z.boolean() })).readonly();
/** The members that the cluster is expected to have. */
export type Roster = z.infer<typeof ROSTER>;

export interface VirtualIpFacts {
  readonly address: string;
  /** The names of the proxy hosts. */
  readonly hosts: readonly string[];
  /** Why this member cannot connect to the write port. */
  readonly error: string | null;
  /** This host has the address. */
  readonly is_held: boolean;
  readonly is_keepalived_stopped: boolean;
}

export interface ApiProtection {
  readonly listen: string;
  /** Changes need a password or a client certificate. */
  readonly is_authenticated: boolean;
  /** It listens on a loopback address or has an allowlist. */
  readonly is_restricted: boolean;
  readonly is_tls: boolean;
  readonly verifies_peers: boolean;
}

export interface HbaFacts {
  readonly file: string;
  /** Where the lines are maintained: /config, the member's file, or pg_hba.conf itself. */
  readonly source: 'cluster' | 'member' | 'file';
  readonly rules: readonly HbaRule[];
}

/** A row of pg_hba_file_rules, without the options, which may hold secrets. */
export interface HbaRule {
  readonly line: number | null;
  readonly type: string | null;
  readonly databases: readonly string[] | null;
  readonly users: readonly string[] | null;
  readonly address: string | null;
  readonly netmask: string | null;
  readonly method: string | null;
  readonly error: string | null;
}

/** A service that would start PostgreSQL on the member's data directory. */
export interface OtherService {
  readonly kind: 'debian-cluster' | 'systemd-unit';
  /** Such as `15/main` or `postgresql-16.service`. */
  readonly name: string;
  /** start.conf, or the unit file. */
  readonly file: string;
}
