// The metrics of every registered proxy. A router serves no /metrics, so the members export what it has reported in etcd.
import type { FeatureMetric } from '../feature.ts';
import { registeredProxies, type RoutingKeys } from './records.ts';
import type { ProxyStatus } from './status.ts';

const GAUGES: readonly (readonly [
  name: string,
  help: string,
  read: (proxy: ProxyStatus) => boolean | number | undefined,
])[] = [
  [
    'up',
    '1 if the proxy is up to date and its router reports.',
    ({ state }) => state !== 'failing' && state !== 'offline',
  ],
  ['paused', '1 while the proxy holds clients.', ({ state }) => state === 'draining' || state === 'paused'],
  [
    'clients_waiting',
    'Clients that wait in PgBouncer for a server connection.',
    (it) => (it.state === 'ok' ? it.waiting : undefined),
  ],
];

export function proxyMetrics(keys: RoutingKeys): readonly FeatureMetric[] {
  const proxies = registeredProxies(keys);
  return (proxies.length === 0 ? [] : GAUGES).map(([name, help, read]) => ({
    name: `kornak_proxy_${name}`,
    type: 'gauge',
    help,
    samples: proxies.flatMap((it) => {
      const value = read(it);
      return value === undefined
        ? []
        : [{ value: Number(value), labels: { proxy: it.kind, router: it.router, address: it.address } }];
    }),
  }));
}
