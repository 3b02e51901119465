// The guard under stress: exhausted memory, suspended processes and a stalled disk. Also checks its own memory use.
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { LoopDisk, loopDisksRefused } from '../../../lab/faults/loop-disk.ts';
import { MemoryGroup, memoryGroupsRefused } from '../../support/memory-group.ts';
import { bootMs, GuardRig, isAlive, kill, present, until } from '../../integration/guard/guard-rig.ts';

let rig: GuardRig;
beforeEach(() => {
  rig = new GuardRig();
  rig.holdsCluster();
});
afterEach(() => rig.dispose());

const dead = () => until(() => rig.working() === 0 || undefined);
const pushed = (agent: ReturnType<GuardRig['startAgent']>) => once(present(agent.stdout ?? undefined), 'data');
const noDisks = loopDisksRefused();
const noLimits = await memoryGroupsRefused();
for (const why of [noDisks, noLimits]) if (why !== undefined) process.stderr.write(`not all is tried: ${why}\n`);

describe('memory', () => {
  test('the guard still fences after the agent runs out of heap', async () => {
    const agent = rig.startAgent(await rig.startTree(), 2_000, 'fill-heap');
    const ended = once(agent, 'exit');
    await rig.armed();
    expect((await ended)[1]).toBe('SIGABRT');
    await dead();
    await rig.fired();
  });

  test.skipIf(noLimits !== undefined)(
    `the kernel out of memory kills the agent, not the guard (${noLimits ?? ''})`,
    async () => {
      const group = new MemoryGroup(160);
      const agent = rig.startAgent(await rig.startTree(), 2_000, 'fill-memory', group.command);
      const ended = once(agent, 'exit');
      await rig.armed();
      const guard = rig.guardPid;
      expect((await ended)[1]).toBe('SIGKILL');
      expect(isAlive(guard)).toBe(true);
      await dead();
      await rig.fired();
      kill(guard, 'SIGKILL');
      await until(() => !isAlive(guard) || undefined);
      await group.dispose();
    },
  );

  test("the guard's memory does not grow with requests", async () => {
    const postmaster = await rig.startTree();
    await rig.client.state(20_000);
    for (let push = 0; push < 500; push += 1) await rig.client.arm(rig.order(postmaster, 60_000), 5_000);
    const rollup = readFileSync(`/proc/${rig.guardPid}/smaps_rollup`, 'utf8');
    const ownKiB = ['Private_Dirty', 'Private_Clean'].map((name) =>
      Number(new RegExp(`${name}:\\s+(\\d+)`).exec(rollup)?.[1]),
    );
    // The rest of its 15 MB beside two other members is its part of Node's program.
    expect(ownKiB.reduce((sum, each) => sum + each, 0)).toBeLessThan(10_240);
  });
});

describe('agent and guard are suspended past the deadline, then resumed', () => {
  test.each(['agent', 'guard'] as const)(
    'the %s first: the guard fences before it accepts a new order',
    async (first) => {
      const agent = rig.startAgent(await rig.startTree(), 1_500);
      await rig.armed();
      const pids = { agent: present(agent.pid), guard: rig.guardPid };
      for (const pid of Object.values(pids)) kill(pid, 'SIGSTOP');
      const stoppedMs = bootMs();
      await until(() => bootMs() > stoppedMs + 2_000 || undefined);
      expect(rig.working()).toBeGreaterThan(4);
      kill(pids[first], 'SIGCONT');
      if (first === 'agent') await pushed(agent);
      for (const pid of Object.values(pids)) kill(pid, 'SIGCONT');
      await dead();
      expect(await rig.fired()).toMatchObject({ state: { kind: 'fired', term: 7 } });
      expect(rig.log).toContain('was stalled for');
    },
  );
});

describe.skipIf(noDisks !== undefined)(`a process in state D (${noDisks ?? 'on a frozen disk'})`, () => {
  test('is killed repeatedly and reported until it exits', async () => {
    const disk = new LoopDisk(`${rig.dataDir}.img`, rig.dataDir, 'root', { sizeMiB: 32 });
    try {
      rig.holdsCluster();
      await rig.client.state(20_000);
      const frozen = join(rig.stateDir, 'frozen');
      const postmaster = await rig.startTree(
        1,
        `until [ -e ${frozen} ]; do sleep 0.1; done; echo > ${join(rig.dataDir, 'stuck')}`,
      );
      await disk.freeze();
      writeFileSync(frozen, '');
      await until(() => stateOf(postmaster.pid) === 'D' || undefined);
      const order = rig.order(postmaster, 200);
      await rig.client.arm(order, 5_000);
      await until(() => rig.log.includes('still running after SIGKILL') || undefined, 40_000);
      expect(await rig.client.state(5_000)).toMatchObject({ state: { kind: 'fired', left: 1 } });
      // The guard refuses a new order while it is still enforcing the last one.
      expect(await rig.client.arm(rig.order(postmaster, 60_000, 8), 5_000)).toMatchObject({ state: { kind: 'fired' } });
      await disk.thaw();
      await rig.fired();
      await until(() => rig.hasStandbySignal() || undefined);
    } finally {
      await disk.thaw().catch(() => undefined);
      kill(rig.guardPid, 'SIGKILL');
      disk.dispose();
    }
  });
});

function stateOf(pid: number): string | undefined {
  const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ')[0];
}
