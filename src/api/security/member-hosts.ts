import type { Snapshot } from '../../core/model/snapshot.ts';
import { urlHost } from '../../system/url-host.ts';

/** While etcd is unreachable, a newly started agent knows only the leader that holds its failsafe grant. */
export function memberHosts(snapshot: Snapshot | undefined): readonly string[] {
  const { lastCluster, observation } = snapshot ?? {};
  const granted = observation?.grant.kind === 'given' ? [observation.grant.connUrl] : [];
  return hostsOf(lastCluster?.view.members.map(({ data }) => data.apiUrl) ?? granted);
}

export function hostsOf(urls: readonly (string | undefined)[]): readonly string[] {
  return urls.flatMap((url = '') => urlHost(url) || []);
}
