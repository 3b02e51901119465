// The contract between the feature host and a feature. A feature is one folder that exports a `Feature`, listed in registry.ts.
import type { z } from 'zod';
import type { CallApi } from '../api/client.ts';
import type { Operations } from '../client/record/operations.ts';
import type { FeatureSources } from '../config/features/feature-settings.ts';
import type { FeatureName, FeatureSettings } from '../config/features/index.ts';
import type { LocalConfig } from '../config/local-config.ts';
import type { ClusterView } from '../core/model/cluster.ts';
import type { FeatureReply, FeatureRequest, MemberStatus } from '../core/model/feature-messages.ts';
import type { JsonRecord } from '../core/basics/json-record.ts';
import type { Redacted } from '../core/model/redacted.ts';
import type { TaskRecord } from '../core/model/task.ts';
import type { Dcs, DcsReader } from '../client/client.ts';
import type { OperationRecord } from '../core/operations/record.ts';
import type { StopRequest } from '../core/stop/writes.ts';
import type { Problem } from '../errors/problem.ts';
import type { Clock } from '../ports/clock.ts';
import type { Log, LogLevel } from '../ports/log.ts';
import type { SystemAccount } from '../system/as-account.ts';
import type { CrashBreaker } from './background-work.ts';
import type { ClusterStop } from './host/cluster-stop.ts';

/** `State` is whatever `start` builds. The routes and the metrics receive it. */
export interface Feature<Name extends FeatureName = FeatureName, State = unknown> {
  /** Also the key of its settings below `kornak:`, which are declared in src/config/features. */
  readonly name: Name;
  readonly routes: readonly FeatureRoute<State>[];
  /** Clients may be waiting for its repeated work, so that work does not stand back for a change of leader. */
  readonly isUrgent?: true;
  /** Appended to the agent's /metrics. Called every few seconds, so it must only read memory. */
  metrics?(state: State): readonly FeatureMetric[];
  /**
   * Called when the feature is configured, or on its first request. It must return quickly and leave slow work to `context.repeat`
   * or to an operation. If it throws, the host logs the error and tries again later.
   */
  start(context: FeatureContext<Name>): State | Promise<State>;
}

/** Build one with `routesOf` in route.ts, which checks the request against the schemas. */
export interface FeatureRoute<State> {
  readonly method: FeatureRequest['method'];
  /** Relative to /kornak/NAME, such as `/status`. A segment such as `:id` matches any value, and appears in `params`. */
  readonly path: string;
  /** One sentence for the reference. */
  readonly doc: string;
  readonly body?: z.ZodType;
  readonly query?: z.ZodType;
  readonly response: z.ZodType;
  /** Of the task that the route starts. */
  readonly result?: z.ZodType;
  /** A thrown `KornakError` becomes status 409 with its code, message and hint. The agent waits 60 s at most. */
  handle(request: RouteRequest, state: State): FeatureReply | Promise<FeatureReply>;
}

export interface RouteRequest extends FeatureRequest {
  readonly params: Readonly<Record<string, string>>;
}

/** Build one with `metric` in metrics.ts, so that the reference lists it. */
export interface FeatureMetric {
  /** Starts with `kornak_`. The host adds the labels `scope` and `name`, and escapes all label values. */
  readonly name: string;
  readonly type: 'gauge' | 'counter';
  readonly help: string;
  readonly samples: readonly { readonly value: number; readonly labels?: Readonly<Record<string, string>> }[];
}

/** While a feature's directory has the file `leftovers.json`, each new host starts that feature, so that it cleans up after a kill. */
export const LEFTOVERS = 'leftovers';

/** Repeated work subtracts this from a longer interval that it keeps itself. Jitter would otherwise make it wait for one more run. */
export const JITTER_MS = 250;

