import { expect, test } from 'vitest';
import {
  planRollingRestart,
  reviewRollingRestart,
  runRollingRestart,
} from '../../../src/client/operations/rolling-restart.ts';
import { CTL_ERRORS } from '../../../src/errors/ctl.ts';
import { HOST_ERRORS } from '../../../src/errors/features/host.ts';
import { MockCluster } from '../../support/mock-cluster.ts';
import { failure } from '../ctl/a-session.ts';

const DELAYED = { kornak: { protocol: 1, can: [], replay_stall: 'delayed' }, tags: { nofailover: true } };

/** `afterRestart` runs before a member answers a restart. */
function aCluster(afterRestart: (cluster: MockCluster) => unknown = () => undefined) {
  const cluster = new MockCluster();
  const session = cluster.session();
  cluster.routes['POST /switchover'] = () => cluster.switchOver();
  cluster.routes['POST /restart'] = async ({ url }) => {
    for (const [name, member] of Object.entries(cluster.members)) if (url.includes(name)) member.restarts += 1;
    await afterRestart(cluster);
    return 'restarted successfully';
  };
  const roll = async (resumes = true) => {
    const plan = planRollingRestart('shop', (await session.dcs.read('shop')).view, {
      isPending: false,
      resumes,
      withinMs: 10_000,
    });
    return runRollingRestart(plan, session, { observer: session.terminal });
  };
  return { cluster, session, roll, restarts: () => Object.values(cluster.members).map((it) => it.restarts) };
}

test('each member restarts once, and the switchover is a child of the run', async () => {
  const { cluster, roll, restarts } = aCluster();
  await roll();
  expect(restarts()).toEqual([1, 1, 1]);
  const [run, child] = (await cluster.operations.list()).toSorted((a, b) => a.kind.localeCompare(b.kind));
  expect(child).toMatchObject({ kind: 'switchover', state: 'succeeded', parent: run?.id });
});

test('a replica that does not stream again stops the run, which reports what it waits for', async () => {
  const { roll, restarts, session } = aCluster(({ members }) => (members.pg3.upstream = undefined));
  await expect(roll()).rejects.toMatchObject(failure(CTL_ERRORS.rollingNotHealthy));
  expect(restarts()).toEqual([0, 0, 1]);
  expect(session.terminal.progressed.join()).toContain('pg3 is not streaming');
});

test('a delayed replica need not stream, and is not restarted twice for a parameter that it cannot lower yet', async () => {
  const { cluster, roll, restarts } = aCluster(({ members }) => (members.pg3.upstream = undefined));
  const reason = { max_connections: { old_value: '100', new_value: '90' } };
  cluster.members.pg3.data = { ...DELAYED, pending_restart: true, pending_restart_reason: reason };
  expect(await roll()).toMatchObject({ warnings: [{ code: CTL_ERRORS.rollingAwaitsReplay.code }] });
  expect(restarts()).toEqual([1, 1, 1]);
});

test.each([
  { name: 'resumes', resumes: true, laterMs: 0, expected: [1, 1, 1] },
  { name: 'starts over on request', resumes: false, laterMs: 0, expected: [1, 1, 2] },
  { name: 'starts over after an hour', resumes: true, laterMs: 3_600_000, expected: [1, 1, 2] },
])('a cancelled run stops after its step, and the next one $name', async ({ resumes, laterMs, expected }) => {
  const { roll, restarts, session } = aCluster(async ({ operations }) => {
    const [first, second] = await operations.list();
    if (first !== undefined && second === undefined) await operations.cancel(first.id);
  });
  await expect(roll()).rejects.toMatchObject(failure(HOST_ERRORS.taskCancelled));
  expect(restarts()).toEqual([0, 0, 1]);
  session.terminal.nowMs += laterMs;
  await roll(resumes);
  expect(restarts()).toEqual(expected);
});

function reporting(cluster: MockCluster, condition: string, member: string, lasts = () => true): void {
  const finding = { condition, member, severity: 'critical', summary: `${condition} on ${member}` };
  cluster.routes['GET /kornak/monitor/doctor'] = () => ({ findings: lasts() ? [finding] : [] });
}

test('with a damaged replica, it warns, and names the good one as the successor', async () => {
  const { cluster, roll, session } = aCluster();
  reporting(cluster, 'checksum_failure', 'pg3');
  const { view } = await session.dcs.read('shop');
  const plan = planRollingRestart('shop', view, { isPending: false, resumes: false, withinMs: 1 });
  expect(await reviewRollingRestart(plan, session)).toMatchObject([{ message: 'checksum_failure on pg3' }]);
  await roll();
  expect(cluster.calls.find(({ url }) => url.endsWith('/switchover'))?.body).toMatchObject({ candidate: 'pg2' });
});

test('no member restarts while PostgreSQL could not start again', async () => {
  const { cluster, roll, restarts } = aCluster();
  reporting(cluster, 'hba_invalid', 'pg2');
  await expect(roll()).rejects.toMatchObject(failure(CTL_ERRORS.rollingNotHealthy));
  expect(restarts()).toEqual([0, 0, 0]);
});

test('a replica that an update keeps from streaming restarts first, instead of being awaited', async () => {
  const { cluster, roll, restarts } = aCluster(({ members: { pg2 } }) => pg2.restarts > 0 && (pg2.upstream = 'pg1'));
  cluster.members.pg2.upstream = undefined;
  reporting(cluster, 'library_unloadable', 'pg2', () => cluster.members.pg2.restarts === 0);
  await roll();
  expect(restarts()).toEqual([1, 1, 1]);
  expect(cluster.calls.find(({ method }) => method === 'POST')?.url).toContain('pg2');
});
