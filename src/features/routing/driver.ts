// What the router needs from each kind of proxy.
import { CTL_ERRORS } from '../../errors/ctl.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Problem } from '../../errors/problem.ts';
import { reasonOf } from '../../postgres/job-failure.ts';
import type { FeatureContext } from '../feature.ts';
import type { RoutingKeys } from './records.ts';
import type { ProxyIdentity, ProxyReport } from './status.ts';

export interface ProxyDriver {
  readonly identity: ProxyIdentity;
  /** Brings the proxy in line with the cluster. Calls do not overlap. A rejection is reported as the proxy's problem. */
  sync(): Promise<ProxyReport>;
  close?(): void;
}

export interface DriverContext extends Pick<FeatureContext, 'name' | 'cluster' | 'clock' | 'log' | 'publish' | 'dir'> {
  readonly keys: RoutingKeys;
  /** Asks for another `sync`, now or after a delay. */
  readonly wake: (delayMs?: number) => void;
}

export function problemOf(error: unknown): Problem {
  return error instanceof KornakError ? error.problem : CTL_ERRORS.internal({ detail: reasonOf(error) });
}