export interface FeatureContext<Name extends FeatureName = FeatureName> {
  readonly scope: string;
  /** The member's name, or the host name on a machine without an agent. */
  readonly name: string;
  /** The settings in effect: /config, overridden by the local file. While they are invalid, the last valid ones. */
  settings(): FeatureSettings[Name];
  /** The documents that the settings come from. `featureSettingsOf` reads another feature's settings from them. */
  sources(): FeatureSources;
  /** False if the feature runs only because a request arrived. */
  isConfigured(): boolean;
  cluster(): ClusterState;
  /** Undefined on a machine without an agent. */
  readonly member: LocalMember | undefined;
  /** Calls `listener` after the cluster, the member's status or the settings have changed, until the feature stops. */
  onChange(listener: () => void): void;
  /**
   * Runs `work` now, and again within `intervalMs` after each run ends, until the feature stops. Runs start at multiples of the
   * interval, so that they share timers. `hurry` brings the next one forward. A failure is logged once while it repeats.
   * Unless the feature is urgent, the runs after the first wait while `isQuiet` is true.
   */
  repeat(intervalMs: number, work: () => void | Promise<void>): { hurry(withinMs: number): void };
  /** True for a few seconds at most, while clients wait for a change of leader. Work that can wait should stand back. */
  isQuiet(): boolean;
  /** Aborted when the feature stops. */
  readonly signal: AbortSignal;
  /** Runs when the feature stops. The host waits 3 s at most. It does not run if the host is killed. */
  onStop(cleanUp: () => void | Promise<void>): void;
  /** Calls any member's REST API with this machine's credentials. See `callMember` and `callFeature` in src/client. */
  readonly callApi: CallApi;
  readonly dcs: ClusterAccess[Name];
  readonly keys: FeatureKeys;
  /** The last known keys of another feature. Unlike a request, this does not start that feature. */
  keysOf(feature: FeatureName): Pick<FeatureKeys, 'get' | 'list'>;
  /** The current metrics of another feature on this machine. Empty unless it is running. */
  readonly metricsOf: (feature: FeatureName) => readonly FeatureMetric[];
  readonly operations: FeatureOperations;
  /** The request with which this operation stops the whole cluster, and commits new data on this member. */
  clusterStop(operation: Omit<StopRequest, 'member'>): ClusterStop;
  /** Logs the event and stores it in etcd, where `kornakctl events` shows it. Best effort. */
  publish(event: FeatureEvent): void;
  readonly log: Log;
  readonly clock: Clock;
  /** This feature's directory in the state directory. It exists, and belongs to the PostgreSQL account. */
  readonly dir: string;
}

/** Features only read the cluster's keys. The dashboard acts for an operator, so it can make the same requests as kornakctl. */
interface ClusterAccess extends Record<FeatureName, DcsReader & Pick<Dcs, 'operations' | 'writeConfig'>> {
  readonly dashboard: Dcs;
}

export interface ClusterState {
  /** The last known view. Undefined until etcd has answered once. */
  readonly view: ClusterView | undefined;
  /** False while etcd is unreachable. */
  readonly isCurrent: boolean;
  /** Stored events of the members and of features, and audit entries. `storedEventsOf` decodes and sorts them. */
  readonly journals: () => readonly (readonly unknown[])[];
}

/** The member on this machine. */
export interface LocalMember {
  /** The agent's configuration in effect. */
  config(): LocalConfig;
  /** From the agent's last HA cycle. It needs no etcd. Undefined before the first cycle. */
  status(): MemberStatus | undefined;
  /** The files from which the agent reads its configuration. */
  readonly configPaths: readonly string[];
  readonly dataDir: string;
  readonly stateDir: string;
  readonly binDir: string | undefined;
  /** Set if the agent runs as root. Run PostgreSQL's programs as this account, with `asAccount`. */
  readonly runAs: SystemAccount | undefined;
  /** Asks the agent to reload its files, and PostgreSQL with them. Does not wait. */
  reload(): void;
  /** Where the local server accepts connections: a host or a socket directory, and a port. */
  server(): { readonly host: string; readonly port: number };
  /** Opens a superuser connection to the local server for `work`, and always closes it. Rejects with `SqlFailure`. */
  sql<T>(options: SqlOptions, work: (query: Query) => Promise<T>): Promise<T>;
  readonly breaker: CrashBreaker;
}

