import { expect, test } from 'vitest';
import type { ApiCall, ApiReply } from '../../../src/api/client.ts';
import { WaitLimit } from '../../../src/client/members/progress.ts';
import { planRollingRestart } from '../../../src/client/operations/rolling-plan.ts';
import { runRollingRestart } from '../../../src/client/operations/rolling-restart.ts';
import { CTL_ERRORS } from '../../../src/errors/ctl.ts';
import { MockCluster } from '../../support/mock-cluster.ts';
import { failure } from '../ctl/a-session.ts';

const SLOW_MS = 60_000;
const recovering = (advancing: boolean) => () => ({
  state: 'starting',
  kornak: { work: { text: 'replaying WAL', advancing } },
});
const replaying = (bytesPerMs: number) => (ms: number) => ({
  state: 'running',
  xlog: { replayed_location: ms * bytesPerMs },
});

/** The restart of pg3 times out, and pg3 then reports `status` for six times the limit. */
async function roll(status: (ms: number) => object, doesRestart = true): Promise<string> {
  const cluster = new MockCluster();
  const session = cluster.session();
  let restartedMs = -Infinity;
  cluster.routes['POST /switchover'] = () => cluster.switchOver();
  cluster.routes['POST /restart'] = () => (cluster.members.pg2.restarts += 1);
  const callApi = async (call: ApiCall): Promise<ApiReply> => {
    if (!call.url.includes('pg3')) return session.callApi(call);
    if (call.method === 'POST') {
      restartedMs = session.terminal.nowMs;
      if (doesRestart) cluster.members.pg3.restarts += 1;
      return { kind: 'answered', status: 503, body: 'postgres is still starting' };
    }
    const ms = session.terminal.nowMs - restartedMs;
    return ms < SLOW_MS ? { kind: 'answered', status: 200, body: JSON.stringify(status(ms)) } : session.callApi(call);
  };
  const { view } = await session.dcs.read('shop');
  const plan = planRollingRestart('shop', view, { isPending: false, resumes: false, withinMs: SLOW_MS / 6 });
  await runRollingRestart(plan, { ...session, callApi }, { observer: session.terminal, confirmed: undefined });
  return session.terminal.progressed.join();
}

test('a rolling restart waits beyond its limit for a member that advances', async () => {
  expect(await roll(recovering(true))).toContain('pg3: replaying WAL');
  expect(await roll(replaying(1_000))).toContain('pg3: catching up');
});

test('a rolling restart gives up on a member that does not', async () => {
  await expect(roll(recovering(false))).rejects.toMatchObject(failure(CTL_ERRORS.rollingNotHealthy));
  await expect(roll(replaying(0))).rejects.toMatchObject(failure(CTL_ERRORS.rollingNotHealthy));
});

test('a restart that timed out counts only if the server has a new start time', async () => {
  await expect(roll(recovering(true), false)).rejects.toMatchObject(failure(CTL_ERRORS.rollingStepFailed));
});

test('work that keeps starting over uses up a limit, and endless progress ends after a day', () => {
  const limit = new WaitLimit(0, 15);
  expect([limit.isOver(10, false), limit.isOver(90, true), limit.isOver(100, false)]).toEqual([false, false, true]);
  expect(new WaitLimit(0, 15).isOver(25 * 3_600_000, true)).toBe(true);
});
