import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Cluster } from '../../../lab/cluster/cluster.ts';
import type { Member } from '../../../src/local/cluster/member.ts';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';
import { until } from '../../../src/local/wait.ts';
import { CountingWriter } from '../../../lab/writer/counting-writer.ts';
import { prepareCluster } from '../../support/kornak-cluster.ts';
import { BUILD_TIMEOUT_MS, buildRelease, historyHasRelease, PREVIOUS_RELEASE } from './released-checkout.ts';

/** Exit code of an agent that leaves PostgreSQL running for its successor. */
const REPLACE_ME = 75;

async function settled(cluster: Cluster, writer: CountingWriter): Promise<Member> {
  await cluster.streaming();
  await cluster.synchronous(2);
  await writer.acknowledges();
  return cluster.primary();
}

async function switchOver(cluster: Cluster, from: Member, to: Member): Promise<void> {
  // It is refused until the candidate is a synchronous standby again.
  const body = { leader: from.name, candidate: to.name };
  await until(
    `${to.name} takes over from ${from.name}`,
    async () =>
      (await cluster.primary()) === to || (await from.api('/switchover', { method: 'POST', body })).status === 200,
    90_000,
  );
}

const commandLine = (member: Member): Promise<string> => readFile(`/proc/${member.agentPid}/cmdline`, 'utf8');
const startTime = (member: Member): Promise<unknown> => member.sql('select pg_postmaster_start_time()::text');

test.skipIf(!historyHasRelease(PREVIOUS_RELEASE))(
  'a rolling upgrade from the previous release loses no acknowledged commit',
  { timeout: BUILD_TIMEOUT_MS + 300_000 },
  async () => {
    const release = await buildRelease(PREVIOUS_RELEASE);
    const upgraded = new Set<string>();
    const programOf = (name: string): string => join(upgraded.has(name) ? PACKAGE_ROOT : release, 'bin/kornak');
    const cluster = await prepareCluster({
      // Both standbys are synchronous, so that either can be a candidate.
      dcs: { synchronous_mode: true, synchronous_mode_strict: true, synchronous_node_count: 2, failsafe_mode: true },
      command:
        (name) =>
        (...args) => [process.execPath, programOf(name), ...args],
    });
    const writer = new CountingWriter(cluster);
    onTestFinished(async () => {
      await writer.stop();
      await cluster.stop();
    });
    const startUpgraded = async (member: Member): Promise<void> => {
      upgraded.add(member.name);
      member.start();
      await until(
        `the new agent of ${member.name} is ready`,
        async () => (await member.api('/readiness')).status === 200,
        60_000,
      );
      expect(await commandLine(member)).toContain(join(PACKAGE_ROOT, 'bin/kornak'));
    };
    const restartUpgraded = async (member: Member): Promise<void> => {
      member.signal('SIGTERM');
      expect(await member.exited()).toBe(0);
      await startUpgraded(member);
    };

    cluster.startAll();
    const leader = await cluster.streaming();
    await cluster.synchronous(2);
    await writer.start();
    expect(await commandLine(leader)).toContain(release);
    const [first, second] = cluster.others(leader) as [Member, Member];

    // Leadership moves from the old version to the new one and back.
    await restartUpgraded(first);
    await switchOver(cluster, leader, first);
    expect(await settled(cluster, writer)).toBe(first);
    await switchOver(cluster, first, leader);
    expect(await settled(cluster, writer)).toBe(leader);

    await restartUpgraded(second);
    expect(await settled(cluster, writer)).toBe(leader);

    // The leader's agent is replaced while PostgreSQL and the old guard keep running.
    const before = [await startTime(leader), await leader.guardPid()];
    leader.signal('SIGUSR2');
    expect(await leader.exited()).toBe(REPLACE_ME);
    await startUpgraded(leader);
    expect(await settled(cluster, writer)).toBe(leader);
    expect([await startTime(leader), await leader.guardPid()]).toEqual(before);

    // The upgraded cluster survives the loss of its leader.
    await leader.killNode();
    await cluster.primary(60_000, leader);
    await writer.acknowledges();
    await writer.stop();
    expect(await writer.lost()).toEqual([]);
  },
);