export interface SqlOptions {
  /** For the connection and all statements together. */
  readonly timeoutMs: number;
  /** Defaults to `postgresql.database`. */
  readonly database?: string;
  /** Takes one of `max_wal_senders` instead of one of `max_connections`. Statements then cannot have parameters. */
  readonly asWalSender?: boolean;
  /** For periodic readings, which share an open connection. They must change no setting, and use the default database and login. */
  readonly reusesConnection?: boolean;
  /** Plans each statement without parameters once per connection. Only for a fixed set of single statements. */
  readonly prepares?: boolean;
  /** Names work that nobody has asked for. If it crashes a server, it is refused from then on. See `CrashBreaker`. */
  readonly task?: string;
  /** Replaces the superuser's configured password. */
  readonly password?: Redacted<string>;
  readonly signal?: AbortSignal;
}

/** Runs one statement with `$1` parameters. As in node-postgres, bigint and numeric columns arrive as text. */
export type Query = (text: string, values?: readonly unknown[]) => Promise<readonly Record<string, unknown>[]>;

export interface FeatureKey {
  readonly key: string;
  readonly value: JsonRecord;
  readonly revision: number;
}

/**
 * Keys below `SCOPE/kornak/features/NAME/`. Changing them does not wake the HA loop. Every value needs a `version` field. etcd keeps
 * each old value until it is compacted, so write only on change. Methods that contact etcd throw `KornakError` if it does not answer.
 */
export interface FeatureKeys {
  /** The last known value, from the host's watch. It includes this host's own writes. */
  get(key: string): FeatureKey | undefined;
  list(prefix: string): readonly FeatureKey[];
  /** A linearizable read. */
  read(key: string): Promise<FeatureKey | undefined>;
  /** Writes if the key still has `revision` (0: it does not exist), and deletes if `value` is undefined. False on a conflict. */
  write(key: string, value: JsonRecord | undefined, revision: number): Promise<boolean>;
  /** Reads, changes and writes a key, and repeats a few times on a conflict. Writes nothing if the value is unchanged. */
  update(key: string, change: (value: JsonRecord | undefined) => JsonRecord | undefined): Promise<void>;
  /** Creates the key with a lease that the host renews. Undefined if the key exists. Use it as a lock or a registration. */
  hold(key: string, value: JsonRecord, ttlMs?: number): Promise<HeldKey | undefined>;
}

export interface HeldKey {
  /** Aborted when the lease may have expired, or after `release`. */
  readonly lost: AbortSignal;
  /** Never rejects. The host also calls it when the feature stops. */
  release(): Promise<void>;
}

/**
 * Long operations. They are interrupted when the feature stops. A route that starts one replies with `accepted(started.record())`, and
 * the host serves `GET /tasks`, `GET /tasks/:id` and `DELETE /tasks/:id` for it.
 */
export interface FeatureOperations extends Pick<Operations, 'start' | 'run' | 'check'> {
  /** The last known operations of the whole cluster, newest first. */
  list(): readonly OperationRecord[];
  /** An operation that this feature started on this member, with its complete result. */
  task(id: string): TaskRecord | undefined;
}

export interface FeatureEvent {
  /** `TOPIC.VERB`, such as `backup.finished`. */
  readonly kind: string;
  /** One sentence for the operator. */
  readonly text: string;
  readonly level?: LogLevel;
  readonly evidence?: Readonly<Record<string, string | number | boolean | null>>;
  /** Adds a code and a hint to an event that reports a failure. */
  readonly problem?: Problem;
}
