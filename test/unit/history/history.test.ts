import { appendFile, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../src/core/basics/magnitudes.ts';
import { differences, ENTRY_BYTES, lowBitsOf } from '../../../src/features/history/record/differences.ts';
import { storedText } from '../../../src/features/history/record/stored-text.ts';
import { growthOf, type Sizes } from '../../../src/features/history/report/growth.ts';
import { memberLoad, memberSamples } from '../../../src/features/history/report/member-load.ts';
import { Directory } from '../../../src/features/history/store/directory.ts';
import { RecordLog } from '../../../src/features/history/store/record-log.ts';
import { HistoryStore } from '../../../src/features/history/store/store.ts';
import { SLICE_MS, stepsOf, TIERS } from '../../../src/features/history/tiers.ts';
import { AWAITS_STANDBY, type Slice } from '../../../src/features/history/usage.ts';
import { queryUsage, reportOf, sliceOf, START } from '../../support/mock-history.ts';

async function scratch(): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), 'kornak-history-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  return dir;
}

test.each([
  ["select * from t1 /* id=7 */ where a = $1 and b = 'x' -- y", 'select * from t1 where a = $1 and b = ?'],
  ["ALTER ROLE app PASSWORD 'x'", 'ALTER ROLE'],
  ['set app.token = secret; select ";" from t', 'SET; select ";" from t'],
  ['create unique index on t (a)', 'CREATE INDEX'],
  ['do $$ begin; select secret; end $$', 'DO'],
  ["insert into t values ('cut; select sho", 'insert into t values (…'],
  ['secret', ''],
  ['select from t where a in (1, 2, 3) and b = $4', 'select from t where a in (? /*, ... */) and b = $4'],
])('%s is stored as %s', (sql, stored) => {
  expect(storedText(sql, 100, 'all')).toBe(stored);
});

test('the texts that an earlier release stored lose what PostgreSQL may not have parsed, in the files too', async () => {
  const dir = await scratch();
  const base = {
    pid: 7,
    application: '',
    user: '',
    database: 'shop',
    first_seen_ms: START,
    max_waiting: 1,
    wait_ms: 9,
  };
  const blockers = [
    {
      ...base,
      state: 'idle in transaction (aborted)',
      query: 'values (?,?secret?',
      waiting_query: 'delete from t where a = "secret"',
    },
    { ...base, state: 'idle in transaction', query: 'select from t', waiting_query: 'ALTER TABLE' },
    { ...base, state: 'active', query: 'select from u', waiting_query: 'update u set a = ?', is_parsed: true },
  ];
  const old = new HistoryStore(new Directory(dir));
  old.add(sliceOf(START, [queryUsage('1', 7, 900)], { blockers }));
  old.texts.add({ at: START, key: '1/shop', text: 'select f(?); select "secret"' });
  await old.coarsen(START + HOUR_MS);
  await old.write();
  await new HistoryStore(new Directory(dir)).removeUnparsed();

  for (const name of await readdir(dir)) expect(await readFile(join(dir, name), 'utf8')).not.toContain('secret');
  const steps = { from_ms: START, to_ms: START + SLICE_MS, step_ms: SLICE_MS };
  const { usage, texts } = await memberLoad(new HistoryStore(new Directory(dir)), steps);
  expect(texts).toEqual({ '1/shop': 'select f(?); SELECT' });
  expect(usage.blockers.map((it) => [it.query, it.waiting_query])).toEqual([
    ['VALUES', 'DELETE'],
    ['select from t', 'ALTER TABLE'],
    ['select from u', 'update u set a = ?'],
  ]);
});

describe('differences of statements', () => {
  const reading = (...entries: readonly (readonly [id: number, calls: number, ms: number])[]): Buffer =>
    Buffer.concat(
      entries.map(([id, ...totals]) => {
        const entry = Buffer.alloc(ENTRY_BYTES);
        entry.writeBigInt64BE(BigInt(id));
        totals.forEach((value, index) => entry.writeDoubleBE(value, 16 + 8 * index));
        return entry;
      }),
    );

  test('survive eviction and a reset', () => {
    const before = reading([-9, 7, 7], [1, 100, 50], [2, 9, 9], [2 ** 31, 1, 1]);
    const now = reading([-6, 1, 0.5], [1, 110, 90], [2, 2, 4], [2 ** 31, 1, 1]);
    expect(differences(before, now, { 0: 'shop' }, () => true).queries).toMatchObject([
      { key: '-6/shop', calls: 1, ms: 0.5, was: undefined },
      { key: '1/shop', calls: 10, ms: 40, was: 0.5 },
      { key: '2/shop', calls: 2, ms: 4, was: undefined },
    ]);
  });

  test('keep the leading and the sampled queries, and the time of the others', () => {
    const now = reading(...Array.from({ length: 104 }, (_, id) => [id, id === 0 ? 9 : 1, id] as const));
    const sampled = ['2/shop', 'autovacuum/shop'].map(lowBitsOf);
    const { queries, otherMs } = differences(reading(), now, { 0: 'shop' }, (bits) => !sampled.includes(bits));
    expect([otherMs, ...queries.slice(0, 3).map(({ key }) => key)]).toEqual([1 + 3, '0/shop', '2/shop', '4/shop']);
  });
});

