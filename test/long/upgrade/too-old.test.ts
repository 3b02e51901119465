// A real agent beside a member whose key shows a release that is too old.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { ownVersion } from '../../../src/client/own-version.ts';
import { AGENT_ERRORS } from '../../../src/errors/agent.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { ownCluster } from '../../support/cluster-fixtures.ts';
import { storedBy } from '../../unit/compat/stored.ts';

const { code } = AGENT_ERRORS.membersTooOld;

test('an agent keeps its running primary with a warning, but starts no server until the old agent has stopped', async () => {
  const cluster = await ownCluster({ members: ['a'] });
  const member = cluster.member('a');
  member.start();
  await cluster.primary(60_000);
  expect(JSON.parse((await cluster.storeValue('members/a')) ?? '')).toMatchObject({
    kornak: { release: ownVersion() },
  });

  const old = createServer((_, response) => response.end('{}')).listen(0, '127.0.0.1');
  onTestFinished(() => void old.close());
  await once(old, 'listening');
  const apiUrl = `http://127.0.0.1:${(old.address() as AddressInfo).port}/patroni`;
  const { kornak } = JSON.parse(storedBy('0.12.0').member);
  const key = { api_url: apiUrl, state: 'stopped', kornak: { protocol: 1, can: kornak.can } };
  const etcdctl = ['etcdctl', `--endpoints=${cluster.etcd.endpoints[0]}`];
  await runChecked([...etcdctl, 'put', cluster.keyPath('members/old'), JSON.stringify(key)]);

  const startTime = () => member.sql('select pg_postmaster_start_time()::text');
  const before = await startTime();
  member.signal('SIGUSR2');
  await member.exited();
  member.start();
  await expect.poll(() => member.log(), { timeout: 60_000 }).toMatch(new RegExp(`WARNING.*${code}[^]*rule=P90`));
  expect(await startTime()).toEqual(before);

  member.signal('SIGTERM');
  await member.exited();
  member.start();
  expect(await member.exited()).toBe(1);
  expect(await member.log()).toContain(`error ${code}`);

  await new Promise((resolve) => old.close(resolve));
  member.start();
  await cluster.primary(60_000);
}, 180_000);
