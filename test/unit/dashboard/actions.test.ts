import { expect, onTestFinished, test, vi } from 'vitest';
import { ALONE_ERRORS } from '../../../src/errors/alone.ts';
import { CTL_ERRORS } from '../../../src/errors/ctl.ts';
import { emptyStatus } from '../../../src/features/backup/report.ts';
import { DASHBOARD_ERRORS } from '../../../src/errors/features/dashboard.ts';
import { Operations } from '../../../src/features/dashboard/actions/operations.ts';
import { Hub } from '../../../src/features/dashboard/hub.ts';
import type { Action, Operation, Plan } from '../../../src/features/dashboard/protocol.ts';
import { ClusterMonitor } from '../../../src/features/dashboard/state/cluster-monitor.ts';
import { MockCluster } from '../../support/mock-cluster.ts';

const SWITCHOVER = { kind: 'switchover', leader: 'pg1', candidate: 'pg2' } as const;

async function operationsOn(cluster: MockCluster) {
  const source = cluster.source();
  const hub = new Hub();
  const stopping = new AbortController();
  const monitor = new ClusterMonitor(source, hub);
  await monitor.refresh();
  onTestFinished(() => {
    stopping.abort();
    monitor.stop();
    expect(cluster.errors).toEqual([]);
  });
  const operations = new Operations({ source, monitor, hub, signal: stopping.signal, onEnd() {} });
  const plan = (action: Action) => operations.plan(action, 'alice');
  const start = async (action: Action, confirmed?: Plan) =>
    operations.start({ ...action, confirmed: confirmed ?? (await plan(action)) }, 'alice');
  return {
    plan,
    start,
    startUnplanned: (action: Action) => operations.start(action, 'alice'),
    async shown() {
      await monitor.refresh();
      operations.publish();
      return hub.latest('operations');
    },
    run: async (action: Action, confirmed?: Plan): Promise<Operation> => {
      const { id } = await start(action, confirmed);
      return vi.waitUntil(() => hub.latest('operations')?.find((it) => it.id === id && it.state !== 'running'), {
        interval: 5,
        timeout: 10_000,
      });
    },
  };
}

test.each<[string, Action, string]>([
  ['a leader that has changed', { ...SWITCHOVER, leader: 'pg3' }, CTL_ERRORS.notTheLeader.code],
  ['reinitializing the leader', { kind: 'reinitialize', member: 'pg1' }, CTL_ERRORS.noMatchingMember.code],
  ['a needless continue-alone', { kind: 'continue-alone', leader: 'pg1' }, ALONE_ERRORS.notRequired.code],
  ['resuming a cluster that is not paused', { kind: 'resume' }, CTL_ERRORS.notPaused.code],
  ['a configuration that is not YAML', { kind: 'edit-config', yaml: 'a: [', revision: 1 }, CTL_ERRORS.invalidYaml.code],
  ['an invalid value', { kind: 'edit-config', yaml: 'ttl: soon', revision: 1 }, CTL_ERRORS.invalidChange.code],
  [
    'an edit of an older configuration',
    { kind: 'edit-config', yaml: 'ttl: 40', revision: 0 },
    DASHBOARD_ERRORS.configChanged.code,
  ],
])('the plan refuses %s', async (_, action, code) => {
  const { plan } = await operationsOn(new MockCluster());
  expect(await plan(action)).toMatchObject({ steps: [], refusal: { code } });
});

test('a Patroni leader is not asked to hand over to a replica that is not synchronous', async () => {
  const cluster = new MockCluster();
  cluster.members.pg1.data = { kornak: undefined };
  const { plan } = await operationsOn(cluster);
  expect(await plan({ ...SWITCHOVER, candidate: 'pg3' })).toMatchObject({
    refusal: { code: DASHBOARD_ERRORS.unfitCandidate.code },
  });
});

test('without an open page, a plan uses the current state of the members', async () => {
  const cluster = new MockCluster();
  const { plan } = await operationsOn(cluster);
  cluster.members.pg2.answers = false;
  expect(await plan(SWITCHOVER)).toMatchObject({ refusal: { code: DASHBOARD_ERRORS.unfitCandidate.code } });
});

test('the plan of a rolling restart has the synchronous standby after the others, and the leader last', async () => {
  const cluster = new MockCluster();
  const { plan } = await operationsOn(cluster);
  const { steps } = await plan({ kind: 'restart', isPendingOnly: false });
  expect(steps.map((step) => /^\D+\d/.exec(step)?.[0])).toEqual(['Restart pg3', 'Restart pg2', 'Switch over from pg1']);
  expect((await plan({ kind: 'restart', isPendingOnly: true })).steps).toEqual([]);
  expect(cluster.calls.filter(({ method }) => method !== 'GET')).toEqual([]);
});

