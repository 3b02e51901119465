import { beforeEach, expect, test } from 'vitest';
import { keysBelow } from '../../../src/core/layout/keys.ts';
import { KeyMap } from '../../../src/runtime/cluster/key-map.ts';
import { VacancyWatch } from '../../../src/runtime/cluster/vacancy.ts';
import { FakeClock, FakeStore } from '../../support/runtime-ports.ts';

const keys = keysBelow('/service/test/');
const TTL_MS = 6_000;

let clock: FakeClock;
let store: FakeStore;
let map: KeyMap;
let watch: VacancyWatch;
let synchronous: boolean;
let woken: string[];

beforeEach(() => {
  clock = new FakeClock();
  store = new FakeStore(clock);
  map = new KeyMap();
  synchronous = false;
  woken = [];
  watch = new VacancyWatch({
    store,
    clock,
    name: 'cyd',
    leaderKey: keys.leader,
    memberKey: (name) => keys.member(name),
    get: (key) => map.get(key),
    ttls: () => ({ leaderTtlMs: TTL_MS, ttlMs: 30_000 }),
    isSynchronous: () => synchronous,
    onChange: (reason) => woken.push(reason),
  });
});

/** Delivers changes as the mirror does. */
function see(...changed: readonly string[]): void {
  const changes = changed.map((key) => map.learn(key, store.keys.get(key), store.revision));
  watch.noteChanges(changes.filter((change) => change !== undefined));
}

async function ada(): Promise<string> {
  const lease = await store.grantLease(TTL_MS);
  if (lease.kind !== 'alive') throw new Error('no lease');
  store.write(keys.member('ada'), '{"state":"running","kornak":{}}');
  see(keys.member('ada'));
  store.write(keys.leader, 'ada', lease.leaseId);
  see(keys.leader);
  await clock.advance(0);
  return lease.leaseId;
}

/** Expires the lease and deletes its key, as etcd does. */
async function expire(leaseId: string): Promise<void> {
  const endMs = store.leases.get(leaseId)?.untilMs ?? 0;
  await clock.advance(endMs + 300 - clock.nowMs);
  store.leases.delete(leaseId);
  store.erase(keys.leader);
  see(keys.leader);
}

test('there is no vacancy while a member holds the key', async () => {
  await ada();
  expect(watch.vacancy()).toBeUndefined();
});

test('there is no previous leader if the member has never seen one', () => {
  expect(watch.vacancy()).toEqual({ sinceMs: clock.nowMs, previous: undefined, manner: 'vanished' });
});

test('released: the member key was written together with the deletion', async () => {
  await ada();
  store.apply(
    {
      compares: [],
      success: [
        { kind: 'put', key: keys.member('ada'), value: '{"state":"running","role":"replica","kornak":{}}' },
        { kind: 'delete', key: keys.leader },
      ],
    },
    clock.nowMs,
  );
  see(keys.member('ada'), keys.leader);
  expect(watch.vacancy()).toMatchObject({ manner: 'released', previous: { name: 'ada', leaseTtlMs: TTL_MS } });
});

test('released: later changes to the member key do not matter', async () => {
  await ada();
  store.apply(
    {
      compares: [],
      success: [
        { kind: 'put', key: keys.member('ada'), value: '{"state":"running","role":"replica","kornak":{}}' },
        { kind: 'delete', key: keys.leader },
      ],
    },
    clock.nowMs,
  );
  see(keys.member('ada'), keys.leader);
  store.write(keys.member('ada'), '{"state":"running","role":"replica","timeline":2,"kornak":{}}');
  see(keys.member('ada'));
  expect(watch.vacancy()?.manner).toBe('released');
});

test('released: the former leader reports that it is stopped, even after the deletion', async () => {
  await ada();
  store.erase(keys.leader);
  see(keys.leader);
  expect(watch.vacancy()?.manner).toBe('vanished');
  store.write(keys.member('ada'), '{"state":"stopped","role":"demoted","kornak":{}}');
  see(keys.member('ada'));
  expect(watch.vacancy()?.manner).toBe('released');
});

test('a state published before the term does not count as a release', async () => {
  store.write(keys.member('ada'), '{"state":"stopped","kornak":{}}');
  see(keys.member('ada'));
  store.write(keys.leader, 'ada');
  see(keys.leader);
  store.erase(keys.leader);
  see(keys.leader);
  expect(watch.vacancy()?.manner).toBe('vanished');
});

test('vanished: a range finds neither the leader key nor its member key', async () => {
  await ada();
  store.erase(keys.leader);
  store.erase(keys.member('ada'));
  watch.noteChanges(map.learnAll([], store.revision));
  expect(watch.vacancy()).toMatchObject({ manner: 'vanished', previous: { name: 'ada' } });
});

test('expired: the lease was seen running out, and etcd reports that it is gone', async () => {
  const leaseId = await ada();
  await expire(leaseId);
  await clock.advance(0);
  expect(watch.vacancy()?.manner).toBe('expired');
  expect(woken).toHaveLength(1);
});

test('vanished: the key was deleted manually and its lease is alive', async () => {
  await ada();
  await clock.advance(2_500);
  store.erase(keys.leader);
  see(keys.leader);
  await clock.advance(1_000);
  expect(watch.vacancy()?.manner).toBe('vanished');
});

test('vanished: etcd expired the lease early', async () => {
  const leaseId = await ada();
  await clock.advance(2_500);
  store.leases.delete(leaseId);
  store.erase(keys.leader);
  see(keys.leader);
  await clock.advance(5_000);
  expect(watch.vacancy()?.manner).toBe('vanished');
});

test('a lease that is renewed is polled rarely, one that is not every half second', async () => {
  const leaseId = await ada();
  let polls = 0;
  const ask = store.leaseRemaining.bind(store);
  store.leaseRemaining = (id) => {
    polls += 1;
    return ask(id);
  };
  for (let round = 0; round < 15; round += 1) {
    await store.keepAlive(leaseId);
    await clock.advance(2_000);
  }
  expect(polls).toBeLessThanOrEqual(15);
  polls = 0;
  await clock.advance(5_000);
  expect(polls).toBeGreaterThanOrEqual(4);
});

test('a standby without its stream polls every half second', async () => {
  const leaseId = await ada();
  watch.noteReceiver(true);
  await store.keepAlive(leaseId);
  let polls = 0;
  const ask = store.leaseRemaining.bind(store);
  store.leaseRemaining = (id) => {
    polls += 1;
    return ask(id);
  };
  await clock.advance(2_000);
  expect(polls).toBeGreaterThanOrEqual(3);
});

test('the lease is not polled in synchronous mode', async () => {
  synchronous = true;
  let polls = 0;
  store.leaseRemaining = () => {
    polls += 1;
    return Promise.resolve({ kind: 'gone' });
  };
  await ada();
  await clock.advance(20_000);
  expect(polls).toBe(0);
});

test('a Patroni leader is assumed to have the length of a member lease', () => {
  store.write(keys.member('ada'), '{"state":"running"}');
  see(keys.member('ada'));
  store.write(keys.leader, 'ada');
  see(keys.leader);
  store.erase(keys.leader);
  see(keys.leader);
  expect(watch.vacancy()?.previous?.leaseTtlMs).toBe(30_000);
});
