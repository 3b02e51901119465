import { readFile } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { LONG_LEASE, ownCluster } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';
import { answers } from '../../support/sync-cluster.ts';

test('the supervisor restarts a killed agent, which keeps the running primary', async () => {
  const cluster = await ownCluster({ members: ['a'], dcs: { kornak: LONG_LEASE } });
  const member = cluster.member('a');
  const agentPid = async () => Number(await readFile(`${member.dataDir}.kornak/agent.lock`, 'utf8'));
  const startTime = () => member.sql('select pg_postmaster_start_time()::text');
  member.start(['--supervise']);
  // SIGKILL to the supervisor would leave the agent running.
  onTestFinished(async () => {
    member.signal('SIGTERM');
    await member.exited();
  });
  await answers(member, '/primary', 200);
  const killed = await agentPid();
  const startedAt = await startTime();
  expect(killed).toBeGreaterThan(1);
  process.kill(killed, 'SIGKILL');
  await until('a new agent runs', async () => ![0, killed].includes(await agentPid()));
  await answers(member, '/primary', 200);
  expect(await startTime()).toEqual(startedAt);
});
