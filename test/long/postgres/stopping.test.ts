import { execFileSync, spawn } from 'node:child_process';
import {
  chownSync,
  copyFileSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { POSTGRES_ERRORS } from '../../../src/errors/postgres.ts';
import { processesIn, signalPid } from '../../../src/local/process/processes.ts';
import type { Clock } from '../../../src/ports/clock.ts';
import { endArchivingAtExit } from '../../../src/postgres/jobs/archiving/last-archiving.ts';
import { allProcesses, childrenOf, title } from '../../../src/system/process-table.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { binDirOf } from '../../support/postgres-versions.ts';
import { eventually } from '../../support/real-clock.ts';

describe('stopping a server', () => {
  const bench = new PostgresBench();
  let a: PostgresMember;

  beforeAll(async () => {
    a = await bench.primary('a');
  });
  afterAll(() => bench.close());

  const postmasterOf = async (member: PostgresMember) => {
    const { postmaster } = await member.observe();
    if (postmaster === undefined) throw new Error(`${member.options.memberName} does not run`);
    return postmaster;
  };
  const start = () => a.done({ kind: 'startPrimary', settings: SETTINGS });
  const busy = async (count: number): Promise<void> => {
    const endless = 'DO $$ BEGIN LOOP PERFORM 1; END LOOP; END $$';
    for (let index = 0; index < count; index += 1) {
      const client = await a.connect();
      client.query(endless).catch(() => {});
    }
    const running = "SELECT pid FROM pg_stat_activity WHERE query LIKE 'DO %' AND state = 'active'";
    await eventually('all are busy', async () => (await a.sql(running)).length === count);
  };

  test('kill leaves no process, not even a busy one, and creates standby.signal', async () => {
    await busy(3);
    const program = await a.connect();
    program.query("COPY (SELECT 1) TO PROGRAM 'cd / && sleep 1000'").catch(() => {});
    await eventually('the program runs', () => allProcesses().some(({ pid }) => title(pid) === 'sleep 1000'));
    expect(await a.server.kill(2_000)).toEqual({ kind: 'done', facts: {} });
    expect(processesIn(a.options.dataDir)).toEqual([]);
    expect(existsSync(join(a.options.dataDir, 'standby.signal'))).toBe(true);
    const seen = await a.observe();
    expect(seen.postmaster).toBeUndefined();
    expect(seen.data).toMatchObject({ kind: 'cluster', standbySignal: true, control: { state: 'in production' } });
    expect(a.changes).toContain('the postmaster exited');
  });

  test('crash recovery in single-user mode leaves a cleanly shut down cluster', async () => {
    await a.done({ kind: 'recoverCrash' });
    const { data } = await a.observe();
    expect(data).toMatchObject({ kind: 'cluster', standbySignal: true, control: { state: 'shut down' } });
  });

  test('crash recovery succeeds while the pid of the dead postmaster still exists', async () => {
    if ((await a.observe()).postmaster === undefined) await start();
    await a.server.kill(2_000);
    // To PostgreSQL, a zombie and another process of the same account look alike.
    const other = spawn('sleep', ['60'], { uid: statSync(a.options.dataDir).uid });
    onTestFinished(() => void other.kill());
    const pidFile = join(a.options.dataDir, 'postmaster.pid');
    writeFileSync(pidFile, readFileSync(pidFile, 'utf8').replace(/^\d+/, String(other.pid)));
    await a.done({ kind: 'recoverCrash' });
    expect((await a.observe()).data).toMatchObject({ control: { state: 'shut down' } });
  });

  test('a start kills the orphans of a killed postmaster', async () => {
    await start();
    await busy(1);
    const { postmaster } = await a.observe();
    process.kill(postmaster?.pid ?? 0, 'SIGKILL');
    await eventually('the exit is reported', async () => (await a.observe()).postmaster === undefined);
    expect(processesIn(a.options.dataDir).length).toBeGreaterThan(0);
    await start();
    expect((await a.primaryStatus()).kind).toBe('primary');
  });

  test('a server that does not stop is killed by the deadline', async () => {
    const { postmaster } = await a.observe();
    process.kill(postmaster?.pid ?? 0, 'SIGSTOP');
    const facts = await a.done(
      { kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'test' },
      { withinMs: 1_500 },
    );
    expect(facts.shutdownLsn).toBeUndefined();
    expect(processesIn(a.options.dataDir)).toEqual([]);
  });

  test('an immediate stop reports no shutdown position', async () => {
    await start();
    await busy(1);
    const facts = await a.done({ kind: 'stop', mode: 'immediate', checkpointFirst: false, why: 'test' });
    expect(facts).toEqual({});
    await start();
  });

  test('a repeated stop succeeds', async () => {
    const stop = { kind: 'stop', mode: 'fast', checkpointFirst: true, why: 'test' } as const;
    const { shutdownLsn } = await a.done(stop);
    expect(await a.done(stop)).toEqual({ shutdownLsn, timeline: 1 });
  });

  test('a client that connects during the shutdown and sends nothing does not delay it', async () => {
    if ((await a.observe()).postmaster === undefined) await start();
    const postmaster = await postmasterOf(a);
    const pidFile = join(a.options.dataDir, 'postmaster.pid');
    const checkpointers = childrenOf(postmaster, (text) => text.includes('checkpointer'));
    for (const { pid } of checkpointers) process.kill(pid, 'SIGSTOP');
    process.kill(postmaster.pid, 'SIGINT');
    await eventually('the shutdown has begun', () => readFileSync(pidFile, 'utf8').includes('stopping'));
    const client = connect(a.options.port, '127.0.0.1');
    onTestFinished(() => void client.destroy());
    const isUnnamed = (text: string): boolean => text === title(postmaster.pid);
    await eventually('the client has a process', () => childrenOf(postmaster, isUnnamed).length > 0);
    for (const { pid } of checkpointers) process.kill(pid, 'SIGCONT');

    await a.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'test' }, { withinMs: 15_000 });

    expect(existsSync(pidFile), 'only a killed server leaves its pid file').toBe(false);
  });

  test('a consumer of a logical slot that confirms nothing does not keep the shutdown from being clean', async () => {
    const settings = { ...SETTINGS, parameters: { ...SETTINGS.parameters, wal_level: 'logical' } };
    const source = await bench.primary('source', settings);
    await source.sql("SELECT pg_create_logical_replication_slot('cdc', 'test_decoding')");
    const { port, superuser } = source.options;
    const dsn = `host=127.0.0.1 port=${port} user=postgres dbname=postgres`;
    const consumer = spawn('pg_recvlogical', ['-d', dsn, '--slot=cdc', '--start', '--no-loop', '--file=/dev/null'], {
      env: { PATH: binDirOf(15), PGPASSWORD: superuser.password?.reveal() },
      stdio: 'ignore',
    });
    onTestFinished(() => void consumer.kill('SIGKILL'));
    const streaming = "SELECT 1 FROM pg_stat_replication WHERE state = 'streaming'";
    await eventually('it consumes', async () => (await source.sql(streaming)).length === 1);
    consumer.kill('SIGSTOP');
    await source.sql(
      'CREATE TABLE unconfirmed AS SELECT 1 AS n',
      "SELECT pg_logical_emit_message(true, 'x', repeat('x', 30000000))",
    );
    const isFull = "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'WalSenderWriteData'";
    await eventually('its socket is full', async () => (await source.sql(isFull)).length === 1);
    const patience = { idleMs: 6_000, totalMs: 15_000 };
    const facts = await source.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, patience, why: 'test' });
    expect(facts.shutdownLsn).toBeDefined();
    await source.done({ kind: 'startPrimary', settings });
    const changes = await source.sql(
      "SELECT data FROM pg_logical_slot_peek_changes('cdc', NULL, NULL) WHERE length(data) < 99",
    );
    expect(changes).toContainEqual({ data: 'table public.unconfirmed: INSERT: n[integer]:1' });
  });

  test('a server whose program the guard would not recognize is killed', async () => {
    const dir = bench.directory('renamed');
    const real = binDirOf(15) ?? '';
    execFileSync('cp', ['-as', real, join(dir, 'bin')]);
    symlinkSync(join(real, '../lib'), join(dir, 'lib'));
    copyFileSync(join(real, 'postgres'), join(dir, 'bin/engine'));
    rmSync(join(dir, 'bin/postgres'));
    symlinkSync('engine', join(dir, 'bin/postgres'));
    const renamed = await bench.member('by-link', { binDir: join(dir, 'bin') });
    await renamed.done({ kind: 'bootstrap', settings: SETTINGS });
    expect((await renamed.problem({ kind: 'startPrimary', settings: SETTINGS })).code).toBe(
      POSTGRES_ERRORS.unguardableProgram.code,
    );
    expect(processesIn(renamed.options.dataDir)).toEqual([]);
  });

  test('a server that is killed while it starts stays down', async () => {
    const starting = a.run({ kind: 'startPrimary', settings: SETTINGS });
    // Suspended as soon as it appears, so that it cannot become ready before it is killed.
    await eventually('it has begun', async () => {
      const pids = processesIn(a.options.dataDir);
      for (const pid of pids) signalPid(pid, 'SIGSTOP');
      return pids.length > 0;
    });
    expect(await a.server.kill(2_000)).toMatchObject({ kind: 'done' });
    expect(await starting).toMatchObject({ kind: 'failed' });
    const before = a.run({ kind: 'startPrimary', settings: SETTINGS });
    expect(await a.server.kill(2_000)).toMatchObject({ kind: 'done' });
    expect(await before).toMatchObject({ kind: 'failed' });
    expect(processesIn(a.options.dataDir)).toEqual([]);
  });

  test('a stop can leave the archiver running; a start as standby waits for it, and a start as primary does not (known failure 68)', async () => {
    const archive = bench.directory('archive');
    const slow = join(archive, 'slow');
    const archive_command = `while [ -e ${slow} ]; do sleep 0.1; done; cp %p ${archive}/%f`;
    const settings = { ...SETTINGS, parameters: { ...SETTINGS.parameters, archive_mode: 'on', archive_command } };
    const stop = { kind: 'stop', mode: 'fast', checkpointFirst: false, leavesArchiver: true, why: 'test' } as const;
    const segments = () => readdirSync(archive).filter((name) => /^[0-9A-F]{24}$/.test(name));
    writeFileSync(slow, '');
    await a.done({ kind: 'startPrimary', settings });
    const { shutdownLsn } = await a.done(stop);
    const seen = await a.observe();
    expect(seen).toMatchObject({ data: { control: { state: 'shut down', checkpointLsn: shutdownLsn } } });
    expect([seen.postmaster, seen.health.leftovers]).toEqual([undefined, 0]);
    expect(processesIn(a.options.dataDir).length).toBeGreaterThan(0);
    // A member that stays the leader cannot wait.
    await a.done({ kind: 'startPrimary', settings });
    expect(segments()).toEqual([]);
    await a.done(stop);
    const waited: string[] = [];
    const standby = a.run(
      { kind: 'startStandby', follow: a.asTarget(undefined), settings },
      { onProgress: ({ text }) => waited.push(text) },
    );
    await eventually('the standby waits', () => waited.some((text) => text.includes('has archived its WAL')));
    expect((await a.observe()).postmaster).toBeUndefined();
    rmSync(slow);
    expect(await standby).toMatchObject({ kind: 'done' });
    expect(segments().length).toBeGreaterThan(0);
    expect((await a.standbyStatus()).kind).toBe('standby');
  });

  test('a hung archiver is killed after the agent has waited for it at exit', async () => {
    const parameters = { ...SETTINGS.parameters, archive_mode: 'on', archive_command: 'sleep 600' };
    const hung = await bench.primary('hung');
    await hung.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'test' });
    await hung.done({ kind: 'startPrimary', settings: { ...SETTINGS, parameters } });
    const left = await postmasterOf(hung);
    await hung.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, leavesArchiver: true, why: 'test' });
    expect(processesIn(hung.options.dataDir)).not.toEqual([]);
    const { clock } = hung.options;
    const beganMs = clock.bootMs();
    // Three minutes pass at once, a moment after the wait has begun.
    const skippedMs = (): number => (clock.bootMs() - beganMs > 200 ? 180_000 : 0);
    const hurried: Clock = {
      bootMs: () => clock.bootMs() + skippedMs(),
      wallAt: () => clock.wallAt(),
      after: (delayMs, fire) => clock.after(delayMs, fire),
    };
    await endArchivingAtExit({ ...hung.options, clock: hurried }, left);
    expect(processesIn(hung.options.dataDir)).toEqual([]);
  });

  test.each([
    ['another program', () => Promise.resolve(process.pid)],
    ['the PostgreSQL of another directory', async () => (await postmasterOf(await bench.primary('other'))).pid],
  ] as const)('a pid file whose pid now belongs to %s is stale (known failure 85)', async (_, pidOf) => {
    const pid = await pidOf();
    const path = join(a.options.dataDir, 'postmaster.pid');
    if ((await a.observe()).postmaster !== undefined)
      await a.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'test' });
    writeFileSync(path, `${pid}\n${a.options.dataDir}\n1\n${a.options.port}\n\n127.0.0.1\n   1234 5678\nready   \n`);
    if (bench.account !== undefined) chownSync(path, bench.account.uid, bench.account.gid);
    expect((await a.observe()).postmaster).toBeUndefined();
    expect(await a.server.kill(2_000)).toMatchObject({ kind: 'done' });
    await start();
    expect((await a.primaryStatus()).kind).toBe('primary');
    expect((await postmasterOf(a)).pid).not.toBe(pid);
    expect(() => process.kill(pid, 0)).not.toThrow();
  });
});
