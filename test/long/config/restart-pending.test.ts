// What playbooks do: change a parameter, and at once restart the members that need it.
import { expect, test } from 'vitest';
import { ownCluster, startPair } from '../../support/cluster-fixtures.ts';

test('restart --pending misses no member right after a change, and restarts none without one', async () => {
  const cluster = await ownCluster({ members: ['a', 'b'] });
  const { leader } = await startPair(cluster);
  const restart = async () => (await leader.ctl('restart', cluster.scope, '--pending', '--force')).stdout;
  const shown = (name: string) => Promise.all(cluster.members.map((member) => member.show(name)));

  await leader.ctl('edit-config', '--force', '--pg', 'max_files_per_process=900');
  await restart();
  expect(await shown('max_files_per_process')).toEqual(['900', '900']);
  await cluster.healthy();

  for (const member of cluster.members) await member.edit({ postgresql: { parameters: { shared_buffers: '24MB' } } });
  await leader.ctl('reload', cluster.scope, '--force');
  await restart();
  expect(await shown('shared_buffers')).toEqual(['24MB', '24MB']);
  await cluster.healthy();

  for (const member of cluster.members)
    await expect.poll(async () => (await member.api('/patroni')).text, { timeout: 10_000 }).not.toContain('testing');
  expect(await restart()).not.toMatch(/Success|Failed/);
});
