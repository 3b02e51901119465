// Describes a proxy that is near its limit on clients. The alerts, the commands and the dashboard all use these words.
import { featureSettingsOf } from '../../config/features/feature-settings.ts';
import { oneLine } from '../../core/basics/one-line.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import { proxyName } from './records.ts';
import type { ClientGroup, ProxyStatus } from './status.ts';

export interface Crowding {
  readonly isFull: boolean;
  readonly text: string;
}

/** The use at which the alerts warn, by the settings in /config. While those are invalid, only a full proxy counts. */
export function crowdedPercent(view: Pick<ClusterView, 'config'> | undefined): number {
  const decoded = featureSettingsOf({ local: {}, shared: view?.config.raw ?? {} }, 'alerts');
  return 'settings' in decoded ? decoded.settings.connectionsUsedPercent : 100;
}

export function isFull(proxy: ProxyStatus): boolean {
  return crowdingOf(proxy, 100) !== undefined;
}

/** Undefined if the proxy uses less than `percentMin` of its limit, or no longer reports. */
export function crowdingOf(proxy: ProxyStatus, percentMin: number): Crowding | undefined {
  const { clientsUsedPercent: percent = 0, clientLimit, kind, state, largestClientGroup: group } = proxy;
  if (percent < Math.min(percentMin, 100) || state === 'offline') return undefined;
  const limit = `${kind === 'haproxy' ? 'maxconn' : 'max_client_conn'} (${clientLimit})`;
  const use =
    percent >= 100 ? `has reached ${limit}, and serves no new clients` : `uses at least ${percent}% of ${limit}`;
  return {
    isFull: percent >= 100,
    text: oneLine(`${proxyName(proxy)} ${use}${group === undefined ? '' : `. ${groupText(group)}`}`),
  };
}

function groupText({ count, application, user, database, address }: ClientGroup): string {
  const who = application === undefined ? `the user ${user}` : `the application ${application}, as user ${user}`;
  const origin = address === undefined ? '' : `, from ${address}`;
  return `Its largest group of clients is ${who} in database ${database}${origin}, with ${count} ${count === 1 ? 'connection' : 'connections'}`;
}
