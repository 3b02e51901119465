import { once } from 'node:events';
import { closeSync } from 'node:fs';
import { connect } from 'node:net';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { PostmasterId } from '../../../src/core/model/local-postgres.ts';
import { openStateDir, shortSocketPath } from '../../../src/guard/socket-server.ts';
import { readProcess } from '../../../src/system/process-table.ts';
import { bootMs, GuardRig, kill, until } from './guard-rig.ts';

let rig: GuardRig;
beforeEach(async () => {
  rig = new GuardRig();
  rig.holdsCluster();
  await rig.client.state(20_000);
});
afterEach(() => rig.dispose());

/** A 0.13.0 agent sends this during a suspension, and its own guard resumed the postmaster a second after the last one. */
async function remind(postmaster: PostmasterId): Promise<void> {
  const stateDirFd = openStateDir(rig.stateDir);
  const socket = connect(shortSocketPath(stateDirFd));
  socket.end(`${JSON.stringify({ id: 1, op: 'suspended', postmaster })}\n`);
  await once(socket.resume(), 'close');
  closeSync(stateDirFd);
}

test('a suspended postmaster stays so until the guard kills it, even after a reminder from an older agent', async () => {
  const postmaster = await rig.startTree();
  const stateNow = (): string | undefined => readProcess(postmaster.pid)?.state;
  kill(postmaster.pid, 'SIGSTOP');
  await until(() => stateNow() === 'T' || undefined);
  const order = rig.order(postmaster, 2_000);
  await rig.armedFor(order);
  await remind(postmaster);
  await until(() => stateNow() !== 'T' || undefined);
  expect(bootMs()).toBeGreaterThan(order.deadlineMs - 100);
  await rig.fired();
  expect(rig.working()).toBe(0);
});
