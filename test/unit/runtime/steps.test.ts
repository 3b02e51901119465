import { beforeEach, expect, test } from 'vitest';
import { keysBelow } from '../../../src/core/layout/keys.ts';
import { lsn } from '../../../src/core/model/lsn.ts';
import type { TakeOver } from '../../../src/core/model/plan.ts';
import { execute, type Undone } from '../../../src/runtime/execute/index.ts';
import type { StepContext } from '../../../src/runtime/execute/step-context.ts';
import { wire } from '../../../src/runtime/wiring.ts';
import {
  ADA,
  FakeClock,
  FakeGuard,
  FakeLog,
  FakePeers,
  FakeGrantFile,
  FakeStore,
  settle,
} from '../../support/runtime-ports.ts';
import { idlePostgres, NO_WATCHDOG, takeOverNow } from '../../support/idle-ports.ts';
import { memberData } from '../../support/core-builders.ts';

const keys = keysBelow('/service/test/');

const postgres = idlePostgres({
  timelineHistory: () => Promise.resolve([{ timeline: 1, lsn: lsn(100), reason: 'no recovery target specified' }]),
});

let clock: FakeClock;
let store: FakeStore;
let guard: FakeGuard;
let context: StepContext;

beforeEach(async () => {
  clock = new FakeClock();
  store = new FakeStore(clock);
  guard = new FakeGuard();
  store.write(keys.config, '{}');
  const parts = wire(
    {
      store,
      postgres,
      guard,
      peers: new FakePeers(),
      grantFile: new FakeGrantFile(),
      clock,
      random: { next: () => 0 },
      log: new FakeLog(),
      callbacks: { call: () => undefined },
      watchdog: NO_WATCHDOG,
    },
    { self: ADA, keys },
    { wake: () => undefined, broken: () => undefined, isStalled: () => false, postmaster: () => undefined },
  );
  context = { ...parts, exit: () => undefined };
  parts.mirror.start();
  parts.publisher.publish('{"state":"running"}');
  await clock.advance(0);
});

const takeOver = (more: Partial<TakeOver> = {}): TakeOver => takeOverNow(store, keys, more);

/** The step's end, with as much time as it takes. */
async function take(over: TakeOver = takeOver()): Promise<Undone | undefined> {
  const ending = execute([{ kind: 'takeKey', takeOver: over }], context);
  for (let round = 0; round < 20; round += 1) await clock.advance(100);
  return ending;
}

const leader = (): string | undefined => store.keys.get(keys.leader)?.value;

test('the key, the reign record and the claim are one write, under the guard', async () => {
  expect(await take()).toBeUndefined();
  expect(leader()).toBe('ada');
  expect(store.keys.get(keys.term)).toMatchObject({
    value: '{"name":"ada","timeline":7,"priority":1,"upgrade_ttl_ms":6000,"requested_ttl_ms":6000}',
    modRevision: store.keys.get(keys.leader)?.modRevision,
  });
  expect(context.keeper.state()).toMatchObject({ kind: 'held', term: store.keys.get(keys.leader)?.modRevision });
  expect(guard.current).toMatchObject({ kind: 'armed' });
  expect(context.mirror.get(keys.leader)?.value).toBe('ada');
});

test('/sync is written with it, and our own pledge goes', async () => {
  store.write(keys.vote('ada'), '{}');
  await take(takeOver({ sync: { leader: 'ada', voters: ['bob'], quorum: 0 } }));
  expect(store.keys.get(keys.sync)?.value).toBe('{"leader":"ada","quorum":0,"sync_standby":"bob"}');
  expect(store.keys.has(keys.vote('ada'))).toBe(false);
});

test.each<{ name: string; key: string; value: string }>([
  { name: 'somebody leads', key: keys.leader, value: 'bob' },
  { name: 'another has led in between (known failure 52)', key: keys.term, value: '{}' },
  { name: 'the last leader told a later position', key: keys.last, value: '{}' },
  { name: '/sync has changed', key: keys.sync, value: '{}' },
  { name: 'the configuration has changed', key: keys.config, value: '{"pause":true}' },
  { name: 'a request has come', key: keys.failover, value: '{"leader":"bob"}' },
  { name: '/initialize has changed', key: keys.initialize, value: '1' },
])('refused, because $name', async ({ key, value }) => {
  const over = takeOver();
  store.write(key, value);
  expect(await take(over)).toMatchObject({ why: 'the store has moved on' });
  expect(context.keeper.state().kind).toBe('none');
  expect(guard.current.kind).toBe('disarmed');
  // Only the member's own lease is left.
  expect(store.leases.size).toBe(1);
});