test('a switchover names its user to the member and in the audit', async () => {
  const cluster = new MockCluster();
  cluster.routes['POST /switchover'] = () => {
    cluster.leader = 'pg2';
    cluster.members.pg2.role = 'primary';
    return 'Successfully switched over';
  };
  expect(await (await operationsOn(cluster)).run(SWITCHOVER)).toMatchObject({ state: 'succeeded', user: 'alice' });
  expect(cluster.calls.find(({ method }) => method === 'POST')).toMatchObject({
    userAgent: 'alice (dashboard)',
    body: { leader: 'pg1', candidate: 'pg2' },
  });
  expect(cluster.audit).toEqual(['alice (dashboard): Switchover from pg1 to pg2: succeeded']);
});

test("an action that the member refuses fails with the member's answer", async () => {
  const { failure } = await (await operationsOn(new MockCluster())).run(SWITCHOVER);
  expect(failure).toMatchObject({ code: CTL_ERRORS.leaderUnchanged.code, message: expect.stringContaining('503') });
});

test('a slow switchover stays running on every dashboard, excludes a rolling restart, and then succeeds', async () => {
  const cluster = new MockCluster();
  // The member stops waiting and answers 503, but the request stays in etcd.
  cluster.routes['POST /switchover'] = () => void (cluster.failover = SWITCHOVER);
  const first = await operationsOn(cluster);
  const second = await operationsOn(cluster);
  const restart = { kind: 'restart', isPendingOnly: false } as const;
  const earlier = await second.plan(restart);
  const { id } = await first.start(SWITCHOVER);
  await expect
    .poll(() => first.shown())
    .toMatchObject([{ state: 'running', progress: { text: expect.stringContaining('pg1') } }]);
  expect(await second.shown()).toMatchObject([{ id, state: 'running', user: 'alice' }]);
  const { code } = DASHBOARD_ERRORS.busy;
  expect(await second.plan(restart)).toMatchObject({ refusal: { code } });
  await expect(second.start(restart, earlier)).rejects.toMatchObject({ problem: { code } });
  expect((await second.plan({ kind: 'pause' })).refusal).toBeUndefined();
  cluster.switchOver();
  await expect.poll(() => second.shown(), { timeout: 10_000 }).toMatchObject([{ id, state: 'succeeded' }]);
});

test('a backup is followed on a leader that writes no operation record', async () => {
  const cluster = new MockCluster();
  const at = new Date().toISOString();
  const task = { version: 1, id: '1', kind: 'backup', member: 'pg1', state: 'running', started_at: at };
  const times = { started_at: at, finished_at: at };
  const extent = { timeline: 1, start_lsn: '0/1', stop_lsn: '0/2', database_bytes: 1, repository_bytes: 1 };
  const backup = { label: 'F1', type: 'full', state: 'ok', ...times, ...extent };
  cluster.routes['GET /kornak/backup/status'] = () => emptyStatus('pg1');
  cluster.routes['POST /kornak/backup/backups'] = () => task;
  cluster.routes['GET /kornak/backup/tasks/1'] = () => ({
    ...task,
    state: 'succeeded',
    result: { ok: true, member: 'pg1', ...times, duration_ms: 0, backup, expired: [], notes: [] },
  });
  const done = await (await operationsOn(cluster)).run({ kind: 'backup', type: 'full' });
  expect(done).toMatchObject({ title: 'Full backup', user: 'alice', state: 'succeeded', lines: ['Created backup F1'] });
});

test('a configuration change keeps a masked secret, and never shows it', async () => {
  const cluster = new MockCluster();
  cluster.config = { ttl: 30, custom: { password: 'hunter2' } };
  const { plan, run } = await operationsOn(cluster);
  const action = { kind: 'edit-config', yaml: "ttl: 45\ncustom: {password: '***'}", revision: 1 } as const;
  const planned = await plan(action);
  expect(planned.diff).toEqual(expect.arrayContaining(['-ttl: 30', '+ttl: 45']));
  expect(cluster.config['ttl']).toBe(30);
  const done = await run(action);
  expect(cluster.config).toEqual({ ttl: 45, custom: { password: 'hunter2' } });
  expect(JSON.stringify([planned, done])).not.toContain('hunter2');
  await expect(run(action)).rejects.toMatchObject({ problem: { code: DASHBOARD_ERRORS.configChanged.code } });
});

