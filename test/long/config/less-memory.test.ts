// All machines come back with less memory than their settings need.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { ownCluster, startPair } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';

const grantsAnyAmount = readFileSync('/proc/sys/vm/overcommit_memory', 'utf8').trim() === '1';

test.skipIf(grantsAnyAmount)('the error names tune, which works without a primary', async () => {
  const cluster = await ownCluster({ members: ['a', 'b'] });
  // Without the trial, the members accept a value as larger machines would have.
  for (const member of cluster.members)
    await member.edit({ kornak: { try_settings: false }, postgresql: { parameters: { shared_buffers: null } } });
  const { leader, replica } = await startPair(cluster);
  await leader.api('/config', { method: 'PATCH', body: { postgresql: { parameters: { shared_buffers: '4TB' } } } });
  for (const member of [replica, leader]) {
    await until('a restart is pending', async () => (await member.api('/patroni')).json['pending_restart'] === true);
    member.signal('SIGTERM');
    await member.exited();
    await member.edit({ kornak: { try_settings: true, disk: { reserve: '16MB' } } });
  }
  for (const member of cluster.members) member.start();
  await until('explain names the remedy', async () =>
    (await leader.ctl('explain')).stdout.includes('kornakctl tune --apply'),
  );

  const { code, stderr } = await leader.ctl('tune', '--apply', '--force');
  expect(code, stderr).toBe(0);
  await cluster.streaming();
});