test('F17: a reign that is revoked: its key is replaced where it is the very one, and the lease under it does not matter', async () => {
  const lease = await store.grantLease(6_000);
  store.write(keys.leader, 'bob', lease.kind === 'alive' ? lease.leaseId : undefined);
  const revokes = store.keys.get(keys.leader)?.modRevision;
  expect(await take(takeOver({ revokes }))).toBeUndefined();
  expect(leader()).toBe('ada');
  expect(context.keeper.state()).toMatchObject({ kind: 'held', term: store.keys.get(keys.leader)?.modRevision });
  expect(store.keys.get(keys.leader)?.modRevision).toBeGreaterThan(revokes ?? 0);
});

test.each<{ name: string; change: () => void }>([
  { name: 'that member reigns anew', change: () => store.write(keys.leader, 'bob') },
  { name: 'another leads', change: () => store.write(keys.leader, 'cyd') },
  { name: 'its key is gone', change: () => store.keys.delete(keys.leader) },
  { name: 'the configuration has changed', change: () => store.write(keys.config, '{"pause":true}') },
  { name: 'a switchover has come', change: () => store.write(keys.failover, '{"leader":"bob"}') },
  { name: '/sync has changed', change: () => store.write(keys.sync, '{}') },
])('a reign is not revoked, because $name', async ({ change }) => {
  store.write(keys.leader, 'bob');
  const over = takeOver({ revokes: store.keys.get(keys.leader)?.modRevision });
  change();
  expect(await take(over)).toMatchObject({ why: 'the store has moved on' });
  expect(context.keeper.state().kind).toBe('none');
});

test('refused, because a pledge that was counted is gone', async () => {
  const vote = { name: 'bob', term: 3, position: { timeline: 1, lsn: lsn(1) }, revision: 99 };
  expect(await take(takeOver({ votes: [vote] }))).toBeDefined();
  expect(leader()).toBeUndefined();
});

test('an unknown outcome that was done is read, and held', async () => {
  store.writeTroubles.push('lost answer, done');
  expect(await take()).toBeUndefined();
  expect(context.keeper.state()).toMatchObject({ kind: 'held', term: store.keys.get(keys.leader)?.modRevision });
});

test('an unknown outcome that was done is held even if the first reading goes unanswered', async () => {
  store.writeTroubles.push('lost answer, done');
  store.readTroubles.push('no answer', 'no answer');
  expect(await take()).toBeUndefined();
  expect(context.keeper.state().kind).toBe('held');
});

test('an unknown outcome that was not done can never be done later: its lease is revoked', async () => {
  store.writeTroubles.push('lost answer, not done');
  expect((await take())?.why).toMatch(/unknown/);
  expect(leader()).toBeUndefined();
  expect(store.leases.size).toBe(1);
  expect(context.keeper.state().kind).toBe('none');
});

test.each(['lost answer, done', 'lost answer, not done'] as const)(
  'a move of the key is settled by sending it again: %s',
  async (trouble) => {
    await take();
    const revokes = store.keys.get(keys.leader)?.modRevision ?? 0;
    store.writeTroubles.push(trouble);
    const move = takeOver({ revokes, termRevision: revokes, goesOn: true, leaderTtlMs: 30_000 });
    const ending = execute([{ kind: 'moveKey', takeOver: move }], context);
    await clock.advance(100);
    expect(await ending).toBeUndefined();
    const { modRevision: term, leaseId } = store.keys.get(keys.leader) ?? {};
    expect(context.keeper.state()).toMatchObject({ kind: 'held', term, ttlMs: 30_000 });
    expect(guard.current).toMatchObject({ order: { term, leaseId } });
  },
);

test('a mark is not cleared once the cluster was paused again', async () => {
  const configRevision = store.keys.get(keys.config)?.modRevision ?? 0;
  store.write(keys.unguarded('ada'), '{"reign":1}');
  const { revision } = store;
  store.write(keys.config, '{"pause":true}');
  await execute([{ kind: 'clearUnguarded', revision, configRevision }], context);
  expect(store.keys.has(keys.unguarded('ada'))).toBe(true);
});

test('a guard that does not answer has the key given back at once', async () => {
  guard.answers = false;
  expect((await take())?.why).toMatch(/guard/);
  expect(leader()).toBeUndefined();
  expect(store.leases.size).toBe(1);
  expect(context.keeper.state().kind).toBe('none');
});

test.each([
  { request: '{"leader":"bob"}', left: '{}' },
  { request: '{"leader":"bob","member":"ada"}', left: '{}' },
  { request: '{"leader":"bob","member":"cyd"}', left: '{"leader":"bob","member":"cyd"}' },
])('a request of $request is left as $left', async ({ request, left }) => {
  store.write(keys.failover, request);
  await take();
  expect(store.keys.get(keys.failover)?.value).toBe(left);
});

