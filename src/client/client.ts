import type { CallApi } from '../api/client.ts';
import type { StoredKey } from '../core/layout/decode-cluster.ts';
import type { JsonRecord } from '../core/basics/json-record.ts';
import type { ClusterView, FailoverRequest, LeaderKey } from '../core/model/cluster.ts';
import type { EtcdOptions } from '../store/etcd-options.ts';
import type { OperationRecord } from '../core/operations/record.ts';
import type { Operations } from './record/operations.ts';
import type { SwitchWrite } from '../core/cluster-switch/steps.ts';
import type { SlotRecord } from '../core/model/slot-record.ts';
import type { ServerTls } from './server-tls.ts';

export interface ClusterReading {
  readonly view: ClusterView;
  /** etcd has no key for this cluster. */
  readonly isAbsent?: boolean;
  /** The dynamic configuration, or undefined if it is missing or invalid. */
  readonly config: JsonRecord | undefined;
  /** Clusters that use this cluster's name as their namespace. */
  readonly nested?: readonly string[];
  /** The entries of the two journals, oldest first. They are parsed on each call. */
  readonly events: () => readonly unknown[];
  readonly audit: () => readonly unknown[];
  readonly featureEvents?: () => readonly unknown[];
  /** A feature's own keys, with names relative to its root. */
  readonly featureKeys?: (feature: string) => readonly StoredKey[];
  /** The running and recent operations, newest first. */
  readonly operations?: () => readonly OperationRecord[];
}

/** A client's access to etcd. Each read is one linearizable range request. */
export interface Dcs {
  /** Throws Refusal if etcd does not answer. */
  read(cluster: string): Promise<ClusterReading>;
  /** The names of all clusters in the namespace, or undefined if etcd does not answer or denies access. */
  clusters(): Promise<readonly string[] | undefined>;
  /** Writes only if /config still has that revision. Throws Refusal if the write failed or its outcome is unknown. */
  writeConfig(cluster: string, config: JsonRecord, revision: number): Promise<void>;
  /** Conditional like writeConfig. An undefined request cancels the current one. */
  writeFailover(cluster: string, request: FailoverRequest | undefined, revision: number): Promise<void>;
  /** Conditional like writeConfig. */
  writeSlotRecord(cluster: string, record: SlotRecord, revision: number): Promise<void>;
  /** Lets the leader in `seen` acknowledge commits alone, if its term and /sync are unchanged. Throws like writeConfig. */
  permitAlone(cluster: string, leader: LeaderKey, seen: ClusterView): Promise<void>;
  /** Advances a switchover between clusters. Throws like writeConfig. */
  writeSwitch(cluster: string, write: SwitchWrite): Promise<void>;
  /** Deletes every key of the cluster if the leader is still the one in `seen`. Throws like writeConfig. */
  remove(cluster: string, seen: ClusterView): Promise<void>;
  operations(cluster: string): Operations;
  /** Adds an audit entry for a change that was written directly to etcd. Best effort. `caller` defaults to the local user. */
  record(cluster: string, text: string, caller?: string): Promise<void>;
}

export type DcsReader = Pick<Dcs, 'read' | 'clusters'>;

export interface EtcdSettings {
  readonly options: EtcdOptions;
  readonly namespace: string;
  /** The endpoints are proxies, and no others may be used. */
  readonly isFixed: boolean;
}

/** Access to a cluster from outside the HA loop. It does not print or prompt. */
export interface Client {
  readonly dcs: Dcs;
  readonly callApi: CallApi;
  /** How `dcs` reaches etcd, for commands that examine etcd itself. */
  readonly etcd?: EtcdSettings;
  /** The `scope` setting, used when no cluster name is given. */
  readonly scope: string | undefined;
  /** The REST API of the member whose configuration was given with -c. */
  readonly ownApiUrl: string | undefined;
  /** How that member verifies PostgreSQL. */
  readonly serverTls?: ServerTls | undefined;
  /** The CA with which `callApi` verifies the members. */
  readonly apiCaFile?: string | undefined;
}

/** How a call that waits reports its progress and measures time. kornakctl passes its terminal. */
export interface Observer {
  /** What the call is waiting for and the completed fraction (0 to 1). Undefined when the wait is over. */
  progress(what: string | undefined, part?: number): void;
  sleep(ms: number): Promise<void>;
  now(): Date;
}
