// What setup knows about the hosts and the cluster before it plans.
import type { Catalog as AccessCatalog } from '../../features/admin/roles/catalog.ts';
import type { ShownMember } from '../../api/status/cluster-document.ts';
import { followsLeader } from '../../client/members/roles.ts';
import type { Diagnosis } from '../../client/planned-work/findings.ts';
import { readYaml } from '../../config/yaml/yaml-file.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import type { Hardware } from '../../features/admin/hardware.ts';
import type { Host } from '../cluster-file/cluster-spec.ts';
import type { ServiceState } from '../remote/services.ts';
import { ETCD_DIR, PATHS } from '../render/layout.ts';
import type { Manifest } from '../render/manifest.ts';
import type { OtherFirewall } from './other-firewall.ts';

export interface ExistingFile {
  readonly content: string;
  readonly sha256: string;
  readonly owner: string;
  readonly mode: number;
}

export interface DataDirectory {
  readonly path: string;
  /** Undefined if the directory has files, but no control file. */
  readonly systemId: string | undefined;
  /** The major version of PostgreSQL. */
  readonly version?: number | undefined;
  readonly isRunning: boolean;
}

/** A service that Debian's packages set up by themselves. */
export interface StockService {
  readonly unit: string;
  readonly ports: readonly number[];
  readonly isRunning: boolean;
  /** It is running, or starts at boot. */
  readonly isOn: boolean;
  /** Why it must be left alone. Undefined if it is unused. */
  readonly use: string | undefined;
  /** It is masked, or has an administrator's own unit file. */
  readonly isOverridden?: boolean;
}

export interface Accounts {
  /** Names by their number. */
  readonly users: ReadonlyMap<number, string>;
  readonly groups: ReadonlyMap<number, string>;
  /** The owner of the directory in backup.repository.path. */
  readonly repositoryUid: number | undefined;
  readonly canWriteRepository: boolean;
}

export interface HostFacts {
  readonly os: { readonly id: string; readonly version: string; readonly name: string; readonly codename?: string };
  readonly hasSystemd: boolean;
  readonly architecture: string;
  readonly addresses: readonly string[];
  readonly hardware: Hardware;
  readonly freeBytes: number;
  /** The versions of the installed packages. */
  readonly packages: ReadonlyMap<string, string>;
  /** The versions of the packages that dpkg has unpacked but not configured, because apt is running or was interrupted. */
  readonly unconfigured?: ReadonlyMap<string, string>;
  /** Whether each installed package of PostgreSQL was built with lz4. */
  readonly usesLz4?: ReadonlyMap<string, boolean>;
  /** The version of the process, such as 1.18.0. An update of the package does not restart it. */
  readonly runningPgbouncer?: string | undefined;
  /** The CVE numbers in the changelog of the installed PgBouncer. */
  readonly pgbouncerPatches?: readonly string[];
  readonly listeners: readonly { readonly port: number; readonly program: string }[];
  readonly services: ReadonlyMap<string, ServiceState>;
  readonly stock: readonly StockService[];
  /** The files in the places where setup writes. */
  readonly files: ReadonlyMap<string, ExistingFile>;
  readonly manifest: Manifest | undefined;
  /** When it got the cluster file that it keeps, such as `2024-01-16 12:00:00 UTC`. */
  readonly appliedAt?: string | undefined;
  readonly pending: readonly string[];
  /** Only those that are not empty. */
  readonly dataDirs: readonly DataDirectory[];
  readonly hasEtcdData: boolean;
  /** The kernel lacks rules of the firewall's file, or has others, whatever the state of its unit. */
  readonly hasFirewallDrift?: boolean;
  /** The other firewalls (ufw, firewalld) that are active on the host. */
  readonly otherFirewalls?: readonly OtherFirewall[];
  /** The kernel is Linux 7.0 or later, and has reserved no huge pages. */
  readonly lacksHugePages?: boolean;
  /** Why the kernel lacks PgBouncer's source filter, although the host has its file. */
  readonly poolFilterFault?: 'missing' | 'unsupported' | undefined;
  /** unattended-upgrades is installed, and has Automatic-Reboot on. */
  readonly rebootsUnattended?: boolean;
  readonly accounts?: Accounts;
  /** The backup directories of the cluster file that do not exist. */
  readonly missingRepositories?: readonly string[];
  /** The watchdog devices that belong to postgres. */
  readonly watchdogs?: readonly string[];
  /** The control files and libraries of the file's extensions that exist. */
  readonly extensionFiles?: readonly string[];
  /** The context of each parameter, such as `postmaster`. Empty until PostgreSQL is installed. */
  readonly parameters: ReadonlyMap<string, string>;
}

/** The results of the checks that depend on the facts of all hosts. */
export interface HostProbe {
  /** Bounds of the host's clock minus ours. */
  readonly clockOffsetMs: readonly [low: number, high: number];
  /** Without `mustListen`, a refused connection counts as success. */
  readonly blocked: readonly { readonly address: string; readonly port: number; readonly mustListen: boolean }[];
  /** The version that apt would install, for each missing package. Undefined if apt cannot get its package lists. */
  readonly candidates: ReadonlyMap<string, string> | undefined;
  /** Whether each of those was built with lz4. */
  readonly usesLz4?: ReadonlyMap<string, boolean>;
  /** Why apt could not refresh the lists of the host's own repositories. */
  readonly listsError?: string | undefined;
  /** The same for the repositories in the cluster file. */
  readonly sourcesError?: string | undefined;
}