test('a release shows the stop and the deletion in one write, and nobody holds anything', async () => {
  await take();
  const term = store.keys.get(keys.leader)?.modRevision ?? 0;
  const member = memberData({ state: 'stopped', role: 'demoted' });
  const undone = await execute([{ kind: 'releaseKey', term, optime: lsn(500), timeline: 3, member }], context);
  await settle();
  expect(undone).toBeUndefined();
  expect(leader()).toBeUndefined();
  expect(store.keys.get(keys.member('ada'))?.value).toContain('"stopped"');
  expect(store.keys.get(keys.status)?.value).toBe('{"optime":500}');
  expect(store.keys.get(keys.last)?.value).toBe(`{"name":"ada","reign":${term},"timeline":3,"lsn":500,"final":true}`);
  expect(context.keeper.state().kind).toBe('none');
  expect(guard.current.kind).toBe('disarmed');
  expect(store.leases.size).toBe(1);
});

test('a release lets members lead that came too late for /failsafe', async () => {
  await take();
  store.write(keys.failsafe, '{"ada":"http://ada:8008/patroni"}');
  const term = store.keys.get(keys.leader)?.modRevision ?? 0;
  const member = memberData({ state: 'stopped' });
  await execute([{ kind: 'releaseKey', term, optime: undefined, timeline: undefined, member }], context);
  expect(store.keys.get(keys.failsafe)).toBeUndefined();
});

test("a release of a key that is another's by now changes nothing in the store", async () => {
  await take();
  const term = store.keys.get(keys.leader)?.modRevision ?? 0;
  store.write(keys.leader, 'bob');
  await execute(
    [{ kind: 'releaseKey', term, optime: undefined, timeline: undefined, member: memberData({ state: 'stopped' }) }],
    context,
  );
  expect(leader()).toBe('bob');
  expect(context.keeper.state().kind).toBe('none');
});

test('a release whose answer is lost stays unsettled until one is answered', async () => {
  await take();
  const term = store.keys.get(keys.leader)?.modRevision ?? 0;
  const member = memberData({ state: 'stopped' });
  const release = { kind: 'releaseKey', term, optime: undefined, timeline: undefined, member } as const;
  store.writeTroubles.push('lost answer, not done');
  expect(await execute([release], context)).toBeDefined();
  expect(context.unsettled.all().has('release')).toBe(true);
  expect(await execute([release], context)).toBeUndefined();
  expect(context.unsettled.all().has('release')).toBe(false);
});

test('a write of /sync whose answer is lost stays unsettled until one is answered', async () => {
  await take();
  const term = store.keys.get(keys.leader)?.modRevision ?? 0;
  const write = { kind: 'writeSync', term, value: { leader: 'ada', voters: [], quorum: 0 }, revision: 0 } as const;
  store.writeTroubles.push('lost answer, not done');
  expect(await execute([write], context)).toBeDefined();
  expect(context.unsettled.all().has('sync')).toBe(true);
  expect(await execute([write], context)).toBeUndefined();
  expect(context.unsettled.all().has('sync')).toBe(false);
});

test('/sync is not written under another reign', async () => {
  await take();
  const term = store.keys.get(keys.leader)?.modRevision ?? 0;
  const value = { leader: 'ada', voters: [], quorum: 0 };
  expect(await execute([{ kind: 'writeSync', term: term - 1, value, revision: 0 }], context)).toBeDefined();
  expect(store.keys.has(keys.sync)).toBe(false);
});

test('a /sync that has moved since it was read is not overwritten, and nothing is lowered after it (known failure 42)', async () => {
  await take();
  const term = store.keys.get(keys.leader)?.modRevision ?? 0;
  const value = { leader: 'ada', voters: ['bob'], quorum: 0 };
  const first = { kind: 'writeSync', term, value, revision: 0 } as const;
  expect(await execute([first], context)).toBeUndefined();
  const stale = { ...first, value: { leader: 'ada', voters: [], quorum: 0 } };
  const settings = { parameters: {}, pgHba: undefined, pgIdent: undefined, syncNames: undefined, managesSync: true };
  const undone = await execute([stale, { kind: 'applySettings', settings }], context);
  expect(undone?.step.kind).toBe('writeSync');
  expect(store.keys.get(keys.sync)?.value).toContain('bob');
});

function termOf(name: string): number {
  store.write(keys.leader, name);
  return store.keys.get(keys.leader)?.modRevision ?? 0;
}

test('a pledge is not withdrawn for a leader that has been replaced on the strength of it (soak seed 104778)', async () => {
  const term = termOf('bob');
  await execute([{ kind: 'putVote', term, position: { timeline: 1, lsn: lsn(9) } }], context);
  termOf('cyd');
  expect(await execute([{ kind: 'withdrawVote', term }], context)).toBeDefined();
  expect(store.keys.has(keys.vote('ada'))).toBe(true);
});

