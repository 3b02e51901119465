import type { Redacted } from '../core/model/redacted.ts';
import type { BootstrapMethod, ReplicaMethod } from '../core/model/user-programs.ts';
import type { RoleSettings } from '../core/settings/role-settings.ts';
import type { LogLevel } from '../ports/log.ts';
import type { SystemAccount } from '../system/as-account.ts';
import type { Clock } from '../ports/clock.ts';
import type { ServedAddress } from './control/served-address.ts';

export interface Login {
  readonly username: string;
  readonly password?: Redacted<string> | undefined;
  /** By libpq's names: sslmode, sslcert and their kin. */
  readonly options?: Readonly<Record<string, string>> | undefined;
  /** Of the key in `sslkey`. */
  readonly sslPassword?: Redacted<string> | undefined;
}

/** A program of the user's, which runs as the agent does. */
export interface Hook {
  readonly words: readonly string[];
  readonly timeoutMs: number;
}

/** Everything the adapter needs to know about the PostgreSQL beside this agent. Paths are absolute. */
export interface PostgresOptions {
  readonly dataDir: string;
  /** Where postgresql.conf, pg_hba.conf and pg_ident.conf live; the data directory unless told otherwise. */
  readonly configDir?: string | undefined;
  /** postgresql.conf without its ending. */
  readonly configBaseName?: string | undefined;
  /** Included in place of the base file. */
  readonly customConf?: string | undefined;
  readonly binDir?: string | undefined;
  /** What programs are called where it is not what PostgreSQL calls them. */
  readonly binNames?: Readonly<Record<string, string>> | undefined;
  /** A directory of our own beside the data directory: postgres.log, pgpass, the mark of unfinished work, records of divergence. */
  readonly stateDir: string;
  readonly listenAddresses: string;
  readonly port: number;
  /** Where this server is reached from here: a host name or the directory of its socket. */
  readonly localHost: string;
  /** Through the socket of the running server, wherever it has it. */
  readonly usesSocket?: boolean;
  /** Without it the server is looked for where it is configured to be, even before it is restarted there. */
  readonly served?: ServedAddress;
  readonly database: string;
  /** Service name of Kerberos. */
  readonly krbsrvname?: string | undefined;
  readonly superuser: Login;
  readonly replication: Login;
  readonly rewind?: Login | undefined;
  /** `postgresql.parameters` of the local file. */
  readonly localParameters: Readonly<Record<string, unknown>>;
  /** From the local file, which goes before the dynamic configuration. */
  readonly pgHba?: readonly string[] | undefined;
  readonly pgIdent?: readonly string[] | undefined;
  readonly recoveryConf?: Readonly<Record<string, unknown>> | undefined;
  /** What goes before all of those while the server is a primary, or is none. */
  readonly roleSettings?: (isPrimary: boolean) => RoleSettings;
  /** Tagged so: it is never given a member to follow. */
  readonly isNostream?: boolean;
  /** Asked before a promotion, and run before a stop. */
  readonly prePromote?: Hook | undefined;
  readonly beforeStop?: Hook | undefined;
  /** Options of initdb as arguments, `--` included. */
  readonly initdbOptions: readonly string[];
  /** Appended to the pg_hba.conf of a new cluster, unless a whole pg_hba is configured. */
  readonly bootstrapPgHba?: readonly string[] | undefined;
  /** Run once on a new cluster, before anybody else may use it. */
  readonly postBootstrap?: readonly string[] | undefined;
  /** undefined: initdb makes a new cluster. */
  readonly bootstrapMethod?: BootstrapMethod | undefined;
  /** How a copy is made, in the order in which the ways are tried; pg_basebackup where nothing is said. */
  readonly replicaMethods?: readonly ('basebackup' | ReplicaMethod)[] | undefined;
  /** A way to copy that the local file describes, whether it lists it or not. */
  readonly replicaMethod?: ((name: string) => ReplicaMethod | undefined) | undefined;
  /** Methods that the local file describes without listing them; a standby cluster may name one. */
  readonly namedMethods?: Readonly<Record<string, ReplicaMethod>> | undefined;
  readonly usePgRewind: boolean;
  /** Further options of pg_rewind as arguments, `--` included. */
  readonly rewindOptions?: readonly string[] | undefined;
  /** Further options of pg_basebackup as arguments, `--` included. */
  readonly basebackupOptions: readonly string[];
  /** Becomes `cluster_name`. */
  readonly scope: string;
  /** Becomes `application_name` of the receiver. */
  readonly memberName: string;
  /** Own file with the upstream's password; below `stateDir` unless told otherwise. */
  readonly pgpassFile?: string | undefined;
  readonly runAs?: SystemAccount | undefined;
  readonly clock: Clock;
  /** Path of the disk helper's main.js; undefined: the agent itself touches the disks, and nobody watches over them. */
  readonly diskProgram?: string | undefined;
  /** What is said to people beside the outcomes: a killed orphan, a receiver that had to be ended twice. */
  readonly note?: ((text: string, level?: LogLevel) => void) | undefined;
}

export type ConfigLocation = Pick<PostgresOptions, 'dataDir' | 'configDir' | 'configBaseName'>;

export function configDirOf(options: ConfigLocation): string {
  return options.configDir ?? options.dataDir;
}

/** postgresql.conf, and postgresql.base.conf beneath it, as they are called here. */
export function confNamesOf({ configBaseName = 'postgresql' }: ConfigLocation): { conf: string; base: string } {
  return { conf: `${configBaseName}.conf`, base: `${configBaseName}.base.conf` };
}

export function confPathOf(options: ConfigLocation): string {
  return `${configDirOf(options)}/${confNamesOf(options).conf}`;
}

/** The path of one of PostgreSQL's programs. */
export function programIn(dir: string, name: string, { binNames }: Pick<PostgresOptions, 'binNames'>): string {
  return `${dir}/${binNames?.[name] ?? name}`;
}

export function pgpassFileOf(options: PostgresOptions): string {
  return options.pgpassFile ?? `${options.stateDir}/pgpass`;
}
