// The steps of docs/install/from-patroni.md, there and back, under writes.
import { expect, test } from 'vitest';
import { CountingWriter } from '../../../lab/writer/counting-writer.ts';
import {
  type AgentCommand,
  kornakCommand,
  prepareCluster,
  type TestCluster,
  type TestMember,
  until,
} from '../../support/kornak-cluster.ts';
import { fitForPatroni, PATRONI, patroniCommand, patroniMissing } from '../../support/patroni-member.ts';
import { ran } from '../../support/ran.ts';

const PATIENCE_MS = 90_000;
const programs = new Map<string, AgentCommand>();

async function healthyLeader(cluster: TestCluster): Promise<TestMember> {
  const primary = await cluster.streaming(2, PATIENCE_MS);
  const running = async () => (await primary.api('/cluster')).text.match(/"state": "(running|streaming)"/g)?.length;
  await until('all say that they run', async () => (await running()) === 3, PATIENCE_MS);
  return primary;
}

async function replace(cluster: TestCluster, member: TestMember, program: AgentCommand): Promise<void> {
  member.signal('SIGTERM');
  expect(await member.exited(PATIENCE_MS)).toBe(0);
  programs.set(member.name, program);
  member.start();
  await healthyLeader(cluster);
}

/** Moves every member to `program`. `control` is the command-line client of the product being moved to. */
async function migrate(cluster: TestCluster, program: AgentCommand, control: string): Promise<void> {
  const leader = await healthyLeader(cluster);
  const ctl = async (line: string, client = control): Promise<string> => {
    const { stdout, stderr } = await ran([client, '-c', leader.file, ...line.split(' ')]);
    return stdout + stderr;
  };
  const candidate = cluster.others(leader)[0]?.name;
  // Patroni's client has no login, so it is admitted only while a member runs Patroni.
  if (program === patroniCommand) expect(await ctl(`restart demo ${candidate} --force`)).toContain('restapi.allowlist');
  expect(await ctl(`restart demo ${candidate} --force`, 'kornakctl')).toContain(
    `Success: restart on member ${candidate}`,
  );
  expect(await ctl(`reload demo ${candidate} --force`)).toContain('Reload request received');
  await healthyLeader(cluster);
  for (const member of cluster.others(leader)) await replace(cluster, member, program);
  expect(JSON.parse(await ctl('list -f json'))).toContainEqual(
    expect.objectContaining({ Member: leader.name, Role: 'Leader' }),
  );
  expect(await ctl(`switchover demo --candidate ${candidate} --force`)).toContain(
    `Successfully switched over to "${candidate}"`,
  );
  await healthyLeader(cluster);
  await replace(cluster, leader, program);
}

test.skipIf(patroniMissing() !== undefined)(
  'three members go from Patroni to Kornak and back, and no row is lost',
  async () => {
    programs.clear();
    const cluster = await prepareCluster({
      dcs: { ttl: 30, loop_wait: 1, retry_timeout: 10, kornak: { leader_ttl: 20 } },
      command: (name) => (file) => (programs.get(name) ?? patroniCommand)(file),
    });
    const writer = new CountingWriter(cluster);
    try {
      await Promise.all(cluster.members.map(fitForPatroni));
      cluster.startAll();
      await healthyLeader(cluster);
      await writer.start();
      await migrate(cluster, kornakCommand, 'kornakctl');
      await writer.acknowledges();
      await migrate(cluster, patroniCommand, `${PATRONI}ctl`);
      await writer.acknowledges();
      await writer.stop();
      expect(await writer.lost()).toEqual([]);
    } catch (error) {
      throw new Error(`${String(error)}\n${await cluster.lastWords()}`, { cause: error });
    } finally {
      await writer.stop();
      await cluster.stop();
    }
  },
);
