import { describe, expect, test } from 'vitest';
import { SwitchoverRecorder } from '../../../src/agent/switchover-recorder.ts';
import { planLeaderChange, runLeaderChange } from '../../../src/client/operations/switchover.ts';
import { OWNER_TTL_MS } from '../../../src/client/record/record-store.ts';
import type { LeaderAction } from '../../../src/core/operations/leader-change.ts';
import { CTL_ERRORS } from '../../../src/errors/ctl.ts';
import { OPERATION_ERRORS } from '../../../src/errors/operations.ts';
import { MockCluster } from '../../support/mock-cluster.ts';
import { OperationsRig } from '../../support/operations-rig.ts';
import { BATMAN, failure, member, readingOf } from '../ctl/a-session.ts';

describe('a client', () => {
  /** The first stage happens on the request, and each further one while the client sleeps. Fails if the client returns early. */
  async function change(cluster: MockCluster, stages: (() => unknown)[], action: LeaderAction = 'switchover') {
    const session = cluster.session();
    const { terminal } = session;
    cluster.routes[`POST /${action}`] = stages.shift() ?? (() => undefined);
    const { view } = await session.dcs.read('shop');
    const sleep = (ms: number): Promise<void> => {
      stages.shift()?.();
      return terminal.sleep(ms);
    };
    const plan = planLeaderChange({ action, cluster: 'shop', view }, { candidate: 'pg2' });
    const outcome = await runLeaderChange(plan, session, {
      observer: { sleep, now: () => terminal.now(), progress() {} },
    });
    expect(stages).toEqual([]);
    return outcome;
  }

  test('waits for the promotion and, in strict mode, for a synchronous standby', async () => {
    const cluster = new MockCluster();
    cluster.config = { ...cluster.config, synchronous_mode_strict: true };
    const stages = [
      () => (cluster.leader = 'pg2'),
      () => (cluster.members.pg2.role = 'primary'),
      () => cluster.switchOver(),
    ];
    expect(await change(cluster, stages)).toEqual({ kind: 'promoted', leader: 'pg2' });
    expect(await cluster.operations.list()).toMatchObject([{ state: 'succeeded', detail: 'from pg1 to pg2' }]);
  });

  test('calls no member while clients wait for the promotion', async () => {
    const cluster = new MockCluster();
    const expectOnlyRequest = () => expect(cluster.calls.map(({ method }) => method)).toEqual(['POST']);
    await change(cluster, [
      () => (cluster.leader = 'pg2'),
      expectOnlyRequest,
      () => cluster.switchOver(),
      expectOnlyRequest,
    ]);
    expect(cluster.calls.at(-1)?.url).toBe('http://pg2.test:8008/primary');
  });

  test('reports the pooled clients that this switchover did not hold', async () => {
    const cluster = new MockCluster();
    const unheld = (text, wallAt) => ({ kind: 'routing.hold_incomplete', member: 'pg1', text, wallAt });
    cluster.featureEvents = [unheld('an earlier one', '2999-01-01T00:00:00Z')];
    const stop = () => {
      cluster.featureEvents.push(unheld('PgBouncer on pg3', '2001-01-01T00:00:00Z'));
      cluster.switchOver();
    };
    expect((await change(cluster, [stop])).warnings).toEqual([{ message: expect.stringMatching(/held: PgB.* pg3/) }]);
  });

  test('does not wait for a synchronous standby after a failover, but reports that there is none', async () => {
    const cluster = new MockCluster();
    cluster.config = { ...cluster.config, synchronous_mode_strict: true };
    const stages = [() => (cluster.leader = 'pg2'), () => (cluster.members.pg2.role = 'primary')];
    expect(await change(cluster, stages, 'failover')).toMatchObject({ leader: 'pg2', lacksStandby: true });
  });

  test('follows the lock to another member if the candidate fails', async () => {
    const cluster = new MockCluster();
    cluster.members.pg3.role = 'primary';
    const stages = ['pg2', undefined, 'pg3'].map((name) => () => (cluster.leader = name));
    expect(await change(cluster, stages)).toMatchObject({ leader: 'pg3' });
  });

  test('fails if the lock returns to the old leader', async () => {
    const cluster = new MockCluster();
    const stages = ['pg2', 'pg1'].map((name) => () => (cluster.leader = name));
    await expect(change(cluster, stages)).rejects.toMatchObject(failure(CTL_ERRORS.leaderUnchanged));
    expect(await cluster.operations.list()).toMatchObject([{ state: 'failed' }]);
  });

  test('does not record a switchover as failed when it stops waiting', async () => {
    const cluster = new MockCluster();
    await expect(change(cluster, [() => (cluster.leader = 'pg2')])).rejects.toMatchObject({ isUnknown: true });
    expect(await cluster.operations.list()).toMatchObject([
      { state: 'interrupted', ...failure(CTL_ERRORS.leaderUnconfirmed) },
    ]);
  });

  test('is refused a switchover during a rolling restart, but not a failover', async () => {
    const cluster = new MockCluster();
    await cluster.operations.run({ kind: 'rolling restart' }, async () => {
      await expect(change(cluster, [])).rejects.toMatchObject(failure(OPERATION_ERRORS.excluded));
      expect(cluster.calls).toEqual([]);
      expect(await change(cluster, [() => cluster.switchOver()], 'failover')).toMatchObject({ leader: 'pg2' });
    });
  });
});

