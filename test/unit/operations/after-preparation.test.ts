// The cluster changes during the last step of a preparation.
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { type Recheck, UNPREPARED } from '../../../src/client/operations/preparation-api.ts';
import { manualFailover } from '../../../src/ctl/commands/failover/manual-failover.ts';
import { rollingRestart } from '../../../src/ctl/commands/restart/rolling-restart.ts';
import type { OperationConflict } from '../../../src/client/record/operation.ts';
import { CTL_ERRORS } from '../../../src/errors/ctl.ts';
import { CACHE_ERRORS } from '../../../src/errors/features/cache.ts';
import { MockCluster } from '../../support/mock-cluster.ts';
import { failure } from '../ctl/a-session.ts';

type Change = (cluster: MockCluster) => unknown;

/** Each switchover promotes pg2. */
function aCluster(meanwhile: Change = () => undefined) {
  const cluster = new MockCluster();
  const { routes, members } = cluster;
  const session = cluster.session();
  for (const member of Object.values(members))
    member.data = { replication_state: 'streaming', kornak: { protocol: 1, can: [] } };
  routes['POST /switchover'] = () => cluster.switchOver();
  routes['POST /restart'] = ({ url }) => String((members[url.includes('pg2') ? 'pg2' : 'pg3'].restarts += 1));
  routes['POST /kornak/cache/preparation/warming'] = () => ({ state: 'done' });
  routes['POST /kornak/cache/preparation/checkpoints'] = async () => {
    await meanwhile(cluster);
    return { state: 'done' };
  };
  routes['GET /kornak/monitor/doctor'] = () => ({ findings: [] });
  const common = { cluster: 'shop', isForced: true, prepares: true };
  const switchover = () => manualFailover('switchover', { cluster: 'shop', force: true, prepare: true }, session);
  const update = (recheck: Partial<Recheck> = {}) => {
    vi.stubEnv('KORNAK_RECHECK', JSON.stringify({ expected: ['pg1', 'pg2', 'pg3'], ...recheck }));
    onTestFinished(() => void vi.unstubAllEnvs());
    return switchover();
  };
  return {
    cluster,
    session,
    switchover,
    rolling: () => rollingRestart({ ...common, isPending: false, ignoresEarlierRun: true, timeout: '20' }, session),
    update,
    apply: () => update({ mayRepair: true }),
    warnings: () => session.terminal.talkLines.filter((line) => line.includes(UNPREPARED)),
  };
}

const silence: Change = ({ members }) => (members.pg3.answers = false);

function finding(condition: string, ...names: readonly string[]): Change {
  const findings = names.map((member) => ({ condition, severity: 'critical', member, summary: condition }));
  return ({ routes }) => (routes['GET /kornak/monitor/doctor'] = () => ({ findings }));
}

describe.each([
  ['rolling', CTL_ERRORS.rollingNotHealthy],
  ['update', CACHE_ERRORS.cannotSpare],
  ['apply', CACHE_ERRORS.cannotSpare],
] as const)('the verdict of %s work', (command, error) => {
  test.each<[string, Change]>([
    ['pg3 is not answering', silence],
    ['pg3 has not caught up', ({ members }) => (members.pg3.lagBytes = 2 ** 30)],
    ['hba_invalid', finding('hba_invalid', 'pg1')],
  ])('keeps the primary running: %s', async (reason, change) => {
    const rig = aCluster(change);
    await expect(rig[command]()).rejects.toMatchObject(failure(error, reason));
    expect(rig.cluster.leader).toBe('pg1');
  });

  test.each([
    [0, undefined, ['checkpoints', 'doctor']],
    [3_000, undefined, ['checkpoints', 'doctor', 'checkpoints']],
    [3_000, 'a slow disk', ['checkpoints', 'doctor']],
  ])('takes %i ms after the shortfall %s, and ends with %j', async (tookMs, shortfall, expected) => {
    const rig = aCluster();
    const { routes, calls } = rig.cluster;
    routes['POST /kornak/cache/preparation/checkpoints'] = () => ({ state: 'done', shortfall });
    routes['GET /kornak/monitor/doctor'] = () => rig.session.terminal.sleep(tookMs).then(() => ({ findings: [] }));
    await rig[command]();
    const asked = calls.flatMap(({ url }) => /checkpoints|doctor|switchover/.exec(url)?.[0] ?? []);
    expect(asked.slice(asked.indexOf('checkpoints'), asked.indexOf('switchover'))).toEqual(expected);
  });

  test('waits for a replica that is briefly silent', async () => {
    const rig = aCluster(vi.fn<Change>().mockImplementationOnce(silence));
    rig.session.terminal.progress = (what) => {
      if (what?.includes('pg3 is not answering') === true) rig.cluster.members.pg3.answers = true;
    };
    await rig[command]();
    expect([rig.cluster.leader, rig.cluster.members.pg3.answers, rig.warnings()]).toEqual(['pg2', true, []]);
  });
});

