// Agents whose files name a place in etcd where the cluster does not exist. Another namespace stands for another etcd.
import { execSync } from 'node:child_process';
import { chmod, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { GrantStateFile } from '../../../src/agent/grant-state-file.ts';
import { ownCluster, startMembers, startPair } from '../../support/cluster-fixtures.ts';
import { type TestMember, until } from '../../support/kornak-cluster.ts';

async function runningPair({ isPaused = false } = {}) {
  const cluster = await ownCluster({ members: ['a', 'b'], dcs: { synchronous_mode: true } });
  const pair = await startPair(cluster);
  await pair.leader.sql('CREATE TABLE notes (id int)');
  if (isPaused) expect((await pair.leader.ctl('pause', '--wait')).code).toBe(0);
  for (const member of cluster.members) await member.edit({ namespace: '/moved/' });
  return pair;
}

async function stop(member: TestMember): Promise<void> {
  member.signal('SIGTERM');
  expect(await member.exited()).toBe(0);
}

async function startToWait(member: TestMember): Promise<void> {
  member.start();
  await until('the agent waits', async () => (await member.log()).includes('KN1122'));
}

/** The LSN that a waiting agent has logged. */
async function positionOf(member: TestMember): Promise<bigint> {
  const line = new RegExp(`WAL position of ${member.name}: timeline 1, LSN (\\w+)/(\\w+)`);
  const [, high, low] = await until(
    'the agent logs its position',
    async () => line.exec(await member.log()) ?? undefined,
  );
  return (BigInt(`0x${high}`) << 32n) + BigInt(`0x${low}`);
}

function answers(member: TestMember, path: string): Promise<unknown> {
  return until(`${member.name} answers ${path}`, async () => (await member.api(path)).status === 200, 90_000);
}

test("a standby waits while its primary restarts, and gets the primary's last commit", async () => {
  const { leader, replica } = await runningPair();
  await stop(replica);
  await startToWait(replica);
  await leader.sql('INSERT INTO notes VALUES (1)');
  await stop(leader);
  leader.start();
  await answers(leader, '/primary');
  await answers(replica, '/sync');
  expect(await replica.sql('TABLE notes')).toEqual([{ id: 1 }]);
});

test('if the primary is gone, the standbys wait, and the advice promotes the one with every commit', async () => {
  const cluster = await ownCluster({ members: ['a', 'b', 'c'], dcs: { synchronous_mode: true } });
  const [leader, behind, ahead] = await startMembers(cluster);
  if (behind === undefined || ahead === undefined) throw new Error('the cluster lacks a replica');
  await leader.sql('CREATE TABLE notes (id int)');
  await stop(behind);
  await answers(ahead, '/sync');
  await leader.sql('INSERT INTO notes VALUES (1)');
  await ahead.killNode();
  await leader.killNode();
  for (const member of [behind, ahead]) await member.edit({ namespace: '/moved/' });
  // A request that is older than the wait does not count, and neither does a restart.
  await writeFile(join(`${behind.dataDir}.kornak`, 'become-primary'), '');
  await startToWait(behind);
  await stop(behind);
  behind.start();
  ahead.start();
  expect(await positionOf(ahead)).toBeGreaterThan(await positionOf(behind));

  const [, command = ''] = /run \\?"(touch [^"\\]+)/.exec(await ahead.log()) ?? [];
  execSync(command);
  await answers(ahead, '/primary');
  await answers(behind, '/sync');
  expect(await ahead.sql('TABLE notes')).toEqual([{ id: 1 }]);
});

test('a standby also waits if it has just confirmed its primary in failsafe mode', async () => {
  const { leader, replica } = await runningPair();
  await stop(replica);
  const stateDir = `${replica.dataDir}.kornak`;
  const file = new GrantStateFile(stateDir);
  const grant = { leader: leader.name, connUrl: undefined, asked: undefined, receivedMs: 0, lengthMs: 2 ** 40 };
  expect(await file.write([grant])).toBeUndefined();
  await chmod(join(stateDir, 'promises.json'), 0o644);
  await startToWait(replica);
});

test('in maintenance mode, the cluster moves without a restart of PostgreSQL', async () => {
  const { leader, replica } = await runningPair({ isPaused: true });
  const startTime = () => leader.sql('SELECT pg_postmaster_start_time()');
  const before = await startTime();
  for (const member of [replica, leader]) await stop(member);
  leader.start();
  await answers(leader, '/leader');
  replica.start();
  await answers(replica, '/replica');
  expect((await leader.ctl('resume', '--wait')).code).toBe(0);
  await answers(replica, '/sync');
  await leader.sql('INSERT INTO notes VALUES (1)');
  expect(await startTime()).toEqual(before);
});
