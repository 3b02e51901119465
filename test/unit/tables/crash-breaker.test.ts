import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { JsonRecord } from '../../../src/core/basics/json-record.ts';
import type { BackgroundWork } from '../../../src/features/background-work.ts';
import type { FailedBackend } from '../../../src/postgres/access/base/sql-failure.ts';
import { SqlFailure } from '../../../src/postgres/access/base/sql-failure.ts';
import { PROCESS_CLOCK } from '../../../src/system/process-clock.ts';
import { crashBreaker } from '../../support/crash-breaker.ts';

const ANALYZE = { task: 'ANALYZE', database: 'shop', table: { oid: 7, name: 'public.orders' } };
const READING = { task: 'a reading', database: 'shop' };
const LOST = { pid: 42, isLost: true };
const SUSPENDED = 'KN0022';
const DELAYED = 'KN0023';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const pass = (seconds: number) => vi.advanceTimersByTimeAsync(1000 * seconds);

function member(name: string, stored = new Map<string, JsonRecord>()) {
  const parts = crashBreaker({ member: name, clock: { ...PROCESS_CLOCK, bootMs: () => Date.now() } }, stored);
  const { breaker, world } = parts;
  return {
    ...parts,
    crash: (pid: number, statement?: string) =>
      world.crashes.push({ process: 'server process', pid, statement, at_ms: Date.now() }),
    fail: (work: BackgroundWork, backend: FailedBackend, code?: string) =>
      expect(breaker.run(work, () => Promise.reject(new SqlFailure('no', code, undefined, backend)))).rejects.toThrow(
        SqlFailure,
      ),
    attempt: (work: BackgroundWork) =>
      breaker
        .run(work, () => Promise.resolve('ran'))
        .catch((error: { problem: { code: string } }) => error.problem.code),
  };
}

test.each([
  ['a lost connection', LOST, undefined, 2],
  ['a PANIC', { pid: 42, isLost: false }, 'XX000', 2],
  ['a timeout during a core dump', { pid: 42, isLost: false }, undefined, 60],
])('%s that the log shows as a crash suspends the work on all members until a retry', async (_, backend, code, lag) => {
  const a = member('a');
  const b = member('b', a.stored);
  await a.fail(ANALYZE, backend, code);
  await pass(lag);
  a.crash(42);
  await pass(90 * 86_400);
  const renamed = { ...ANALYZE, table: { oid: 7, name: 'old' } };
  expect([await a.attempt(ANALYZE), await b.attempt(renamed)]).toEqual([SUSPENDED, SUSPENDED]);
  expect([await b.attempt({ ...ANALYZE, database: 'other' }), await b.attempt(READING)]).toEqual(['ran', 'ran']);
  const [listed] = b.breaker.list() ?? [];
  expect(listed).toMatchObject({ work: 'ANALYZE of public.orders in database shop', member: 'a' });
  expect(await b.breaker.retry('typo')).toBeUndefined();
  expect(await b.breaker.retry(listed?.id ?? '')).toEqual(listed);
  await pass(1);
  expect([await a.attempt(ANALYZE), a.breaker.list(), vi.getTimerCount()]).toEqual(['ran', [], 0]);
});

test('the work waits for the verdict, and goes on if another process has crashed', async () => {
  const a = member('a');
  for (let round = 0; round < 3; round += 1) {
    await a.fail(READING, LOST);
    a.crash(99, 'select report()');
    expect(await a.attempt(READING)).toBe(DELAYED);
    await pass(30);
  }
  expect([await a.attempt(READING), a.world.writes]).toEqual(['ran', 0]);
});

test('timeouts and errors neither delay nor suspend the work, and write nothing', async () => {
  const a = member('a');
  for (const code of [undefined, '55P03', '57P01', undefined]) await a.fail(ANALYZE, { pid: 42, isLost: false }, code);
  expect(await a.attempt(ANALYZE)).toBe('ran');
  await pass(200);
  expect([a.world.writes, vi.getTimerCount()]).toEqual([0, 0]);
});

test('only the last statement of a session is blamed', async () => {
  const a = member('a');
  await a.fail(READING, { pid: 42, isLost: false }, '55P03');
  await a.fail(ANALYZE, LOST);
  a.crash(42);
  await pass(1);
  expect([await a.attempt(READING), await a.attempt(ANALYZE)]).toEqual(['ran', SUSPENDED]);
});

test('without a readable log, the second death in a row suspends the work', async () => {
  const a = member('a');
  const b = member('b', a.stored);
  const die = async (): Promise<void> => {
    await a.fail(READING, LOST);
    await pass(20);
  };
  await die();
  expect(await a.attempt(READING)).toBe('ran');
  await die();
  expect(await b.attempt(READING)).toBe('ran');
  await die();
  expect(await b.attempt(READING)).toBe(SUSPENDED);
});

test('logins that crash suspend all work in their database, and logins that are only lost do not', async () => {
  const a = member('a');
  for (const process of [
    undefined,
    undefined,
    'startup process',
    'startup process',
    'server process',
    'client backend',
  ]) {
    await a.fail(READING, { pid: undefined, isLost: true });
    if (process !== undefined) a.world.crashes.push({ process, pid: 99, at_ms: Date.now() });
    await pass(30);
  }
  expect([await a.attempt(ANALYZE), await a.attempt({ task: 'a reading' })]).toEqual([SUSPENDED, 'ran']);
});

test('a table whose analysis two machines have not survived is suspended', async () => {
  const stored = new Map<string, JsonRecord>();
  for (const name of ['a', 'b']) {
    void member(name, stored).breaker.run(ANALYZE, () => new Promise(() => undefined));
    await pass(60);
  }
  expect(await member('c', stored).attempt(ANALYZE)).toBe(SUSPENDED);
});

test('a long analysis that ends or gives way leaves no record', async () => {
  const a = member('a');
  for (const givesWay of [true, true, true, false]) {
    const end = new Promise((resolve, reject) => void setTimeout(givesWay ? reject : resolve, 60_000));
    void a.breaker.run(ANALYZE, () => end).catch(() => undefined);
    await pass(30);
    expect([a.stored.size, a.breaker.list()]).toEqual([1, []]);
    await pass(60);
    expect(a.stored.size).toBe(0);
  }
});

test('a suspension holds while etcd is down, and reaches it later', async () => {
  const a = member('a');
  a.world.hasEtcd = false;
  await a.fail(READING, LOST);
  a.crash(42);
  await pass(600);
  expect([await a.attempt(READING), a.breaker.list()?.length]).toEqual([SUSPENDED, 1]);
  a.world.hasEtcd = true;
  await pass(1);
  expect(await member('b', a.stored).attempt(READING)).toBe(SUSPENDED);
});
