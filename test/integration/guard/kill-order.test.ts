// The steps of a kill, in their order, on real processes.
import { renameSync } from 'node:fs';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { DeadlineWatch } from '../../../src/guard/deadline-watch.ts';
import { killRound } from '../../../src/guard/kill-directory.ts';
import { bootMs, GuardRig, isAlive, until } from './guard-rig.ts';

let rig: GuardRig;
beforeEach(() => {
  rig = new GuardRig();
});
afterEach(async () => {
  vi.restoreAllMocks();
  await rig.dispose();
});

test('the postmaster is stopped before any process is killed, so it cannot fork unnoticed', async () => {
  const postmaster = await rig.startTree();
  const sent = vi.spyOn(process, 'kill');
  killRound({ dataDir: rig.dataDir, postmaster });
  expect(sent.mock.calls[0]).toEqual([postmaster.pid, 'SIGSTOP']);
  await until(() => rig.working() === 0 || undefined);
});

test('a server whose directory was moved away is killed too', async () => {
  const postmaster = await rig.startTree();
  renameSync(rig.dataDir, `${rig.dataDir}.old`);
  killRound({ dataDir: rig.dataDir, postmaster });
  renameSync(`${rig.dataDir}.old`, rig.dataDir);
  await until(() => rig.working() === 0 || undefined);
  expect(isAlive(postmaster.pid)).toBe(false);
});

test('a process that reused the pid gets no signal, not even SIGSTOP', () => {
  const stranger = rig.startStranger();
  const sent = vi.spyOn(process, 'kill');
  killRound({ dataDir: rig.dataDir, postmaster: { ...stranger, startTicks: stranger.startTicks - 1 } });
  expect(sent.mock.calls).toEqual([]);
});

test('another server in this directory that reused the pid is killed, but not treated as the postmaster', async () => {
  const other = await rig.startTree(0);
  const sent = vi.spyOn(process, 'kill');
  killRound({ dataDir: rig.dataDir, postmaster: { ...other, startTicks: other.startTicks - 1 } });
  expect(sent.mock.calls).toContainEqual([other.pid, 'SIGKILL']);
  expect(sent.mock.calls).not.toContainEqual([other.pid, 'SIGSTOP']);
});

test('a process that appears during the first round is killed in the next', async () => {
  const order = rig.order(await rig.startTree(), 50);
  const late: number[] = [];
  const watch = new DeadlineWatch({
    dataDir: rig.dataDir,
    nowMs: bootMs,
    clockLagMs: 0,
    killRound: (target) => {
      const killed = killRound(target);
      if (late.length === 0) late.push(rig.startAnother().pid);
      return killed;
    },
    rehearse: () => undefined,
    leaveStandbySignal: () => Promise.resolve(),
    log: () => undefined,
  });
  watch.arm(order);
  await until(() => (watch.state.kind === 'fired' && watch.isIdle) || undefined);
  expect(late.map(isAlive)).toEqual([false]);
});