test('a value that a member would replace is shown as refused', async () => {
  const cluster = new MockCluster();
  cluster.members.pg2.data = { kornak: { protocol: 1, can: [], settings: { revision: 1 } } };
  const text = 'work_mem: lots: must be a number; 16MB is used';
  cluster.routes['POST /kornak/trial'] = () => [{ means: 'catalogue', outcome: 'corrected', text }];
  const { plan } = await operationsOn(cluster);
  const planned = await plan({ kind: 'edit-config', yaml: 'postgresql: {parameters: {work_mem: lots}}', revision: 1 });
  expect(planned.validation?.at(-1)).toMatch(/ refused +work_mem: lots: must be a number$/);
  expect(planned.refusal?.code).toBe(CTL_ERRORS.trialFailed.code);
  expect(planned.refusal?.message).toMatch(/work_mem: lots: must be a number$/);
  expect(planned.refusal?.hint).not.toContain('--no-trial');
});

test('a replica can be reinitialized while etcd refuses writes', async () => {
  const cluster = new MockCluster();
  cluster.store.txn = () => Promise.resolve({ kind: 'notDone', why: 'database space exceeded' });
  cluster.routes['POST /reinitialize'] = () => 'reinitialize started';
  cluster.routes['GET /kornak/explain'] = () => ({ events: [{ kind: 'member.cloned' }] });
  const { run } = await operationsOn(cluster);
  expect(await run({ kind: 'reinitialize', member: 'pg3' })).toMatchObject({ state: 'succeeded' });
});

const PENDING_ONLY = { kind: 'restart', isPendingOnly: true, prepares: false } as const;
const PENDING = { pending_restart: true };

test.each<[string, Action, (cluster: MockCluster) => unknown]>([
  ['the primary needs a restart too', PENDING_ONLY, ({ members }) => (members.pg1.data = PENDING)],
  [
    'the replica has become the last one that can take over',
    { kind: 'reinitialize', member: 'pg2' },
    ({ members }) => (members.pg3.hasKey = false),
  ],
  [
    'the candidate has fallen behind',
    SWITCHOVER,
    ({ members }) => (members.pg2.data = { receive_lsn: 2 ** 31, replay_lsn: 2 ** 30 }),
  ],
  [
    'the backup would be a full one',
    { kind: 'backup', type: 'incr' },
    ({ routes }) => (routes['GET /kornak/backup/plan'] = () => ({ type: 'full', expires: [], spared: [] })),
  ],
])('nothing starts if, after the plan was shown, %s', async (_, action, change) => {
  const cluster = new MockCluster();
  cluster.members.pg3.data = { ...PENDING, replication_state: 'streaming' };
  cluster.members.pg2.data = { replication_state: 'streaming' };
  cluster.routes['GET /kornak/backup/status'] = () => emptyStatus('pg1');
  const { plan, start } = await operationsOn(cluster);
  const shown = await plan(action);
  expect(shown.refusal).toBeUndefined();
  change(cluster);
  await expect(start(action, shown)).rejects.toMatchObject({ problem: { code: CTL_ERRORS.planChanged.code } });
  expect(cluster.calls.filter(({ method }) => method !== 'GET')).toEqual([]);
  expect(await cluster.operations.list()).toEqual([]);
});

test('a warning whose figure has changed needs no second confirmation', async () => {
  const cluster = new MockCluster();
  cluster.members.pg2.data = { receive_lsn: 2 ** 30 + 30e6, replay_lsn: 2 ** 30 };
  const { plan, run } = await operationsOn(cluster);
  const shown = await plan(SWITCHOVER);
  cluster.members.pg2.data = { receive_lsn: 2 ** 30 + 90e6, replay_lsn: 2 ** 30 };
  expect((await plan(SWITCHOVER)).warnings).not.toEqual(shown.warnings);
  expect(await run(SWITCHOVER, shown)).toMatchObject({ kind: 'switchover' });
});

test('an action without a confirmed plan is refused', async () => {
  const { startUnplanned } = await operationsOn(new MockCluster());
  await expect(startUnplanned({ kind: 'pause' })).rejects.toMatchObject({
    problem: { code: DASHBOARD_ERRORS.invalidRequest.code },
  });
});

test('a rolling restart of a replica does not go on to a primary that needs one later, and says so', async () => {
  const cluster = new MockCluster();
  const { pg1, pg3 } = cluster.members;
  pg3.data = PENDING;
  cluster.routes['POST /restart'] = () => {
    Object.assign(pg3, { restarts: 1, data: {} });
    pg1.data = PENDING;
    return 'restarted successfully';
  };
  expect(await (await operationsOn(cluster)).run(PENDING_ONLY)).toMatchObject({
    lines: ['pg3 (standby): restarted successfully'],
    failure: { code: CTL_ERRORS.rollingUnconfirmed.code, message: expect.stringContaining('pg1 (leader') },
  });
  expect(cluster.calls.filter(({ method }) => method === 'POST')).toHaveLength(1);
});
