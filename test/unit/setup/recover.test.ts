import { describe, expect, it } from 'vitest';
import { decodeCluster } from '../../../src/core/layout/decode-cluster.ts';
import { keysFor } from '../../../src/core/layout/keys.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import { lsn } from '../../../src/core/model/lsn.ts';
import { chooseLeader, type Leader, lossText } from '../../../src/setup/recover/node-data.ts';

const KEYS = keysFor('/service/', 'shop');

function node(name: string, timeline: number, at: number, more: Partial<Leader> = {}): Leader {
  const position = { timeline, lsn: lsn(at) };
  return { name, tags: {}, systemId: '7', position, fork: '0/10', wasPrimary: false, config: undefined, ...more };
}

/** pg1 was the primary on timeline 2. */
function viewWith(standbys: string, quorum = 0): ClusterView {
  const stored = Object.entries({
    [KEYS.initialize]: 7,
    [KEYS.term]: { name: 'pg1', timeline: 2 },
    [KEYS.last]: { name: 'pg1', reign: 1, timeline: 2, lsn: 100 },
    [KEYS.sync]: { leader: 'pg1', sync_standby: standbys, quorum },
  }).map(([key, value]) => ({ key, value: JSON.stringify(value), modRevision: 1, leaseId: undefined }));
  return decodeCluster(stored, 1, KEYS);
}

describe('the node that a recovery continues from', () => {
  it.each([
    ['a newer timeline', node('pg1', 1, 900, { wasPrimary: true }), node('pg2', 2, 100)],
    ['more WAL', node('pg1', 2, 99, { tags: { failover_priority: 9 } }), node('pg2', 2, 100)],
    ['the right to lead', node('pg1', 2, 100, { tags: { nofailover: true } }), node('pg2', 2, 100)],
    ['been the primary', node('pg1', 2, 100), node('pg2', 2, 100, { wasPrimary: true })],
    ["this cluster's data", node('pg1', 9, 100, { systemId: '8' }), node('pg2', 2, 100)],
  ])('has %s', (_, worse, better) => {
    expect(chooseLeader([worse, better], viewWith('pg2'))).toBe(better);
  });

  it.each([
    [/different system identifiers/, node('pg2', 2, 50, { systemId: '8' })],
    [/different histories/, node('pg2', 2, 50, { fork: '0/20' })],
    [/cannot be read/, { ...node('pg2', 2, 50), position: undefined }],
    [/its tags/, node('pg2', 2, 200, { tags: { nofailover: true } })],
  ])('is not guessed: %s', (reason, other) => {
    expect(() => chooseLeader([node('pg1', 2, 100), other], undefined)).toThrow(reason);
  });
});

describe('what a recovery may lose', () => {
  it('is nothing for a synchronous standby, unless its copy of etcd is old', () => {
    expect(lossText(node('pg3', 2, 100), ['pg1', 'pg2'], viewWith('pg3'))).toMatch(
      /pg3 was a synchronous.*has every commit.*out of date/,
    );
  });

  it.each([
    ['another replica', 2, viewWith('pg2')],
    ['too few standbys of a quorum', 2, viewWith('pg2,pg3', 1)],
    ['an older timeline', 1, viewWith('pg3')],
    ['no copy of etcd', 2, undefined],
  ])('includes acknowledged commits with %s', (_, timeline, view) => {
    expect(lossText(node('pg3', timeline, 100), ['pg1', 'pg2'], view)).toContain('only pg1 or pg2 had are lost');
  });
});
