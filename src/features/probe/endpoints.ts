// The endpoints that the probe tries.
import type { Endpoints } from '../../client/connect/endpoints.ts';
import type { FeatureSettings } from '../../config/features/index.ts';
import { type HostPort, hostPortText, splitHostPort } from '../../config/values/address.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import { routedMembers } from '../routing/members.ts';
import { type EndpointStatus, LOAD_BALANCER, VIRTUAL_IP } from './status.ts';

export interface Endpoint extends Pick<EndpointStatus, 'kind' | 'host' | 'address'> {
  readonly target: HostPort;
  readonly caFile: string | undefined;
  readonly mustWrite: boolean;
  /** A PgBouncer that setup installed. */
  readonly needsLookupRole: boolean;
  /** Applications do not use it. It shows whether a failure is the proxies' or PostgreSQL's. */
  readonly isForDiagnosis: boolean;
}

export interface EndpointSources {
  readonly settings: Pick<FeatureSettings['probe'], 'pool' | 'write' | 'read' | 'caFile'>;
  readonly installed: Endpoints | undefined;
  readonly leader: Leader | undefined;
  readonly isStandbyCluster: boolean;
}

export interface Leader {
  readonly name: string;
  readonly postgres: HostPort;
}

export function leaderIn(view: ClusterView | undefined): Leader | undefined {
  return view && routedMembers(view).find(({ name }) => name === view.leader?.name);
}

/** The leader that an earlier prober tried directly. With it, a prober that starts without a leader can see the outage. */
export function probedLeader(endpoints: readonly EndpointStatus[]): Leader | undefined {
  const direct = endpoints.find(({ kind }) => kind === 'direct');
  const postgres = direct && splitHostPort(direct.address);
  return direct && postgres && { name: direct.host, postgres };
}

export function isStandby(view: ClusterView | undefined): boolean {
  return view?.config.value?.standbyCluster !== undefined;
}

/** The leader's port is one endpoint, whichever member leads. */
export function endpointKey({ kind, address }: Pick<Endpoint, 'kind' | 'address'>): string {
  return kind === 'direct' ? kind : `${kind} ${address}`;
}

/** In a standby cluster, the proxies' ports for writing lead nowhere by design. */
export function endpointsOf({ settings, installed, leader, isStandbyCluster }: EndpointSources): readonly Endpoint[] {
  const endpoint = (kind: Endpoint['kind'], host: string, target: HostPort): Endpoint => ({
    kind,
    host,
    address: hostPortText(target),
    target,
    caFile: settings.caFile ?? installed?.caFile,
    mustWrite: kind !== 'read' && !isStandbyCluster,
    needsLookupRole: kind === 'pool' && settings.pool === undefined,
    isForDiagnosis: false,
  });
  const installedOf = (kind: 'pool' | 'write' | 'read'): readonly Endpoint[] => {
    if (installed?.proxy === undefined) return [];
    const { hosts, virtualIp, loadBalancer, [`${kind}Port` as const]: port } = installed.proxy;
    const all = [...hosts, { name: VIRTUAL_IP, address: virtualIp }, { name: LOAD_BALANCER, address: loadBalancer }];
    return all.flatMap(({ name, address }) =>
      address === undefined ? [] : endpoint(kind, name, { host: address, port }),
    );
  };
  const proxies = (isStandbyCluster ? (['read'] as const) : (['pool', 'write', 'read'] as const)).flatMap(
    (kind) => settings[kind]?.map((target) => endpoint(kind, target.host, target)) ?? installedOf(kind),
  );
  if (leader === undefined) return proxies;
  const isForDiagnosis = proxies.some(({ mustWrite }) => mustWrite);
  return [...proxies, { ...endpoint('direct', leader.name, leader.postgres), isForDiagnosis }];
}
