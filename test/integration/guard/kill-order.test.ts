// The steps of a kill, in their order, on real processes.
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

test('the postmaster is stopped before anybody is killed, so that it forks nobody who is missed', async () => {
  const postmaster = rig.startTree();
  await until(() => rig.working() > 3 || undefined);
  const sent = vi.spyOn(process, 'kill');
  killRound({ dataDir: rig.dataDir, postmaster });
  expect(sent.mock.calls[0]).toEqual([postmaster.pid, 'SIGSTOP']);
  await until(() => rig.working() === 0 || undefined);
});

test('a process that came by the pid gets no signal, not even to stop', () => {
  const stranger = rig.startStranger();
  const sent = vi.spyOn(process, 'kill');
  killRound({ dataDir: rig.dataDir, postmaster: { ...stranger, startTicks: stranger.startTicks - 1 } });
  expect(sent.mock.calls).toEqual([]);
});

test('another server of this directory that came by the pid is killed like any there, but not taken for the postmaster', () => {
  const other = rig.startTree(0);
  const sent = vi.spyOn(process, 'kill');
  killRound({ dataDir: rig.dataDir, postmaster: { ...other, startTicks: other.startTicks - 1 } });
  expect(sent.mock.calls).toContainEqual([other.pid, 'SIGKILL']);
  expect(sent.mock.calls).not.toContainEqual([other.pid, 'SIGSTOP']);
});

test('who comes to work in the directory during the first round is killed by the next', async () => {
  const order = rig.order(rig.startTree(), 50);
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
