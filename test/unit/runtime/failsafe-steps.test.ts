// Steps that were decided but must not run because of a failsafe grant, or because grants are being requested.
import { beforeEach, expect, test } from 'vitest';
import type { TakeOver } from '../../../src/core/model/plan.ts';
import { lsn } from '../../../src/core/model/lsn.ts';
import { keysBelow } from '../../../src/core/layout/keys.ts';
import type { StepContext } from '../../../src/runtime/execute/step-context.ts';
import { execute, type Undone } from '../../../src/runtime/execute/index.ts';
import { wire } from '../../../src/runtime/wiring.ts';
import { primary, observation } from '../../support/core-builders.ts';
import { idlePostgres, NO_WATCHDOG, takeOverNow } from '../../support/idle-ports.ts';
import { FakeClock, FakeGuard, FakeLog, FakePeers, FakeGrantFile, FakeStore } from '../../support/runtime-ports.ts';

const keys = keysBelow('/service/demo/');
const REQUEST = { name: 'b', connUrl: undefined, apiUrl: undefined, slots: {}, own: undefined };
const done = { kind: 'done', facts: {} } as const;
const postgres = idlePostgres({
  observe: () => Promise.resolve(primary()),
  kill: () => {
    kills += 1;
    return killing;
  },
});

let clock: FakeClock;
let store: FakeStore;
let guard: FakeGuard;
let peers: FakePeers;
let file: FakeGrantFile;
let context: StepContext;
let kills = 0;
let killing: Promise<typeof done> = Promise.resolve(done);

beforeEach(async () => {
  clock = new FakeClock();
  store = new FakeStore(clock);
  guard = new FakeGuard();
  peers = new FakePeers();
  file = new FakeGrantFile();
  store.write(keys.config, '{}');
  const parts = wire(
    {
      store,
      postgres,
      guard,
      peers,
      grantFile: file,
      clock,
      random: { next: () => 0 },
      log: new FakeLog(),
      callbacks: { call: () => undefined },
      watchdog: NO_WATCHDOG,
    },
    { self: observation().self, keys },
    { wake: () => undefined, broken: () => undefined, postmaster: () => undefined, isStalled: () => false },
  );
  context = { ...parts, exit: () => undefined };
  parts.mirror.start();
  parts.publisher.publish('{"state":"running"}');
  await context.grants.load();
  context.grants.judge({ kind: 'give', grantMs: 30_000 });
  await clock.advance(0);
});

const takeOver = (more: Partial<TakeOver> = {}): TakeOver => takeOverNow(store, keys, { leaderTtlMs: 3_000, ...more });

async function doing(step: Parameters<typeof execute>[0][number]): Promise<Undone | undefined> {
  const ending = execute([step], context);
  for (let round = 0; round < 20; round += 1) await clock.advance(100);
  return ending;
}

test('a grant given after the decision prevents acquiring the leader lock', async () => {
  await context.grants.give(REQUEST);
  expect(await doing({ kind: 'takeKey', takeOver: takeOver() })).toMatchObject({
    why: 'a failsafe grant is in effect',
  });
  expect(store.keys.has(keys.leader)).toBe(false);
});

test('a grant given after the decision prevents a vote', async () => {
  await context.grants.give(REQUEST);
  const vote = { kind: 'putVote', term: 1, position: { timeline: 1, lsn: lsn(1) } } as const;
  expect(await doing(vote)).toMatchObject({ why: 'a failsafe grant is in effect' });
  expect(store.keys.has(keys.vote('a'))).toBe(false);
});

test('a vote is cast only after the grant file is removed', async () => {
  await context.grants.give({ ...REQUEST, own: { scope: 'demo', to: 'a', grantMs: 10, term: 1, number: 1 } });
  await clock.advance(20);
  const vote = { kind: 'putVote', term: 1, position: { timeline: 1, lsn: lsn(1) } } as const;
  file.trouble = 'read-only file system';
  expect((await doing(vote))?.why).toContain('read-only file system');
  expect(store.keys.has(keys.vote('a'))).toBe(false);
  file.trouble = undefined;
  expect(await doing(vote)).toBeUndefined();
  expect(file.found).toEqual({ kind: 'absent' });
  expect(store.keys.has(keys.vote('a'))).toBe(true);
});

