import { describe, expect, test } from 'vitest';
import {
  planRollingRestart,
  readRollingPlan,
  reviewRollingRestart,
} from '../../../src/client/operations/rolling-plan.ts';
import { runRollingRestart } from '../../../src/client/operations/rolling-restart.ts';
import { type RollingOptions, rollingRestart } from '../../../src/ctl/commands/restart/rolling-restart.ts';
import { CTL_ERRORS } from '../../../src/errors/ctl.ts';
import { HOST_ERRORS } from '../../../src/errors/features/host.ts';
import { MockCluster, type MockMember } from '../../support/mock-cluster.ts';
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
    return runRollingRestart(plan, session, { observer: session.terminal, confirmed: undefined });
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
  const request = { isPending: false, resumes: false, withinMs: 1 };
  const plan = await readRollingPlan({ cluster: 'shop', view }, request, session, undefined);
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

describe('a confirmed plan', () => {
  const change = (from: number, to: number) => ({
    pending_restart: true,
    pending_restart_reason: { max_connections: { old_value: String(from), new_value: String(to) } },
  });
  const RAISED = change(100, 200);
  const LOWERED = change(100, 50);
  const STOPPED = failure(CTL_ERRORS.rollingUnconfirmed, 'pg1 (leader');

  /** `pending` has what each member reports at first. Each answer is a function, which runs while its question is open. */
  function asking(pending: Record<string, object>, ...answers: ((members: MockCluster['members']) => boolean)[]) {
    const restarted = new Map<MockMember, number>();
    const clear = ({ members }: MockCluster) => {
      for (const member of Object.values(members)) {
        if (member.restarts !== (restarted.get(member) ?? 0)) member.data = {};
        restarted.set(member, member.restarts);
      }
    };
    const { cluster, session, restarts } = aCluster(clear);
    cluster.routes['POST /switchover'] = () => {
      cluster.switchOver();
      clear(cluster);
    };
    for (const [name, data] of Object.entries(pending)) cluster.members[name].data = data;
    const { terminal } = session;
    terminal.confirm = (question) => {
      terminal.questions.push(question);
      return Promise.resolve(answers.shift()?.(cluster.members) ?? false);
    };
    const common = { cluster: 'shop', isPending: true, isForced: false, ignoresEarlierRun: false, prepares: false };
    const run = (options: Partial<RollingOptions> = {}) =>
      rollingRestart({ ...common, timeout: undefined, ...options }, session);
    return { cluster, terminal, restarts, run };
  }
  const yes = () => true;
  const yesWhile = (name: string, data: object) => (members) => Boolean((members[name].data = data));

  test('for the replicas leaves the primary alone, and says that it remains', async () => {
    const { cluster, run, restarts, terminal } = asking({ pg2: RAISED, pg3: RAISED }, yesWhile('pg1', RAISED));
    await expect(run()).rejects.toMatchObject(STOPPED);
    expect([cluster.leader, restarts()]).toEqual(['pg1', [0, 1, 1]]);
    expect(terminal.questions).toEqual([
      'Are you sure you want to restart members pg2, pg3 one at a time?',
      'Are you sure you want to restart members pg1 one at a time, including the leader?',
    ]);
  });

  test('goes on to the primary after a second answer', async () => {
    const { cluster, run, restarts } = asking({ pg2: RAISED, pg3: RAISED }, yesWhile('pg1', RAISED), yes);
    expect(await run()).toBe(0);
    expect([cluster.leader, restarts()]).toEqual(['pg2', [1, 1, 1]]);
  });

  test('does not restart the primary first for a lowered parameter that only the replicas had reported', async () => {
    const { run, restarts } = asking({ pg2: LOWERED, pg3: LOWERED }, yesWhile('pg1', LOWERED));
    await expect(run()).rejects.toMatchObject(STOPPED);
    expect(restarts()).toEqual([0, 0, 0]);
  });

  test('leaves out another replica, and does not switch over before that has restarted', async () => {
    const { run, restarts } = asking({ pg1: RAISED, pg2: RAISED }, yesWhile('pg3', RAISED));
    await expect(run()).rejects.toMatchObject(failure(CTL_ERRORS.rollingUnconfirmed, 'pg3 (standby), pg1 (leader'));
    expect(restarts()).toEqual([0, 1, 0]);
  });

  test('with a switchover asks before a restart in place, and then does not repeat the replicas', async () => {
    const unfit = (members) => {
      members.pg2.data = members.pg3.data = { tags: { nofailover: true } };
      return true;
    };
    const { cluster, run, restarts, terminal } = asking({}, unfit, yes);
    cluster.routes['POST /restart'] = ({ url }) =>
      String((cluster.members[new URL(url).hostname.slice(0, 3)].restarts += 1));
    expect(await run({ isPending: false, ignoresEarlierRun: true })).toBe(0);
    expect([cluster.leader, restarts()]).toEqual(['pg1', [1, 1, 1]]);
    expect(terminal.text).toMatch(/3\. Switch over from pg1.*Plan:\n {2}1\. Restart pg1 .*Writes fail/s);
  });

  test('does not stop a replica that has become the primary', async () => {
    const made = asking({ pg2: RAISED }, () => (made.cluster.switchOver(), true));
    await expect(made.run()).rejects.toMatchObject(failure(CTL_ERRORS.rollingUnconfirmed, 'pg2 (leader'));
    expect(made.cluster.calls.filter(({ method }) => method === 'POST')).toEqual([]);
  });

  test.each([
    ['no question for a switchover', RAISED, 0],
    ['a question for a restart in place', LOWERED, 1],
  ])('that was agreed in general needs %s', async (_, data, questions) => {
    const { run, restarts, terminal } = asking({ pg1: data, pg2: data, pg3: data }, yes);
    expect(await run({ isAgreed: true })).toBe(0);
    expect([terminal.questions.length, restarts()]).toEqual([questions, [1, 1, 1]]);
  });

  test('waits for a member that is still testing the change', async () => {
    const settings = (revision: number) => ({ kornak: { protocol: 1, can: [], settings: { revision } } });
    const { cluster, run, terminal } = asking({ pg1: settings(0), pg2: RAISED, pg3: RAISED });
    terminal.sleep = () => Promise.resolve(void (cluster.members.pg1.data = { ...settings(1), ...RAISED }));
    await run({ isDryRun: true });
    expect(terminal.text).toContain('3. Switch over from pg1');
  });

  test('is not needed with --force, which restarts every member that comes to need it', async () => {
    const { cluster, run, restarts, terminal } = asking({ pg2: RAISED, pg3: RAISED });
    const sleep = terminal.sleep.bind(terminal);
    terminal.sleep = (ms) => {
      if (cluster.members.pg1.restarts === 0) cluster.members.pg1.data = RAISED;
      return sleep(ms);
    };
    expect(await run({ isForced: true })).toBe(0);
    expect(restarts()).toEqual([1, 1, 1]);
  });
});
