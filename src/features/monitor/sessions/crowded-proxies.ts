// The idle clients of a proxy have no session in PostgreSQL, so a list of sessions would hide that the proxy is full.
import type { FeatureContext } from '../../feature.ts';
import { crowdedPercent, crowdingOf } from '../../routing/crowding.ts';
import { registeredProxies } from '../../routing/records.ts';
import type { SessionList } from './sessions.ts';

export function crowdedProxies(context: FeatureContext<'monitor'>): SessionList['crowded_proxies'] {
  const percentMin = crowdedPercent(context.cluster().view);
  return registeredProxies(context.keysOf('routing'))
    .flatMap((proxy) => crowdingOf(proxy, percentMin) ?? [])
    .map(({ isFull, text }) => ({ is_full: isFull, summary: text }));
}
