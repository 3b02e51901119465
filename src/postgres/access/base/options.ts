import type { BootstrapMethod, ReplicaMethod } from '../../../core/model/user-programs.ts';
import type { RoleSettings } from '../../../core/settings/role-settings.ts';
import type { Problem } from '../../../errors/problem.ts';
import type { LogLevel } from '../../../ports/log.ts';
import type { SystemAccount } from '../../../system/as-account.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Login } from '../../../system/libpq-defaults.ts';
import type { ServedAddress } from '../processes/served-address.ts';
import type { ConfigMove } from '../../../system/upgrade-file.ts';

/** A user's program, run as the agent's user. */
export interface Hook {
  readonly words: readonly string[];
  readonly timeoutMs: number;
}

/** The adapter's configuration. Paths are absolute. */
export interface PostgresOptions {
  readonly dataDir: string;
  /** The directory of postgresql.conf, pg_hba.conf and pg_ident.conf. Defaults to the data directory. */
  readonly configDir?: string | undefined;
  /** Called before a stopped server is used, if a major upgrade has moved that directory. */
  readonly onConfigMove?: ((move: ConfigMove) => void) | undefined;
  /** A postmaster may have crashed. The signal is unknown if another process started it. */
  readonly onExit?: (pid: number, signal: NodeJS.Signals | undefined) => void;
  /** The name of postgresql.conf without its extension. */
  readonly configBaseName?: string | undefined;
  /** Included in place of the base file. */
  readonly customConf?: string | undefined;
  readonly binDir?: string | undefined;
  /** Replacement names for PostgreSQL's programs. */
  readonly binNames?: Readonly<Record<string, string>> | undefined;
  /** The agent's own directory, for postgres.log, pgpass, the marker for unfinished work, and divergence records. */
  readonly stateDir: string;
  readonly listenAddresses: string;
  readonly port: number;
  /** The host name or socket directory for local connections. */
  readonly localHost: string;
  /** Connect through the running server's Unix socket, wherever that is. */
  readonly usesSocket?: boolean;
  /** Without this, the agent uses the configured address even before the server has been restarted on it. */
  readonly served?: ServedAddress;
  readonly database: string;
  /** The Kerberos service name. */
  readonly krbsrvname?: string | undefined;
  readonly superuser: Login;
  readonly replication: Login;
  readonly rewind?: Login | undefined;
  /** `postgresql.parameters` of the local file. */
  readonly localParameters: Readonly<Record<string, unknown>>;
  /** From the local file, which overrides the dynamic configuration. */
  readonly pgHba?: readonly string[] | undefined;
  readonly pgIdent?: readonly string[] | undefined;
  /** From the local file or the dynamic configuration. */
  readonly pgHosts?: readonly string[] | undefined;
  /** The files whose lines above come from a misspelled key. They apply only to a new cluster, or to one that already uses them. */
  readonly misspelledFiles?: readonly string[] | undefined;
  readonly recoveryConf?: Readonly<Record<string, unknown>> | undefined;
  /** archive_command and restore_command of Kornak's own backups, if they are configured. Any setting of the user's wins. */
  readonly archiving?: (() => Readonly<Record<string, string>> | undefined) | undefined;
  /** A shell command that ends the background uploads of that archive_command. */
  readonly stopUploadsCommand?: string;
  /** The paths of that restore_command's script, and of the notes that keep a change of leader from waiting for it. */
  readonly archiveFiles?: Readonly<Record<'script' | 'skip' | 'timelines' | 'leader' | 'foreign', string>>;
  /** Settings for the current role, which override all of the above. */
  readonly roleSettings?: (isPrimary: boolean) => RoleSettings;
  /** The nostream tag: this member never streams from another. */
  readonly isNostream?: boolean;
  /** Hooks that run before a promotion and before a stop. */
  readonly prePromote?: Hook | undefined;
  readonly beforeStop?: Hook | undefined;
  /** Asks PgBouncer to hold clients before a planned stop of the primary. A problem cancels the stop; a forced one gets none. Never rejects. */
  readonly holdClients?: ((isForced: boolean) => Promise<Problem | undefined>) | undefined;
  /** Options of initdb as arguments, `--` included. */
  readonly initdbOptions: readonly string[];
  /** Appended to the pg_hba.conf of a new cluster, unless pg_hba is configured. */
  readonly bootstrapPgHba?: readonly string[] | undefined;
  /** Runs once on a new cluster, before it goes into service. */
  readonly postBootstrap?: readonly string[] | undefined;
  /** Defaults to initdb. */
  readonly bootstrapMethod?: BootstrapMethod | undefined;
  /** Clone methods, in the order in which they are tried. Defaults to pg_basebackup. */
  readonly replicaMethods?: readonly ('basebackup' | ReplicaMethod)[] | undefined;
  /** Finds a method that the local file defines, whether or not create_replica_methods lists it. */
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
  /** Becomes the WAL receiver's `application_name`. */
  readonly memberName: string;
  /** The agent's password file for the upstream. Defaults to a file in `stateDir`. */
  readonly pgpassFile?: string | undefined;
  readonly runAs?: SystemAccount | undefined;
  readonly clock: Clock;
  /**
   * The path of the disk helper's main.js. If undefined, the agent reads the disks itself and does not monitor them.
   */
  readonly diskProgram?: string | undefined;
  /** Logs something that is not part of an outcome, such as a killed orphan. The level defaults to INFO. */
  readonly note?: ((text: string, level?: LogLevel) => void) | undefined;
}

export type ConfigLocation = Pick<PostgresOptions, 'dataDir' | 'configDir' | 'configBaseName'>;

export function configDirOf(options: ConfigLocation): string {
  return options.configDir ?? options.dataDir;
}

/** The configured names of postgresql.conf and postgresql.base.conf. */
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
