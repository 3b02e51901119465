import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { LONG_LEASE, ownCluster, startMembers, startPair } from '../../support/cluster-fixtures.ts';
import { type TestMember } from '../../support/kornak-cluster.ts';

test('callbacks and pre_promote run on both members in a switchover', async () => {
  const cluster = await ownCluster({ members: ['a', 'b'], dcs: { loop_wait: 2, kornak: LONG_LEASE } });
  for (const member of cluster.members) {
    const script = join(member.dir, 'record');
    await writeFile(script, `#!/bin/sh\necho "$@" >> ${member.dir}/calls\n`, { mode: 0o755 });
    const callbacks = { on_start: script, on_role_change: script };
    await member.edit({ postgresql: { callbacks, pre_promote: `${script} pre_promote` } });
  }
  const calls = (member: TestMember) =>
    expect.poll(() => readFile(join(member.dir, 'calls'), 'utf8'), { timeout: 30_000 });
  const { leader, replica } = await startPair(cluster);
  await calls(leader).toContain('on_start primary demo');
  await calls(replica).toContain('on_start replica demo');
  const { stdout } = await cluster.ctl('switchover', '--candidate', replica.name, '--force');
  expect(stdout).toContain('Successfully switched over');
  await calls(replica).toContain('pre_promote\non_role_change primary demo');
  await calls(leader).toContain('on_role_change replica demo');
});

test('the leader arms and pings its watchdog, and disarms it on shutdown', async () => {
  const cluster = await ownCluster({ members: ['a'], dcs: { loop_wait: 2, kornak: LONG_LEASE } });
  const member = cluster.member('a');
  // The testing driver appends to a file what it would send to a device: the timeout, "1" for a ping, "V" to disarm.
  const device = join(member.dir, 'watchdog');
  await writeFile(device, '', { mode: 0o600 });
  await member.edit({ watchdog: { mode: 'required', driver: 'testing', device } });
  await startMembers(cluster);
  await expect.poll(() => readFile(device, 'utf8'), { timeout: 30_000 }).toMatch(/^Ctimeout=\d+\n11/);
  member.signal('SIGTERM');
  expect(await member.exited()).toBe(0);
  expect(await readFile(device, 'utf8')).toMatch(/V$/);
});
