// What the router needs from each kind of proxy.
import type { ClusterView } from '../../core/model/cluster.ts';
import type { Problem } from '../../errors/problem.ts';
import { type FeatureContext, JITTER_MS } from '../feature.ts';
import { featureProblem } from '../host/problem-of.ts';
import type { RoutingKeys } from './records.ts';
import type { ProxyIdentity, ProxyReport } from './status.ts';

export interface ProxyDriver {
  readonly identity: ProxyIdentity;
  /** Brings the proxy in line with the cluster. Calls do not overlap. A rejection is reported as the proxy's problem. */
  sync(): Promise<ProxyReport>;
  /** Called before `close` if no other router is about to take over. */
  abandon?(): Promise<void>;
  close?(): void;
}

export interface DriverContext extends Pick<FeatureContext, 'name' | 'cluster' | 'clock' | 'log' | 'publish' | 'dir'> {
  readonly keys: RoutingKeys;
  /** A linearizable read, unlike `cluster`. Rejects if etcd does not answer. */
  readonly readCluster: () => Promise<ClusterView>;
  /** The last report of the HAProxy that the same router updates, without the detour through etcd. */
  readonly localHaproxy: () => ProxyReport | undefined;
  /** Asks for another `sync`, now or after a delay. */
  readonly wake: (delayMs?: number) => void;
}

export function routingProblem(error: unknown): Problem {
  return featureProblem('routing', error);
}

/** Each change of a report is a write to etcd, so figures that follow the load are read only this often. */
export const LOAD_INTERVAL_MS = 5_000 - JITTER_MS;
const PERCENT_STEP = 5;

export type ClientUsage = Pick<ProxyReport, 'clientLimit' | 'clientsUsedPercent'>;

/** Empty if the proxy has not given both numbers. */
export function clientUsage(used: number, limit: number): ClientUsage {
  if (!(used >= 0 && limit > 0)) return {};
  return { clientLimit: limit, clientsUsedPercent: PERCENT_STEP * Math.floor((100 * used) / limit / PERCENT_STEP) };
}
