// The cluster that a cluster file describes, with defaults applied.
import { textField } from '../../core/layout/fields.ts';
import { slotNameOf } from '../../core/basics/slot-name.ts';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import type { CrossSitePolicy } from '../../core/settings/cross-site-policy.ts';
import type { WatchdogMode } from '../../core/model/watchdog.ts';
import type { GroupAccess } from '../../features/admin/roles/groups.ts';
import type { Workload } from '../../features/admin/tune/propose.ts';
import type { AdoptSpec } from './adopt-section.ts';
import type { AptSpec } from './apt-section.ts';
import type { ClusterFile } from './declarations.ts';
import type { Recipient } from './secrets-section.ts';
import type { ExtensionSpec } from './extensions.ts';
import type { MaintenanceWindow } from './updates-section.ts';

export const ROLES = ['database', 'etcd', 'proxy'] as const;
export type Role = (typeof ROLES)[number];

export interface Host {
  readonly name: string;
  /** The IP address at which the other hosts reach it. */
  readonly address: string;
  readonly roles: readonly Role[];
  /** The destination for ssh, if it is not the address. */
  readonly sshHost?: string | undefined;
  readonly site?: string | undefined;
  readonly tags?: JsonRecord | undefined;
}

export interface SshSettings {
  readonly user: string | undefined;
  readonly port: number | undefined;
  readonly identityFile: string | undefined;
  readonly configFile: string | undefined;
}

export interface ExistingEtcd {
  readonly hosts: readonly string[];
  readonly protocol: 'http' | 'https';
  readonly username: string | undefined;
  /** These four name files in the secrets directory. */
  readonly password: string | undefined;
  readonly cacert: string | undefined;
  readonly cert: string | undefined;
  readonly key: string | undefined;
}

export interface PostgresSpec {
  /** If undefined, the version comes from the hosts. */
  readonly version: number | undefined;
  readonly allowsUnknownVersion: boolean;
  readonly port: number;
  readonly dataDir: string | undefined;
  readonly workload: Workload;
  readonly synchronousMode: 'on' | 'quorum' | 'off' | undefined;
  readonly requiresStandby: boolean | undefined;
  readonly sessionMemoryLimit: string | undefined;
  readonly crossSite: CrossSitePolicy | undefined;
  readonly preferredSite: string | undefined;
  readonly parameters: JsonRecord;
  readonly pgHba: readonly string[];
}

/** The `proxy` section. Its hosts are in `ClusterSpec.hosts`, and its health port has been chosen. */
export type ProxySpec = Omit<ClusterFile['proxy'], 'hosts' | 'healthPort'> & { readonly healthPort: number };

export interface UserSpec {
  readonly name: string;
  readonly database: string;
  readonly access: GroupAccess;
}

/** Setup leaves alone what is undefined. */
export interface RoleOptions {
  readonly name: string;
  readonly canCreateDb: boolean | undefined;
  readonly canCreateRole: boolean | undefined;
  readonly connectionLimit: number | undefined;
  readonly settings: Readonly<Record<string, string>> | undefined;
}

export interface DashboardSpec {
  readonly port: number;
  /** `password` names a file in the secrets directory. */
  readonly users: readonly { readonly name: string; readonly role: string; readonly password: string }[];
  readonly hostNames: readonly string[];
}

/** What the hosts record of `setup apply --from-backup`. */
export interface Rebuild {
  readonly version: 1;
  readonly isRehearsal: boolean;
  /** Undefined for the end of the archive. */
  readonly time?: { readonly typed: string; readonly utc: string } | undefined;
  /** Buckets are read as they were then. */
  readonly repoTime?: Rebuild['time'];
  /** The repository had the cluster file and /config. */
  readonly hasSavedSettings: boolean;
  readonly isRestored: boolean;
}