describe('a log', () => {
  const logIn = (dir: string, bytesMax = 1e6) =>
    new RecordLog(new Directory(dir), 'log', { fileMs: 10, keptMs: 30, bytesMax });
  const timesIn = async (log: RecordLog<{ at: number }>) =>
    (await log.all({ from_ms: 0, to_ms: Infinity })).map(({ at }) => at);
  const write = (log: RecordLog<{ at: number }>, ...times: number[]): Promise<void> => {
    for (const at of times) log.add({ at });
    return log.write();
  };

  test('loses only its torn and damaged lines', async () => {
    const dir = await scratch();
    const file = join(dir, 'log.v1.0');
    await write(logIn(dir), 1, 2, 3);
    await writeFile(file, (await readFile(file, 'utf8')).replace(':2}', ':7}').slice(0, -2));
    await appendFile(file, Buffer.alloc(100));
    await write(logIn(dir), 4);
    expect(await timesIn(logIn(dir))).toEqual([1, 4]);
  });

  test('writes later what it could not write', async () => {
    const dir = join(await scratch(), 'history');
    const log = logIn(dir);
    await writeFile(dir, '');
    await expect(write(log, 1)).rejects.toThrow('ENOTDIR');
    await rm(dir);
    expect(await timesIn(log)).toEqual([1]);
    await write(log, 2);
    expect(await timesIn(logIn(dir))).toEqual([1, 2]);
  });

  test('is bounded, and a wrong clock costs one file', async () => {
    const dir = await scratch();
    await write(logIn(dir), 0, 10, 20, 30, 40, 1e9, 50);
    expect(await timesIn(logIn(dir))).toEqual([20, 30, 40, 50]);
    await write(logIn(dir, 50), 60);
    expect(await timesIn(logIn(dir))).toEqual([50, 60]);
  });
});

test('every resolution has the same totals and peaks, also after a stop in the middle of a step', async () => {
  const dir = await scratch();
  const first = new HistoryStore(new Directory(dir));
  for (let index = 0; index < 70; index += 1) {
    const at = START + index * SLICE_MS;
    first.add(sliceOf(at, [queryUsage('1', 10, 5)], { charts: { at, lockWaits: { pg1: index === 3 ? 500 : 0 } } }));
    await first.coarsen(at + SLICE_MS);
  }
  await first.write();
  const hour = { from_ms: START, to_ms: START + HOUR_MS };
  const callsIn = (store: HistoryStore) =>
    Promise.all(
      TIERS.map(async ({ stepMs }) => (await memberLoad(store, { ...hour, step_ms: stepMs })).usage.queries[0]?.calls),
    );
  const restarted = new HistoryStore(new Directory(dir));
  expect(await callsIn(restarted)).toEqual([700, 700, 700, 700]);
  await restarted.coarsen(START + 5 * DAY_MS);
  for (const name of await readdir(dir)) if (name.startsWith('load-10s')) await rm(join(dir, name));
  expect(await callsIn(restarted)).toEqual([undefined, 700, 700, 700]);
  expect(await memberSamples(restarted, { ...hour, step_ms: HOUR_MS })).toMatchObject([{ lockWaits: { pg1: 500 } }]);
});

test.each([
  [1, 0, 10],
  [72, 71, 120],
  [24, 0, 600],
  [9_000, 0, 3_600],
])('the time from %i to %i hours ago has steps of %i s', (from, to, seconds) => {
  expect(stepsOf({ from_ms: START - from * HOUR_MS, to_ms: START - to * HOUR_MS }, START).step_ms).toBe(seconds * 1000);
});

