// Simulates work that takes minutes on a large database.
import { appendFileSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import type { StopPatience } from '../../../src/core/model/job.ts';
import { signal } from '../../../src/postgres/access/processes/kill-server.ts';
import { bytesWritten } from '../../../src/system/process-table.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { eventually, realClock } from '../../support/real-clock.ts';
import { isWorkAdvancing } from '../../../src/core/model/long-work.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { runProgram } from '../../../src/system/run-program.ts';
import { binDirCandidates } from '../../../src/postgres/access/programs/binaries.ts';

const bench = new PostgresBench();
afterAll(() => bench.close());

const primaryWith = (name: string, parameters: object) =>
  bench.primary(name, { ...SETTINGS, parameters: { ...SETTINGS.parameters, ...parameters } });
const stop = (member: PostgresMember, patience: StopPatience) =>
  member.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, patience, why: 'test' }, { withinMs: 600_000 });

async function signalled(member: PostgresMember, type: string, name: 'SIGSTOP' | 'SIGKILL'): Promise<number> {
  const pid = Number((await member.sql(`SELECT pid FROM pg_stat_activity WHERE backend_type = '${type}'`))[0]?.['pid']);
  process.kill(pid, name);
  return pid;
}

/** Simulates a slow disk: the suspended process may write a little at intervals, and runs freely after `forMs`. */
function trickle(pid: number, forMs: number): void {
  const endMs = performance.now() + forMs;
  const pace = setInterval(() => {
    const before = bytesWritten(pid);
    const untilMs = performance.now() + 500;
    signal(pid, 'SIGCONT');
    if (performance.now() > endMs) return;
    while (bytesWritten(pid) === before && performance.now() < untilMs);
    signal(pid, 'SIGSTOP');
  }, 700);
  onTestFinished(() => clearInterval(pace));
}

test('a shutdown waits for a checkpoint that makes progress', async () => {
  const a = await primaryWith('slow', { shared_buffers: '256MB', bgwriter_lru_maxpages: 0 });
  await a.sql(
    'CREATE TABLE t (x text) WITH (fillfactor = 10)',
    "INSERT INTO t SELECT repeat('x', 500) FROM generate_series(1, 25000)",
  );
  trickle(await signalled(a, 'checkpointer', 'SIGSTOP'), 4_000);
  expect(await stop(a, { idleMs: 2_500, totalMs: 60_000 })).toHaveProperty('shutdownLsn');
});

test.each([
  ['idle', { idleMs: 500, totalMs: 600_000 }],
  ['overdue', { idleMs: 600_000, totalMs: 500 }],
])('a shutdown that is %s ends with SIGKILL', async (name, patience) => {
  const a = await bench.primary(name);
  await signalled(a, 'checkpointer', 'SIGSTOP');
  expect(await stop(a, patience)).toEqual({});
  expect((await a.observe()).postmaster).toBeUndefined();
});

test('crash recovery after a child process dies is reported', async () => {
  const a = await bench.primary('crash');
  const holdsUp = await signalled(a, 'background writer', 'SIGSTOP');
  await signalled(a, 'walwriter', 'SIGKILL');
  await eventually('it recovers', async () => (await a.observe()).recovers === true);
  signal(holdsUp, 'SIGCONT');
  await eventually('it answers', async () => (await a.observe()).sql.kind === 'seen');
  expect((await a.observe()).recovers).toBe(false);
});

test('crash recovery keeps the archived WAL that a rewind will read', async () => {
  const a = await primaryWith('kept', { archive_mode: 'on', archive_command: 'true', wal_keep_size: '16MB' });
  const first = (await a.sql('SELECT pg_walfile_name(pg_current_wal_lsn()) AS file'))[0]?.['file'];
  for (const n of [1, 2, 3, 4]) await a.sql(`CREATE TABLE t${n} ()`, 'SELECT pg_switch_wal()');
  await a.server.kill(5_000);
  await a.done({ kind: 'recoverCrash' });
  expect(readdirSync(join(a.options.dataDir, 'pg_wal'))).toContain(first);
});

test('a missing-WAL diagnosis is cleared when the WAL arrives or the member is cloned', async () => {
  const a = await bench.primary('source');
  const b = await bench.member('copy');
  mkdirSync(b.options.stateDir, { recursive: true });
  const troubleAfter = async (line: string) => {
    appendFileSync(join(b.options.stateDir, 'postgres.log'), `${line}\n`);
    return (await b.observe()).trouble?.kind;
  };
  const removed =
    'FATAL:  could not receive data from WAL stream: ERROR:  requested WAL segment 000000010000000000000003 has already been removed';
  await b.observe();
  expect(await troubleAfter(removed)).toBe('walRemoved');
  expect(await troubleAfter('LOG:  restored log file "000000010000000000000003" from archive')).toBeUndefined();
  expect(await troubleAfter(removed)).toBe('walRemoved');
  await b.done({ kind: 'clone', from: a.asTarget(undefined), settings: SETTINGS });
  expect((await b.observe()).trouble).toBeUndefined();
});

test('a standby that only polls its archive is not advancing', async () => {
  const a = await bench.primary('polls');
  await stop(a, { idleMs: 60_000, totalMs: 60_000 });
  appendFileSync(
    join(a.options.dataDir, 'postgresql.auto.conf'),
    "restore_command = 'false'\nwal_retrieve_retry_interval = 200\n",
  );
  // Without hot standby it never accepts connections, like one that lacks the WAL to become consistent.
  appendFileSync(join(a.options.dataDir, 'standby.signal'), '');
  const program = join(binDirCandidates()[0] ?? '', 'pg_ctl');
  const args = ['start', '-D', a.options.dataDir, '-o', '-c hot_standby=off'];
  await runProgram({ program, args, runAs: a.options.runAs, deadline: deadlineIn(realClock, 30_000) });
  const isIdle = async (): Promise<boolean> => {
    const { work } = await a.observe();
    return work !== undefined && !isWorkAdvancing(work, realClock.bootMs());
  };
  await eventually('it counts as idle', isIdle, 30_000);
  expect((await a.observe()).starting).toBe(true);
});

test('recovery in single-user mode reports its segment', async () => {
  const a = await primaryWith('single', { max_wal_size: '4GB' });
  await a.sql('CREATE TABLE t (n int)', 'INSERT INTO t SELECT generate_series(1, 4000000)');
  await a.server.kill(5_000);
  const recovery = a.done({ kind: 'recoverCrash' });
  await eventually('it replays', async () => (await a.observe()).work?.segment !== undefined);
  expect(await recovery).toEqual({});
});