export interface ClusterSpec {
  /** The file as it was written. The nodes keep it. */
  readonly text?: string | undefined;
  readonly rebuild?: Rebuild | undefined;
  readonly name: string;
  readonly hosts: readonly Host[];
  readonly adopt: AdoptSpec | undefined;
  readonly postgres: PostgresSpec;
  readonly proxy: ProxySpec;
  /** Undefined if the file has no `pause_tolerance`, which the proxies treat as 0. */
  readonly pauseToleranceMs: number | undefined;
  readonly disk: JsonRecord | undefined;
  readonly deadPeers: { readonly endsSessions: boolean; readonly setsSysctl: boolean };
  readonly databases: readonly string[];
  /** The locales of the databases that specify one. */
  readonly locales: readonly { readonly database: string; readonly locale: string }[];
  /** The owners of the databases come first. An owner of several has an entry for each. */
  readonly users: readonly UserSpec[];
  readonly roleOptions: readonly RoleOptions[];
  readonly extensions: readonly ExtensionSpec[];
  /** Networks in CIDR notation. */
  readonly clients: readonly string[];
  readonly existingEtcd: ExistingEtcd | undefined;
  /** As in a member's file, with `{secret: NAME}` in place of each secret. */
  readonly backup: JsonRecord | undefined;
  /** The passphrase in `backup` is not from the file. */
  readonly hasImpliedPassphrase?: boolean;
  /** The pooled port refuses `SYSTEM_ROLES`. A cluster that was installed without this rule does not get it. */
  readonly poolRefusesSystemRoles?: boolean;
  readonly alerts: JsonRecord | undefined;
  readonly probe: JsonRecord | undefined;
  readonly checksums: JsonRecord | undefined;
  readonly cache: JsonRecord | undefined;
  readonly window: MaintenanceWindow | undefined;
  readonly dashboard: DashboardSpec | undefined;
  /** If undefined, certificates last as long as their CA. */
  readonly certificateDays: number | undefined;
  readonly watchdog:
    | { readonly mode: WatchdogMode; readonly device: string; readonly safetyMarginS: number }
    | undefined;
  readonly log: JsonRecord | undefined;
  readonly apt: AptSpec;
  /** Empty unless the secrets are shared in an encrypted file. */
  readonly recipients: readonly Recipient[];
  /** Without `publicPorts`, the ports of other programs are not filtered. */
  readonly firewall:
    | { readonly admins: readonly string[]; readonly publicPorts?: readonly number[] | undefined }
    | undefined;
  /** If false, `firewall` depends on how the cluster was created. See `withImpliedProtection`. */
  readonly statesFirewall: boolean;
  readonly ssh: SshSettings;
}

/** The most that fits PgBouncer's open files, with room for its server connections. */
export const CLIENTS_MAX = 50_000;

export const PORTS = { api: 8008, etcdClient: 2379, etcdPeer: 2380 } as const;

/** The roles that the agent uses. */
export const SYSTEM_ROLES = { superuser: 'postgres', replication: 'replicator', rewind: 'rewinder' } as const;

export function hostsWith<Each extends Host>(role: Role, hosts: readonly Each[]): readonly Each[] {
  return hosts.filter(({ roles }) => roles.includes(role));
}

/** The directories for backups that all nodes share. */
export function repositoryPaths({ backup }: ClusterSpec): readonly string[] {
  return [backup, backup?.['second']]
    .map((section) => (isRecord(section) ? section['repository'] : undefined))
    .flatMap((repository) => (isRecord(repository) ? (textField(repository, 'path') ?? []) : []));
}

export function isSameHost(a: Host, b: Host): boolean {
  return a.name === b.name && a.address === b.address;
}

/** The nodes whose names give the same replication slot as that of an earlier node. */
export function slotClashes(hosts: readonly Host[]): readonly { name: string; other: string; slot: string }[] {
  const names = hostsWith('database', hosts).map(({ name }) => name);
  return names.flatMap((name, index) => {
    const slot = slotNameOf(name);
    const other = names.slice(0, index).find((each) => slotNameOf(each) === slot);
    return other === undefined ? [] : [{ name, other, slot }];
  });
}

export function hostLabel({ name, address }: Host): string {
  return `${name} (${address})`;
}