test('a pledge put whose answer was lost cannot land after its withdrawal', async () => {
  const vote = { kind: 'putVote', term: 3, position: { timeline: 1, lsn: lsn(9) } } as const;
  store.writeTroubles.push('lost answer, not done');
  expect(await execute([vote], context)).toBeDefined();
  const late = store.txns.length;
  expect(await execute([vote], context)).toBeUndefined();
  const put = store.txns[late];
  expect(await execute([{ kind: 'withdrawVote', term: termOf('bob') }], context)).toBeUndefined();
  expect(context.unsettled.all().has('vote')).toBe(false);
  if (put !== undefined) store.apply(put, clock.nowMs);
  expect(store.keys.has(keys.vote('ada'))).toBe(false);
});

test('a withdrawal without an answer is no withdrawal', async () => {
  await execute([{ kind: 'putVote', term: 3, position: { timeline: 1, lsn: lsn(9) } }], context);
  store.writeTroubles.push('lost answer, done');
  expect(await execute([{ kind: 'withdrawVote', term: termOf('bob') }], context)).toBeDefined();
  expect(context.unsettled.all().has('vote')).toBe(true);
});

test('the history is told anew in each reign, with who began the last timeline', async () => {
  await take();
  const term = store.keys.get(keys.leader)?.modRevision ?? 0;
  expect(await execute([{ kind: 'refreshHistory', term }], context)).toBeUndefined();
  const row = [1, 100, 'no recovery target specified', clock.wallAt(), 'ada'];
  expect(store.keys.get(keys.history)?.value).toBe(JSON.stringify([row]));
});

test('the first step that is not done ends the list', async () => {
  const undone = await execute(
    [
      { kind: 'setInitialize', systemId: '1', revision: 77 },
      { kind: 'writeConfig', value: { ttl: 20 }, revision: store.keys.get(keys.config)?.modRevision ?? 0 },
    ],
    context,
  );
  expect(undone?.step.kind).toBe('setInitialize');
  expect(store.keys.get(keys.config)?.value).toBe('{}');
});

test('the mark of an unguarded PostgreSQL lands only under the reign and the configuration it was decided from', async () => {
  const mark = {
    kind: 'markUnguarded',
    systemId: '7',
    termRevision: 0,
    configRevision: store.keys.get(keys.config)?.modRevision ?? 0,
  } as const;
  expect(await execute([mark], context)).toBeUndefined();
  expect(store.keys.get(keys.unguarded('ada'))?.value).toBe(
    '{"reign":0,"system_id":"7","conn_url":"postgres://ada:5432/postgres"}',
  );
  store.write(keys.config, '{"pause":false}');
  expect(await execute([mark], context)).toMatchObject({ why: 'the store has moved on' });
  store.write(keys.term, '{}');
  const again = { ...mark, configRevision: store.keys.get(keys.config)?.modRevision ?? 0 };
  expect(await execute([again], context)).toMatchObject({ why: 'the store has moved on' });
});

test('the guard stands down only after the mark', async () => {
  await take();
  const refused = { kind: 'markUnguarded', systemId: '7', termRevision: 1, configRevision: 0 } as const;
  expect(await execute([refused, { kind: 'standDown' }], context)).toMatchObject({ step: { kind: 'markUnguarded' } });
  expect(guard.current.kind).toBe('armed');
});

test('a take-over is refused when the last leader has marked itself meanwhile', async () => {
  const over = takeOver({ lastLeaderMark: { name: 'bob', revision: 0 } });
  store.write(keys.unguarded('bob'), '{"reign":1}');
  expect(await take(over)).toMatchObject({ why: 'the store has moved on' });
});

test('a take-over in pause leaves the guard alone', async () => {
  expect(await take(takeOver({ unguarded: true }))).toBeUndefined();
  expect(guard.current.kind).toBe('disarmed');
  expect(context.keeper.state()).toMatchObject({ kind: 'held', unguarded: true });
});

test('a standby writes /sync only in the term of the leader that it saw', async () => {
  const value = { leader: 'bob', voters: [], quorum: 0 };
  const earlier = reignOf('bob');
  const write = { kind: 'writeSync', leader: 'bob', reign: reignOf('bob'), value, revision: 0 } as const;
  expect(await execute([{ ...write, reign: earlier }], hands)).toBeDefined();
  expect(store.keys.has(keys.sync)).toBe(false);
  expect(await execute([write], hands)).toBeUndefined();
  expect(store.keys.get(keys.sync)?.value).toContain('bob');
});
