// The price of quorum mode: without the primary and one replica, the other replica cannot know that it has every commit.
import { expect, test } from 'vitest';
import { ownCluster, START_MS_MAX, startMembers, startWriter } from '../../support/cluster-fixtures.ts';
import { type TestMember, until } from '../../support/kornak-cluster.ts';
import { LOST_COMMIT } from '../../support/violations.ts';

test('the survivor waits for either member to return, or for an operator who has been warned of the risk', async () => {
  const dcs = { loop_wait: 2, synchronous_mode: 'quorum', kornak: { require_standby: true } };
  const cluster = await ownCluster({ members: ['a', 'b', 'c'], dcs });
  await startMembers(cluster);
  const writer = await startWriter(cluster);

  /** Returns the survivor, the lost replica, and the plan once both lost members have left etcd. */
  async function loseTwo(): Promise<readonly [TestMember, TestMember, string]> {
    const primary = await cluster.streaming(2, START_MS_MAX);
    await cluster.synchronous(2, START_MS_MAX);
    await writer.acknowledges();
    const [survivor, replica] = cluster.others(primary) as readonly [TestMember, TestMember];
    await Promise.all([primary.killNode(), replica.killNode()]);
    for (const key of ['leader', `members/${replica.name}`])
      await until(`${key} has expired`, async () => (await cluster.storeValue(key)) === undefined, 60_000);
    const { code, stdout } = await survivor.ctl('recover', '--plan');
    expect(code, stdout).toBe(1);
    expect(await survivor.isStandby()).toBe(true);
    return [survivor, replica, stdout];
  }

  const [waiting, replica, plan] = await loseTwo();
  expect(plan).toMatch(new RegExp(`^Missing: 1 more of .*${replica.name}`, 'm'));
  expect(plan).toContain(`Candidate with possible data loss: ${waiting.name}`);
  replica.start();
  await writer.acknowledges(START_MS_MAX);
  expect(await writer.lost(), LOST_COMMIT).toEqual([]);

  for (const member of cluster.members) if (member !== waiting && member !== replica) member.start();
  const [survivor, lost, advice] = await loseTwo();
  const command = /To promote \w+ now, run: kornakctl (.*)/.exec(advice)?.[1] ?? expect.unreachable(advice);
  const { code, stderr } = await survivor.ctl(...command.split(' '));
  expect(code, stderr).toBe(0);
  expect(stderr).toContain(`${lost.name} may have acknowledged commits that ${survivor.name} lacks`);
  await writer.acknowledges(START_MS_MAX);
}, 400_000);