describe("the leader's agent", () => {
  const REQUESTED = { ...BATMAN, failover: '{"leader":"postgresql0"}' };
  const PROMOTING = { ...BATMAN, leader: 'postgresql1' };
  const PROMOTED = { ...PROMOTING, 'members/postgresql1': member(35431, 'primary') };
  const forever = (): Promise<never> => new Promise(() => undefined);

  function anAgent() {
    const rig = new OperationsRig();
    const { operations } = rig.process('postgresql0');
    const recorder = new SwitchoverRecorder({ name: 'postgresql0', operations, clock: rig.clock, log: { log() {} } });
    const sees = async (keys: Record<string, string>, wallMs = 0) => {
      recorder.look(readingOf(keys).view, wallMs);
      await rig.advance(2_000);
      return operations.list();
    };
    return { rig, sees };
  }

  test('records a requested switchover until the new primary is promoted', async () => {
    const { sees } = anAgent();
    expect(await sees(REQUESTED)).toMatchObject([{ state: 'running', is_irreversible: true }]);
    expect(await sees(PROMOTING)).toMatchObject([{ state: 'running', progress: { phase: 'promotion' } }]);
    expect(await sees(PROMOTED)).toMatchObject([{ state: 'succeeded', result: { leader: 'postgresql1' } }]);
  });

  test('records a scheduled switchover when it is due, and its refusal', async () => {
    const { sees } = anAgent();
    const scheduled = { ...BATMAN, failover: '{"leader":"postgresql0","scheduled_at":"2030-01-01T00:00:00+00:00"}' };
    expect(await sees(scheduled)).toEqual([]);
    expect(await sees(scheduled, Date.UTC(2030, 0))).toMatchObject([{ state: 'running' }]);
    expect(await sees(BATMAN)).toMatchObject([{ state: 'failed' }]);
  });

  test('records no failover', async () => {
    expect(await anAgent().sees({ ...BATMAN, failover: '{"candidate":"postgresql1"}' })).toEqual([]);
  });

  test('records a switchover during another operation as its child', async () => {
    const { rig, sees } = anAgent();
    const parent = await rig.process('laptop').operations.start({ kind: 'rolling restart' }, forever);
    expect(await sees(REQUESTED)).toMatchObject([{ parent: parent.record().id }, { state: 'running' }]);
  });

  test('takes over the record of a kornakctl only if that dies', async () => {
    const { rig, sees } = anAgent();
    const laptop = rig.process('laptop');
    const { id } = (await laptop.operations.start({ kind: 'switchover', requestedBy: 'bob' }, forever)).record();
    expect(await sees(REQUESTED)).toMatchObject([{ id }]);
    laptop.isConnected = false;
    await sees(PROMOTED);
    await rig.advance(OWNER_TTL_MS);
    expect(await sees(PROMOTED)).toMatchObject([{ resumes: id, state: 'succeeded', requested_by: 'bob' }, { id }]);
  });
});

describe('a manual failover to pg2', () => {
  const at = (lsn: number): string => member(5432, 'replica', `,"xlog_location":${lsn}`);
  const QUORUM = {
    config: '{"synchronous_mode":"quorum"}',
    sync: '{"leader":"pg1","sync_standby":"pg2,pg3","quorum":1}',
  };

  test.each<[string, Record<string, string>, number]>([
    ['the other quorum standby is gone', {}, 1],
    ['the other quorum standby is ahead', { 'members/pg3': at(200) }, 1],
    ['the other quorum standby is not ahead by its key, which may be stale', { 'members/pg3': at(100) }, 1],
    ['the lock still names a leader, which may be dead', { leader: 'pg1' }, 1],
    ['it is the only standby that commits waited for', { sync: '{"leader":"pg1","sync_standby":"pg2"}' }, 0],
  ])('if %s', (_, keys, count) => {
    const { view } = readingOf({ ...QUORUM, 'members/pg2': at(100), ...keys });
    const { warnings } = planLeaderChange({ action: 'failover', cluster: 'shop', view }, { candidate: 'pg2' });
    expect(warnings.filter(({ message }) => message.startsWith('pg3 may have acknowledged'))).toHaveLength(count);
  });
});
