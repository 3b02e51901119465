// The metrics of every registered proxy. A router serves no /metrics, so the members export what it has reported in etcd.
import type { FeatureMetric } from '../feature.ts';
import { metric, type MetricName } from '../metrics.ts';
import { registeredProxies, type RoutingKeys } from './records.ts';
import type { ProxyStatus } from './status.ts';

const GAUGES: readonly (readonly [name: MetricName, read: (proxy: ProxyStatus) => boolean | number | undefined])[] = [
  ['kornak_proxy_up', ({ state }) => state !== 'failing' && state !== 'offline'],
  ['kornak_proxy_paused', ({ state }) => state === 'draining' || state === 'paused'],
  ['kornak_proxy_clients_waiting', (it) => (it.state === 'ok' ? it.waiting : undefined)],
];

export function proxyMetrics(keys: RoutingKeys): readonly FeatureMetric[] {
  const proxies = registeredProxies(keys);
  return (proxies.length === 0 ? [] : GAUGES).map(([name, read]) =>
    metric(
      name,
      proxies.flatMap((it) => {
        const value = read(it);
        return value === undefined
          ? []
          : [{ value: Number(value), labels: { proxy: it.kind, router: it.router, address: it.address } }];
      }),
    ),
  );
}
