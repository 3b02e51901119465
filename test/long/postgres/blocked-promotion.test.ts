import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { PostgresBench, SETTINGS } from '../../support/postgres-member.ts';
import { binDirOf } from '../../support/postgres-versions.ts';

const settings = {
  ...SETTINGS,
  parameters: { ...SETTINGS.parameters, max_standby_streaming_delay: -1, autovacuum: 'off' },
};
const STARTUP = "SELECT wait_event FROM pg_stat_activity WHERE backend_type = 'startup'";

const CONFLICTS = [
  { event: 'relation', report: 'BEGIN; TABLE orders', change: ['ALTER TABLE orders ADD note text'] },
  {
    event: 'RecoveryConflictSnapshot',
    report: 'BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE orders',
    change: ['DELETE FROM orders WHERE id = 1', 'VACUUM orders'],
  },
  // The rows of an aborted transaction are visible to no snapshot, so only the cursor's pin conflicts with their removal.
  {
    event: 'BufferPin',
    report: 'BEGIN; DECLARE c CURSOR FOR TABLE orders; FETCH c',
    change: ['BEGIN; INSERT INTO orders VALUES (0); ROLLBACK', 'VACUUM orders'],
  },
];

async function startPair(binDir: string | undefined, notes: string[]) {
  const bench = new PostgresBench();
  onTestFinished(() => bench.close());
  const a = await bench.member('a', { binDir });
  const b = await bench.member('b', { binDir, note: (text) => void notes.push(text) });
  await a.done({ kind: 'bootstrap', settings });
  await a.done({ kind: 'startPrimary', settings });
  await a.sql('CREATE TABLE orders AS SELECT generate_series(1, 50) AS id', 'VACUUM FREEZE orders');
  await b.done({ kind: 'clone', from: a.asTarget(undefined), settings });
  await b.done({ kind: 'startStandby', follow: a.asTarget(undefined), settings });
  await b.streams();
  return { a, b };
}

describe.each([15, 18])('a promotion on PostgreSQL %i', (version) => {
  const binDir = binDirOf(version);

  test.skipIf(binDir === undefined).each(CONFLICTS)(
    'ends a wait on $event without a new login, and spares other sessions',
    async ({ event, report, change }) => {
      const notes: string[] = [];
      const { a, b } = await startPair(binDir, notes);
      const blocker = await b.connect();
      const bystander = await b.connect();
      await blocker.query("SET application_name = 'report'");
      await blocker.query(report);
      await bystander.query('BEGIN; SELECT 1');
      await a.sql(...change, 'CREATE TABLE last_commit ()');
      await expect.poll(() => b.sql(STARTUP), { timeout: 10_000 }).toEqual([{ wait_event: event }]);
      expect((await b.standbyStatus()).replayStall).toBe('blocked');

      const closed = { ...settings, pgHba: ['host all all 127.0.0.1/32 reject'] };
      await a.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'test' });
      await b.done({ kind: 'cutOff', settings: closed });
      await expect(b.connect()).rejects.toMatchObject({ code: '28000' });
      await b.done({ kind: 'promote', term: 2, aboveTimeline: 1, settings: closed });

      expect(notes.filter((text) => text.includes('session'))).toEqual([
        expect.stringContaining('application "report"'),
      ]);
      await bystander.query('COMMIT');
      expect((await bystander.query('INSERT INTO last_commit DEFAULT VALUES')).rowCount).toBe(1);
    },
  );
});

test('a session that does not exit is terminated once, and the promotion times out', async () => {
  const notes: string[] = [];
  const { a, b } = await startPair(undefined, notes);
  const blocker = await b.connect();
  const bystander = await b.connect();
  const [{ pid }] = (await blocker.query('SELECT pg_backend_pid() AS pid')).rows;
  await blocker.query('BEGIN; TABLE orders');
  await bystander.query('BEGIN; SELECT 1');
  await a.sql('ALTER TABLE orders ADD note text');
  await expect.poll(() => b.sql(STARTUP), { timeout: 10_000 }).toEqual([{ wait_event: 'relation' }]);
  await b.done({ kind: 'cutOff', settings });

  process.kill(pid, 'SIGSTOP');
  const outcome = await b.run({ kind: 'promote', term: 2, aboveTimeline: 1, settings }, { withinMs: 5_000 });
  expect(outcome.kind).toBe('failed');
  expect(notes.filter((text) => text.startsWith('terminated session'))).toEqual([
    expect.stringContaining(`session ${pid} `),
  ]);
  expect(notes).toContain('killing PostgreSQL because the promotion did not complete');
});

test('a frozen postmaster is not asked to promote with its previous synchronous_standby_names', async () => {
  const { b } = await startPair(undefined, []);
  await b.done({ kind: 'cutOff', settings });
  const pid = Number.parseInt(readFileSync(join(b.options.dataDir, 'postmaster.pid'), 'utf8'), 10);
  const mayPromote = vi.fn(() => Promise.resolve(true));
  const job = { kind: 'promote', term: 2, aboveTimeline: 1, settings: { ...settings, syncNames: 'a' } } as const;

  process.kill(pid, 'SIGSTOP');
  const outcome = await b.run(job, { withinMs: 2_000, mayPromote }).finally(() => process.kill(pid, 'SIGCONT'));
  expect([outcome.kind, mayPromote.mock.calls]).toEqual(['failed', []]);
  expect(await b.sql('SELECT pg_is_in_recovery() AS standby')).toEqual([{ standby: true }]);
});