export interface ObservedHost extends Host {
  readonly facts: HostFacts;
}

/** A host that was in the cluster, and is not in the file. */
export interface LeavingHost extends Host {
  /** Undefined if it cannot be reached, or is no longer set up as this host. */
  readonly facts: HostFacts | undefined;
}

export interface EtcdMember {
  readonly id: string;
  readonly name: string;
  readonly address: string;
  readonly isLearner: boolean;
  readonly hasStarted: boolean;
  readonly isHealthy: boolean;
}

/** A member's key in etcd, and its role according to the leader lock and /sync. */
export type MemberState = Pick<ShownMember, 'name' | 'role' | 'data'>;

export interface RoleState {
  readonly canCreateDb: boolean;
  readonly canCreateRole: boolean;
  readonly connectionLimit: number;
  /** As NAME=VALUE. */
  readonly settings: readonly string[];
}

export interface Catalog {
  /** Each role with the roles that it is a member of. */
  readonly roles: Readonly<Record<string, readonly string[]>>;
  readonly databases: readonly string[];
  /** The owner of each database. */
  readonly owners?: Readonly<Record<string, string>>;
  /** The directories of the tablespaces outside the data directory. */
  readonly tablespaces?: readonly string[];
  readonly hasPoolerAccess: boolean;
  /** Some database has the schema kornak_pgbouncer, with PgBouncer's old lookup function. */
  readonly hasOldLookup?: boolean;
  /** The databases whose owner cannot use their pg_cron. */
  readonly closedSchedulers?: readonly string[];
  /** Secret: the password verifier of each role that can log in. */
  readonly verifiers?: Readonly<Record<string, string>>;
  /** Secret: the roles as `kornakctl user` sees them. */
  readonly access?: AccessCatalog;
  readonly roleStates?: Readonly<Record<string, RoleState>>;
  /** Those of the database postgres and of the databases in the file. */
  readonly extensions?: ReadonlyMap<string, readonly string[]>;
}

export interface LiveCluster {
  readonly members: readonly MemberState[];
  /** Undefined before the bootstrap. */
  readonly config: JsonRecord | undefined;
  /** Undefined without a primary. */
  readonly catalog: Catalog | undefined;
  readonly dataBytes: number;
  /** Whether a drill has restored a backup from the current repository. */
  readonly hasTestedRestore?: boolean;
  /** Read only for a plan that stops a node's PostgreSQL. */
  readonly diagnosis?: Diagnosis;
}

export interface Observation {
  /** The hosts of the file. With `--local`, only this one. */
  readonly hosts: readonly ObservedHost[];
  readonly leaving: readonly LeavingHost[];
  /** An earlier `apply` has completed, so the cluster has data even if no host that answers holds it. */
  readonly wasCreated: boolean;
  /** Undefined unless setup's own etcd has a quorum. */
  readonly etcd: readonly EtcdMember[] | undefined;
  /** Undefined unless some node can read etcd. */
  readonly cluster: LiveCluster | undefined;
}

export function leaderOf(members: readonly MemberState[]): MemberState | undefined {
  return members.find(({ role, data }) => role === 'leader' && data.state === 'running');
}

export function isServing({ role, data }: MemberState): boolean {
  return data.state === 'running' && (role === 'leader' || data.replicationState === 'streaming');
}

/** The leader runs, or the replica follows it. */
export function isReady({ role, data }: MemberState): boolean {
  return role === 'leader' ? data.state === 'running' : followsLeader(data);
}

export { isSynchronousStandby } from '../../client/members/roles.ts';

export function hasPendingRestart({ data }: MemberState): boolean {
  return data.pendingRestart === true;
}

/** The version whose files are on the host, also if dpkg has not configured it yet. */
export function packageVersion(facts: HostFacts | undefined, name: string): string | undefined {
  return facts?.packages.get(name) ?? facts?.unconfigured?.get(name);
}

export function isRunning(facts: HostFacts | undefined, unit: string): boolean {
  return facts?.services.get(unit)?.isRunning === true;
}

/** The system identifier of the data directory, if setup has configured this host and it holds a database. */
export function ownSystemId(facts: HostFacts | undefined): string | undefined {
  return ownData(facts)?.systemId;
}

export function ownData(facts: HostFacts | undefined): DataDirectory | undefined {
  return facts?.dataDirs.find(({ path }) => path === facts.manifest?.fixed['postgresql.data_dir']);
}

/** The content of a file that setup has written. */
export function ownFile(facts: HostFacts | undefined, path: string): string | undefined {
  return facts?.manifest?.files.includes(path) === true ? facts.files.get(path)?.content : undefined;
}

export function memberConfig(facts: HostFacts | undefined): JsonRecord | undefined {
  const text = ownFile(facts, PATHS.member);
  return text === undefined ? undefined : readYaml(text, PATHS.member).map;
}

/** The host's ca.crt. */
export function trustedBy(facts: HostFacts | undefined): string | undefined {
  return ownFile(facts, PATHS.authority) ?? ownFile(facts, `${ETCD_DIR}/ca.crt`);
}