async function lead(): Promise<number> {
  expect(await doing({ kind: 'takeKey', takeOver: takeOver() })).toBeUndefined();
  return store.keys.get(keys.leader)?.modRevision ?? 0;
}

test('a write of /failsafe compares the term, and an unknown outcome stays unsettled until a write succeeds', async () => {
  const term = await lead();
  const write = { kind: 'writeFailsafe', term, value: { a: 'http://a' }, revision: 0 } as const;
  store.writeTroubles.push('lost answer, not done');
  expect(await doing(write)).toBeDefined();
  expect(context.unsettled.all().has('failsafe')).toBe(true);
  expect(await doing(write)).toBeUndefined();
  expect(context.unsettled.all().has('failsafe')).toBe(false);
  expect(store.keys.get(keys.failsafe)?.value).toBe('{"a":"http://a"}');
  const revision = store.keys.get(keys.failsafe)?.modRevision ?? 0;
  expect(await doing({ ...write, term: term - 1, revision })).toBeDefined();
  expect(await doing({ ...write, value: undefined, revision })).toBeUndefined();
  expect(store.keys.has(keys.failsafe)).toBe(false);
});

test('an agent that adopts a term assumes that its predecessor has writes in flight', async () => {
  const adopt = { kind: 'adoptKey', term: 7, leaseId: 'x', ttlMs: 3_000, deadlineMs: clock.nowMs + 2_000 } as const;
  await execute([{ ...adopt, unguarded: false }], context);
  expect([...context.unsettled.all()]).toEqual(expect.arrayContaining(['sync', 'failsafe']));
});

test('/failsafe is not written while grants are being requested', async () => {
  const term = await lead();
  const members = [{ name: 'b', apiUrl: 'http://b' }];
  const failsafe = {
    members,
    grantMs: 3_000,
    connUrl: '',
    apiUrl: '',
    slots: {},
    mayLeadAgain: true,
    mayOutliveLease: false,
  };
  store.keepAliveTroubles.push('no answer', 'no answer', 'no answer');
  context.keeper.judge({ kind: 'renew', failsafe }, clock.nowMs);
  await clock.advance(1);
  expect(context.keeper.isAskingMembers()).toBe(true);
  const write = { kind: 'writeFailsafe', term, value: { a: 'http://a' }, revision: 0 } as const;
  const ending = execute([write], context);
  expect(await ending).toMatchObject({ why: 'failsafe grants are being requested' });
});

test("continuing a term keeps a switchover request, and keeps the key and the guard's order if the guard does not answer", async () => {
  const term = await lead();
  store.write(keys.failover, '{"leader":"a"}');
  store.erase(keys.leader);
  guard.answers = false;
  const armed = guard.current;
  const over = takeOver({ termRevision: term, goesOn: true });
  expect((await doing({ kind: 'takeKey', takeOver: over }))?.why).toContain('cannot continue as leader');
  expect(store.keys.get(keys.leader)?.value).toBe('a');
  expect(store.keys.get(keys.failover)?.value).toBe('{"leader":"a"}');
  expect(guard.current).toEqual(armed);
});

test('a slow kill is not started again by the next cycle (known failure 25)', async () => {
  let end: () => void = () => undefined;
  kills = 0;
  killing = new Promise((resolve) => {
    end = () => {
      resolve(done);
    };
  });
  const fences = [1, 2, 3].map(() => execute([{ kind: 'fence', why: 'the lease is lost' }], context));
  await clock.advance(0);
  expect(kills).toBe(1);
  end();
  expect(await Promise.all(fences)).toEqual([undefined, undefined, undefined]);
  killing = Promise.resolve(done);
});
