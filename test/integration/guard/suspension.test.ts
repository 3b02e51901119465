import { afterEach, beforeEach, expect, test } from 'vitest';
import { readProcess } from '../../../src/guard/process-table.ts';
import { GuardRig, kill, until } from './guard-rig.ts';

let rig: GuardRig;
beforeEach(async () => {
  rig = new GuardRig();
  rig.holdsCluster();
  await rig.client.state(20_000);
});
afterEach(() => rig.dispose());

test('the guard resumes a suspended postmaster when the reminders end, and stays armed', async () => {
  const postmaster = await rig.startTree();
  await rig.armedFor(rig.order(postmaster, 60_000));
  kill(postmaster.pid, 'SIGSTOP');
  rig.client.noteSuspended(postmaster);
  await until(() => rig.log.includes('resumed the postmaster') || undefined);
  expect(readProcess(postmaster.pid)).toMatchObject({ stopped: false, dead: false });
  expect(await rig.client.state(5_000)).toMatchObject({ state: { kind: 'armed' } });
});

test('at the deadline, the guard kills a suspended postmaster without resuming it', async () => {
  const postmaster = await rig.startTree();
  kill(postmaster.pid, 'SIGSTOP');
  const order = rig.order(postmaster, 900);
  rig.client.noteSuspended(postmaster);
  await rig.client.arm(order, 5_000);
  await rig.fired();
  expect(rig.working()).toBe(0);
  expect(rig.log).not.toContain('resumed');
});
