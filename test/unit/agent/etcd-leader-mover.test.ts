import { expect, test } from 'vitest';
import { EtcdLeaderMover } from '../../../src/agent/etcd-leader-mover.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import type { JsonRecord } from '../../../src/core/basics/json-record.ts';
import { betterEtcdLeader } from '../../../src/core/topology/etcd-leadership.ts';
import { EtcdLeadership } from '../../../src/store/etcd-leadership.ts';
import { configKey, held, leaderKey, member, observation, syncOf, view } from '../../support/core-builders.ts';
import { OperationsRig } from '../../support/operations-rig.ts';

const NAMES = ['a', 'b', 'c'];
const MEMBERS = NAMES.map((name) => member(name, { replicationState: 'streaming' }));
const SYNC = { value: syncOf('a', ['b'], 0), revision: 30 };

interface Scene {
  readonly view?: Partial<ClusterView>;
  /** What c's etcd member reports. */
  readonly status?: JsonRecord;
  readonly isEnabled?: boolean;
}

const UNSETTLED: Scene = { view: { members: MEMBERS.with(1, member('b', { state: 'stopped' })) } };

/** The agent of a, whose synchronous standby is b. Its transfers have no effect. */
function anAgent(leader = 'a', rig = new OperationsRig()) {
  const { clock, store, keys } = rig;
  const { operations } = rig.process('a');
  const requests: string[] = [];
  let scene: Scene = {};
  const etcd = new EtcdLeadership((url, path, body) => {
    requests.push(path.endsWith('/status') ? 'status' : `${url} to ${JSON.stringify(body['targetID'])}`);
    return Promise.resolve({ kind: 'ok', sentAtMs: 0, body: { leader, ...(url === 'http://c' && scene.status) } });
  });
  etcd.note({ members: NAMES.map((name) => ({ ID: name, name, clientURLs: [`http://${name}`] })) });
  etcd.note({ leader });
  const isEnabled = (): boolean => scene.isEnabled ?? true;
  const mover = new EtcdLeaderMover({ isEnabled, etcd, store, keys, operations, clock, log: { log() {} } });
  const transfersAfter = async (seconds: number, next: Scene = {}): Promise<readonly string[]> => {
    scene = next;
    const cluster = view({ leader: leaderKey('a'), members: MEMBERS, config: configKey(), sync: SYNC, ...scene.view });
    for (let second = 0; second < seconds; second += 1) {
      mover.look(observation({ cluster, lease: held(), nowMs: clock.nowMs }));
      await rig.advance(1_000);
    }
    return requests.filter((request) => request !== 'status');
  };
  return { rig, operations, requests, transfersAfter };
}

test('it moves the leadership after a healthy minute, and renews the lease meanwhile', async () => {
  const { rig, transfersAfter } = anAgent();
  expect(await transfersAfter(59)).toEqual([]);
  expect(await transfersAfter(15)).toEqual(['http://a to "c"']);
  expect(rig.store.keepAlives).toBe(6);
});

test('it makes no request while the leader is well placed', async () => {
  const { requests, transfersAfter } = anAgent('c');
  await transfersAfter(90);
  expect(requests).toEqual([]);
});

test('another agent also waits ten minutes after a move', async () => {
  const first = anAgent();
  await first.transfersAfter(62);
  const { transfersAfter } = anAgent('a', first.rig);
  expect(await transfersAfter(595)).toEqual([]);
  expect(await transfersAfter(80)).toHaveLength(1);
});

test('it gives up after three moves without effect', async () => {
  const { transfersAfter } = anAgent();
  await transfersAfter(2_100);
  await transfersAfter(5, UNSETTLED);
  expect(await transfersAfter(700)).toHaveLength(3);
});

test.for<[string, number, Scene]>([
  ['for another synchronous standby', 0, { view: { sync: { value: syncOf('a', ['c'], 0), revision: 31 } } }],
  ['after an hour without a need', 3_600, {}],
])('it tries again %s', async ([, seconds, scene]) => {
  const { transfersAfter } = anAgent();
  await transfersAfter(2_100);
  await transfersAfter(seconds, UNSETTLED);
  expect(await transfersAfter(90, scene)).toHaveLength(4);
});

test.for<[string, Scene]>([
  ['the setting was off', { isEnabled: false }],
  ['maintenance mode', { view: { config: configKey({ pause: true }) } }],
  ['a switchover request', { view: { failover: { value: { leader: 'a' }, revision: 9 } } }],
  ['another leader', { view: { leader: leaderKey('b', 11) } }],
  ['a stopped member', { view: { members: MEMBERS.with(1, member('b', { state: 'stopped' })) } }],
  ['an etcd member without a leader', { status: { leader: '0' } }],
  ['an etcd alarm', { status: { errors: ['NOSPACE'] } }],
])('the minute starts again after: %s', async ([, scene]) => {
  const { transfersAfter } = anAgent();
  await transfersAfter(50);
  await transfersAfter(80, scene);
  expect(await transfersAfter(45)).toEqual([]);
  expect(await transfersAfter(30)).toHaveLength(1);
});

test("it stays in the leader's site", async () => {
  const members = MEMBERS.with(2, member('c', { replicationState: 'streaming', site: 'west' }));
  expect(await anAgent().transfersAfter(70, { view: { members } })).toEqual(['http://a to "b"']);
});

test('it waits for an operation', async () => {
  const { operations, transfersAfter } = anAgent();
  expect(await operations.run({ kind: 'setup' }, () => transfersAfter(90))).toEqual([]);
  expect(await transfersAfter(70)).toHaveLength(1);
});

test.for([
  { current: 'b', voters: ['b'], etcd: NAMES, better: 'c' },
  { current: 'a', voters: ['b', 'c'], etcd: NAMES, better: 'b' },
  { current: 'b', voters: ['b', 'c'], etcd: NAMES, better: undefined },
  { current: 'a', voters: ['b'], etcd: ['witness', 'a', 'b'], better: 'b' },
  { current: 'witness', voters: ['b'], etcd: ['witness', 'a', 'c'], better: undefined },
  { current: 'a', voters: ['b'], etcd: ['a', 'witness'], better: undefined },
])('with voters $voters, the leader $current of $etcd gives way to $better', ({ current, voters, etcd, better }) => {
  expect(betterEtcdLeader({ leader: 'a', leaseId: '1', voters, replicas: ['b', 'c'] }, current, etcd)).toBe(better);
});
