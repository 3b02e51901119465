import { decodeCluster } from '../../src/core/layout/decode-cluster.ts';
import { keysFor } from '../../src/core/layout/keys.ts';
import type { ClusterView } from '../../src/core/model/cluster.ts';

const KEYS = keysFor('/service/', 'shop');

/** The copy of etcd that `setup recover` finds. pg1 was the primary, and last published `confirmed`. */
export function survivingCopy({ standbys = 'pg2', quorum = 0, timeline = 2, confirmed = 96 } = {}): ClusterView {
  const position = { timeline, lsn: confirmed };
  const stored = Object.entries({
    [KEYS.initialize]: 7,
    [KEYS.term]: { name: 'pg1', timeline },
    [KEYS.last]: { name: 'pg1', reign: 1, ...position, confirmed: position },
    [KEYS.sync]: { leader: 'pg1', sync_standby: standbys, quorum },
  }).map(([key, value]) => ({ key, value: JSON.stringify(value), modRevision: 1, leaseId: undefined }));
  return decodeCluster(stored, 1, KEYS);
}