test.each(['etcd_member_down', 'proxy_offline'])('only a new %s stops an update', async (condition) => {
  const same = aCluster();
  const worse = aCluster(finding(condition, '', ''));
  for (const { cluster } of [same, worse]) finding(condition, '')(cluster);
  expect(await same.update()).toBe(0);
  await expect(worse.update()).rejects.toMatchObject(failure(CACHE_ERRORS.cannotSpare, condition));
});

test.each<[string, Change]>([
  ['a silent replica', silence],
  ['a missing replica', ({ members }) => (members.pg3.hasKey = false)],
  ['a critical finding', finding('wal_at_risk', 'pg1')],
])('apply continues with %s from before, but not with a second fault', async (_, degrade) => {
  const same = aCluster();
  const worse = aCluster(({ members }) => (members.pg2.lagBytes = 2 ** 30));
  for (const { cluster } of [same, worse]) degrade(cluster);
  expect(await same.apply()).toBe(0);
  await expect(worse.apply()).rejects.toMatchObject(failure(CACHE_ERRORS.cannotSpare, 'pg2'));
});

test.each([
  ['slots', 'empties 1 unlogged table'],
  ['unlogged_tables', 'slot feed is not carried'],
])('a window that accepts only the loss of %s stops for another that is new', async (accepted, reason) => {
  const { update } = aCluster(({ routes, members }) => {
    routes['GET /kornak/monitor/unlogged'] = () => ({ count: 1, largest: [], unchecked: [] });
    members.pg1.data = { kornak: { protocol: 1, can: [], slots: { uncarried: ['feed'] } } };
  });
  await expect(update({ acceptedLosses: [accepted] })).rejects.toMatchObject(failure(CACHE_ERRORS.cannotSpare, reason));
  expect(await update({ acceptedLosses: ['slots', 'unlogged_tables'] })).toBe(0);
});

test('a silent replica stops neither a plain switchover, nor an update whose file does not list it', async () => {
  expect([await aCluster(silence).switchover(), await aCluster(silence).update({ expected: ['pg1', 'pg2'] })]).toEqual([
    0, 0,
  ]);
});

test('a rolling restart that has lost its successors does not restart the primary in place', async () => {
  const { rolling } = aCluster(finding('checksum_failure', 'pg2', 'pg3'));
  await expect(rolling()).rejects.toMatchObject(failure(CACHE_ERRORS.cannotSpare));
});

describe.each(['switchover', 'rolling'] as const)('%s', (command) => {
  test('notices a lost standby after a step that needed no poll', async () => {
    const rig = aCluster(({ members }) => (members.pg3.hasKey = false));
    await expect(rig[command]()).rejects.toMatchObject(failure(CACHE_ERRORS.overtaken, 'pg3'));
  });

  test.each([
    ['before', ['pg2'], 1],
    ['after', ['pg3'], 0],
  ])('warns once of a successor that changed %s the request', async (_, voters, earlyWarnings) => {
    const rig = aCluster((cluster) => (cluster.voters = voters));
    rig.cluster.voters = ['pg3'];
    rig.cluster.routes['POST /switchover'] = () => {
      expect(rig.warnings()).toHaveLength(earlyWarnings);
      rig.cluster.switchOver();
    };
    await rig[command]();
    expect(rig.warnings()).toEqual([expect.stringMatching(/pg2 may have a cold cache.*pg3/)]);
  });
});

test('a switchover that another preparation blocks names the way out, and that works', async () => {
  const second = aCluster();
  const first = aCluster(async ({ operations }) => {
    // This skips the seconds in the queue.
    const conflict = (await operations
      .check({ kind: 'switchover' })
      .catch((error: unknown) => error)) as OperationConflict;
    vi.spyOn(second.cluster.operations, 'run').mockRejectedValue(conflict);
    const hint = expect.stringMatching(`operations cancel ${conflict.blocker.id}.*--no-prepare`);
    await expect(second.switchover()).rejects.toMatchObject({ problem: { code: 'KN0050', hint } });
    await operations.cancel(conflict.blocker.id);
  });
  await expect(first.switchover()).rejects.toThrow('cancelled');
  expect(first.cluster.leader).toBe('pg1');
  await first.cluster.operations.check({ kind: 'switchover' });
});
