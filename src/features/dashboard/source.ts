import type { CallApi } from '../../api/client.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import type { OperationRecord } from '../../core/operations/record.ts';
import type { Dcs } from '../../client/client.ts';
import type { ServerTls } from '../../client/server-tls.ts';

export interface EtcdReading {
  /** Undefined if etcd has never answered. */
  readonly view: ClusterView | undefined;
  /** False if etcd is unreachable. The other fields are then the last known ones. */
  readonly isCurrent: boolean;
  readonly journals: () => readonly (readonly unknown[])[];
  readonly operations?: (() => readonly OperationRecord[]) | undefined;
}

/** The dashboard's access to a cluster. Both the feature host and kornakctl provide it. */
export interface DashboardSource {
  readonly cluster: string;
  /** The member that serves the dashboard, or `kornakctl`. */
  readonly name: string;
  /** Never rejects. */
  read(): Promise<EtcdReading>;
  /** REST API URLs by member name that are known without etcd. */
  knownApiUrls(): Readonly<Record<string, string>>;
  /** Replaces setup's file of the clients' addresses. */
  readonly endpointsFile?: string | undefined;
  /** From the member's file. */
  readonly serverTls?: ServerTls | undefined;
  readonly callApi: CallApi;
  readonly dcs: Dcs;
  /** Reports an unexpected error. */
  logError(error: unknown): void;
}
