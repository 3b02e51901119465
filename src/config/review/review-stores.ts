import { valueAt } from '../sources/config-document.ts';
import { refuse, type Report, warn } from '../report.ts';

/** Display names of the Patroni DCS backends that Kornak does not support. */
export const OTHER_STORES: Readonly<Record<string, string>> = {
  consul: 'Consul',
  etcd: "etcd's API version 2",
  exhibitor: 'Exhibitor',
  kubernetes: 'the Kubernetes API',
  raft: "Patroni's own Raft",
  zookeeper: 'ZooKeeper',
};

/** Both versions of the API run on the same servers, but do not share their keys. */
const FROM_ETCD_V2 =
  'for a new cluster, change "etcd:" to "etcd3:"; for a running one that could create a second leader, so move it with "kornakctl migrate config" and "kornakctl migrate start"';

/**
 * Refuses an unsupported DCS. If `etcd3` is also set, it refuses only one that Patroni would prefer, because members that run Patroni
 * would then coordinate elsewhere.
 */
export function reviewStores(report: Report): void {
  const hasEtcd3 = isGiven(report, 'etcd3');
  for (const [section, store] of Object.entries(OTHER_STORES)) {
    if (!isGiven(report, section)) continue;
    if (hasEtcd3 && section > 'etcd3') {
      warn(report, 'ignoredSetting', { path: [section], reason: `${store} is ignored; using etcd3` });
      continue;
    }
    const remedy =
      section === 'etcd' && !hasEtcd3
        ? FROM_ETCD_V2
        : 'move a running cluster with "kornakctl migrate"; for a new one, use etcd 3.4 or later and a section etcd3: {hosts: ["ADDRESS:2379"]}';
    const preferred = hasEtcd3 ? ', and Patroni would use it before etcd3' : '';
    refuse(report, 'unsupportedSetting', {
      path: [section],
      reason: `Kornak does not support ${store}${preferred}`,
      remedy,
    });
  }
}

function isGiven(report: Report, section: string): boolean {
  const value = valueAt(report.document, [section]);
  return value !== undefined && value !== null;
}
