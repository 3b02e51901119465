import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { LONG_LEASE, ownCluster, startPair } from '../../support/cluster-fixtures.ts';
import { recordsOf } from '../../support/operation-records.ts';

test('kornakctl reinit clones a replica again and keeps its old data directory', async () => {
  const cluster = await ownCluster({ members: ['a', 'b'], dcs: { loop_wait: 2, kornak: LONG_LEASE } });
  const { leader, replica } = await startPair(cluster);
  await writeFile(join(replica.dataDir, 'marker'), '');
  const { code, stdout } = await cluster.ctl('reinit', cluster.scope, replica.name, '--force', '--wait');
  expect([code, stdout]).toEqual([0, expect.stringContaining(`Reinitialize is completed on: ${replica.name}`)]);
  expect(await cluster.streaming()).toBe(leader);
  expect(await recordsOf(cluster, 'reinitialize')).toMatchObject([{ state: 'succeeded', detail: replica.name }]);
  const markers = (await readdir(replica.dir, { recursive: true })).filter((path) => path.endsWith('/marker'));
  expect(markers).toEqual([expect.stringMatching(/^data\.[^/]+\/marker$/)]);
});