describe('a report', () => {
  const usual = [queryUsage('1', 1_000, 2), queryUsage('2', 200, 0.01), queryUsage('3', 900, 4, 'SyncRep')];
  const blocker = {
    pid: 7,
    application: 'migrate',
    user: 'app',
    database: 'shop',
    query: 'ALTER TABLE',
    waiting_query: '',
  };
  const locked = (state: string): Partial<Slice> => ({
    blockers: [{ ...blocker, state, first_seen_ms: START, max_waiting: 9, wait_ms: 90_000 }],
  });
  const victim = queryUsage('1', 9, 9_000, 'Lock');

  test.each([
    ['slower calls', [queryUsage('1', 500, 80)], {}, 'slower'],
    [
      'slower calls of a query that was too cheap to be kept',
      [{ ...queryUsage('9', 500, 80), was: 0.1 }],
      {},
      'slower',
    ],
    ['a flood that takes little time', [...usual, queryUsage('2', 30_000, 0.01)], {}, 'more_calls'],
    ['a call that never ends', [{ ...queryUsage('9', 0, 0), waits: { IO: 10_000 } }], {}, 'new'],
    ['a lock, and not its victim', [victim], locked('active'), 'lock'],
    ['a standby, and not the queue behind a commit', [victim], locked(AWAITS_STANDBY), 'standby'],
  ])('names %s', async (_, queries, more, kind) => {
    const { findings } = await reportOf({ pg1: [sliceOf(START - SLICE_MS, usual), sliceOf(START, queries, more)] });
    expect(findings.map((finding) => finding.kind)).toEqual([kind]);
  });

  test('compares a long period with exactly the time before it', async () => {
    const callsAt = (index: number) => (index < -245 ? 9e6 : index < 0 ? 5 : 123_000);
    const pg1 = Array.from({ length: 500 }, (_, index) =>
      sliceOf(START + (index - 255) * SLICE_MS, [queryUsage('1', callsAt(index - 255), 1)]),
    );
    const { findings } = await reportOf({ pg1 }, 245);
    expect(findings[0]?.summary).toContain('12,300 calls a second, up from 0.5.');
  });

  test('spans a failover, ranks by total time, and shows the gap', async () => {
    const frequent = queryUsage('1', 1_000, 28);
    const report = await reportOf(
      {
        pg1: [sliceOf(START, [frequent, queryUsage('2', 1, 1_500)])],
        pg2: [sliceOf(START + 2 * SLICE_MS, [frequent])],
      },
      3,
    );
    expect(report).toMatchObject({
      sessions: 2.875,
      queries: [{ total_ms: 56_000, calls_per_s: 100, members: ['pg1', 'pg2'], change: null }, { total_ms: 1_500 }],
      gaps: [{ from_ms: START + SLICE_MS, to_ms: START + 2 * SLICE_MS }],
    });
  });

  test("does not take a replica's history for the leader's", async () => {
    const idle = (at: number): Slice => sliceOf(at, [], { is_leader: false });
    expect(await reportOf({ pg2: [idle(START - SLICE_MS), sliceOf(START, usual)] })).toMatchObject({
      verdict: { state: 'unknown' },
      findings: [],
    });
    expect((await reportOf({ pg2: [idle(START)] })).findings).toMatchObject([{ kind: 'gap' }]);
  });

  test('averages a time that the clock has passed twice', async () => {
    const { points } = await reportOf({ pg1: [10, 30].map((ms) => sliceOf(START, [queryUsage('1', 1_000, ms)])) });
    expect(points).toMatchObject([{ waits: { CPU: 2 } }]);
  });
});

describe('the forecast', () => {
  function growthAfter(days: number, used: (day: number) => number, wal = (_day: number) => 0) {
    const sizesAt = (day: number): Sizes => ({
      at: START + Math.round(day * DAY_MS),
      disks: [{ path: '/data', total_bytes: 1_700, free_bytes: 1_700 - used(day) - wal(day), wal_bytes: wal(day) }],
      tables: [{ database: 'shop', table: 'events', bytes: used(day) }],
    });
    return growthOf(
      sizesAt(days),
      Array.from({ length: days * 24 }, (_, hour) => sizesAt(hour / 24)),
    );
  }

  test('gives the date and the table', () => {
    expect(growthAfter(7, (day) => 100 * day)).toMatchObject({
      disks: [{ bytes_per_day: 100, full_at_ms: START + 17 * DAY_MS }],
      tables: [{ table: 'events', grown_bytes: 700 }],
    });
  });

  test('names a table that was loaded between two readings', () => {
    const sizes = (...names: string[]): Sizes => ({
      at: START,
      disks: [],
      tables: names.map((table) => ({ database: 'shop', table, bytes: 50 })),
    });
    expect(growthOf(sizes('old', 'copy'), [sizes('old')]).tables).toMatchObject([{ table: 'copy', grown_bytes: 50 }]);
  });

  test.each([
    ['a short history', growthAfter(2, (day) => 500 * day)],
    ['one import over night', growthAfter(5, (day) => 1_500 * Math.min(1, Math.max(0, day - 1.5)))],
    [
      'WAL',
      growthAfter(
        7,
        () => 100,
        (day) => 200 * day,
      ),
    ],
    ['nightly temporary files', growthAfter(7, (day) => (day % 1 < 0.2 ? 200 * day : 0))],
    ['a weekly cleanup', growthAfter(7.875, (day) => 200 * Math.floor((day + 3.125) % 7))],
  ])('takes %s for no trend', (_, growth) => {
    expect(growth.disks[0]?.full_at_ms).toBeNull();
  });
});
