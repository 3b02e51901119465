import { execFileSync } from 'node:child_process';
import { closeSync, existsSync, openSync, readdirSync, readFileSync, rmSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { POSTGRES_ERRORS } from '../../../src/errors/postgres.ts';
import { PLACEHOLDER } from '../../../src/postgres/access/formats/history-file.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { eventually, sleep } from '../../support/real-clock.ts';
import { SECOND_PRIMARY } from '../../support/violations.ts';

const IN_RECOVERY = 'SELECT pg_is_in_recovery() AS standby';

describe('promotion', () => {
  const bench = new PostgresBench();
  let a: PostgresMember;
  let b: PostgresMember;
  let c: PostgresMember;

  const promote = (aboveTimeline: number, syncNames?: string) =>
    ({ kind: 'promote', term: 7, aboveTimeline, settings: { ...SETTINGS, syncNames } }) as const;

  beforeAll(async () => {
    a = await bench.primary('a');
    b = await bench.standby('b', a);
    c = await bench.standby('c', a);
    await a.sql('CREATE TABLE kept (n int)', 'INSERT INTO kept VALUES (1)');
  });
  afterAll(() => bench.close());

  test('a standby with a running WAL receiver is not promoted', async () => {
    expect((await b.problem(promote(1))).code).toBe(POSTGRES_ERRORS.receiverRunning.code);
    expect((await b.standbyStatus()).receiver?.status).toBe('streaming');
  });

  test('a standby reports its final position once its receiver is stopped', async () => {
    await b.done({ kind: 'cutOff', settings: SETTINGS });
    const status = await b.standbyStatus();
    expect(status).toMatchObject({
      timeline: 1,
      receiverRuns: false,
      receiver: undefined,
      upstream: undefined,
      replayedAll: true,
    });
  });

  test('without leadership the standby is not promoted, now or later', async () => {
    const { code } = await b.problem(promote(4), { mayPromote: () => Promise.resolve(false) });
    expect(code).toBe(POSTGRES_ERRORS.leadershipUnconfirmed.code);
    expect(existsSync(join(b.options.dataDir, 'promote'))).toBe(false);
    expect(readdirSync(join(b.options.dataDir, 'pg_wal')).filter((name) => name.endsWith('.history'))).toEqual([]);
    expect(await b.sql(IN_RECOVERY), SECOND_PRIMARY).toEqual([{ standby: true }]);
  });

  test('a leadership check that times out counts as a refusal', async () => {
    const never = new Promise<boolean>(() => {});
    const { code } = await b.problem(promote(1), { mayPromote: () => never, withinMs: 1_500 });
    expect(code).toBe(POSTGRES_ERRORS.leadershipUnconfirmed.code);
    expect(await b.sql(IN_RECOVERY), SECOND_PRIMARY).toEqual([{ standby: true }]);
  });

  test('the new timeline is above the claimed one, and a replica follows it', async () => {
    const asked: string[] = [];
    const mayPromote = async (): Promise<boolean> => {
      // A busy standby keeps writing pg_control, so the agent has read it recently.
      utimesSync(join(b.options.dataDir, 'global/pg_control'), new Date(), new Date());
      asked.push((await b.standbyStatus()).kind);
      return true;
    };
    const facts = await b.done(promote(4), { mayPromote });
    expect(facts.timeline).toBe(5);
    expect(facts.promotion?.openMs).toBeGreaterThanOrEqual(facts.promotion?.sentMs ?? Number.NaN);
    expect(asked).toEqual(['standby']);
    expect(await b.primaryStatus()).toMatchObject({ kind: 'primary', timeline: 5 });
    // If it crashed now on a disk that does not respond, this would be all that the agent knows.
    expect((await b.observe()).data).toMatchObject({ control: { state: 'in production' } });
    expect((await b.server.timelineHistory()).map(({ timeline }) => timeline)).toEqual([1]);
    expect(readFileSync(join(b.options.dataDir, 'postgresql.conf'), 'utf8')).not.toContain('primary_conninfo');
    await b.server.createSlot('c', 3_000);
    await c.done({ kind: 'follow', follow: b.asTarget('c'), settings: SETTINGS });
    await b.sql('INSERT INTO kept VALUES (2)');
    await eventually('c streams on timeline 5', async () => (await c.standbyStatus()).timeline === 5);
    await eventually('c has both rows', async () => (await c.sql('SELECT n FROM kept')).length === 2);
  });

  test('a restarted replica ignores the placeholder timelines', async () => {
    await c.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'test' });
    expect(readFileSync(join(c.options.dataDir, 'pg_wal/00000004.history'), 'utf8')).toBe(PLACEHOLDER);
    await c.done({ kind: 'startStandby', follow: undefined, settings: SETTINGS });
    expect(await c.standbyStatus()).toMatchObject({ timeline: 5, receiverRuns: false });
    await c.done({ kind: 'follow', follow: b.asTarget('c'), settings: SETTINGS });
    await c.streams();
  });

  test('promotion is refused if the claimed timeline has already begun locally', async () => {
    await c.done({ kind: 'cutOff', settings: SETTINGS });
    expect(await c.problem(promote(4))).toEqual(POSTGRES_ERRORS.timelineInUse({ timeline: 5, used: 5 }));
    expect((await c.standbyStatus()).kind).toBe('standby');
  });

  test('synchronous_standby_names applies from the first commit', async () => {
    expect(await c.done(promote(5, '"nobody"'))).toMatchObject({ timeline: 6 });
    const status = await c.primaryStatus();
    expect(status.sync).toMatchObject({ names: '"nobody"', checkpointerAgrees: true });
    const client = await c.connect();
    let isAcknowledged = false;
    const insert = client.query('INSERT INTO kept VALUES (3)').finally(() => {
      isAcknowledged = true;
    });
    const waits = "SELECT pid FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
    await eventually('the commit waits', async () => (await c.sql(waits)).length === 1);
    expect(isAcknowledged).toBe(false);
    await c.server.applySettings(SETTINGS, 3_000);
    await insert;
    await client.end();
  });
});

describe('a disk that hangs from the end of a promotion', () => {
  const bench = new PostgresBench();
  afterAll(() => bench.close());

  /** Reading a FIFO without a writer blocks, as a hung disk does. */
  function hang(file: string): void {
    execFileSync('mkfifo', [file]);
    onTestFinished(() => {
      const writer = openSync(file, 'r+');
      rmSync(file);
      closeSync(writer);
    });
  }

  test('keeps the last state while the new primary runs, but not after its crash', async () => {
    const b = await bench.standby('b', await bench.primary('a'));
    await b.done({ kind: 'cutOff', settings: SETTINGS });
    // The cache still has the pg_control that was copied from the primary.
    b.restartAgent();
    const mayPromote = async (): Promise<boolean> => (await b.standbyStatus()).kind === 'standby';
    await b.done({ kind: 'promote', term: 7, aboveTimeline: 1, settings: SETTINGS }, { mayPromote });
    hang(join(b.options.stateDir, 'unfinished'));
    const pid = Number.parseInt(readFileSync(join(b.options.dataDir, 'postmaster.pid'), 'utf8'), 10);
    const data = { control: { state: 'in archive recovery' } };
    expect(await b.server.observe(500)).toMatchObject({ postmaster: { pid }, data });
    process.kill(pid, 'SIGKILL');
    await eventually('the exit is seen', async () => (await b.server.observe(500)).postmaster === undefined);
    expect((await b.server.observe(500)).data).toMatchObject({ kind: 'unreadable' });
  });
});

describe('a promotion that times out', () => {
  const bench = new PostgresBench();
  afterAll(() => bench.close());

  test('cannot complete later without a leadership check', async () => {
    const a = await bench.primary('a');
    const b = await bench.standby('b', a);
    await b.done({ kind: 'cutOff', settings: SETTINGS });
    const settings = { ...SETTINGS, parameters: { ...SETTINGS.parameters, recovery_end_command: 'sleep 4' } };
    const { code } = await b.problem({ kind: 'promote', term: 7, aboveTimeline: 1, settings }, { withinMs: 2_500 });
    expect(code).toBe(POSTGRES_ERRORS.promotionTimedOut.code);
    await sleep(3_000);
    expect((await b.observe()).postmaster).toBeUndefined();
    await b.done({ kind: 'startStandby', follow: undefined, settings: SETTINGS });
    expect(await b.sql(IN_RECOVERY), SECOND_PRIMARY).toEqual([{ standby: true }]);
  });

  test('kills the server even if the promote file still exists, because it may have been read', async () => {
    const c = await bench.standby('c', await bench.primary('other'));
    await c.done({ kind: 'cutOff', settings: SETTINGS });
    const [{ pid } = {}] = await c.sql("SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'");
    const mayPromote = (): Promise<boolean> => Promise.resolve(process.kill(Number(pid), 'SIGSTOP'));
    const job = { kind: 'promote', term: 7, aboveTimeline: 1, settings: SETTINGS } as const;
    expect((await c.problem(job, { mayPromote, withinMs: 2_500 })).code).toBe(POSTGRES_ERRORS.promotionTimedOut.code);
    expect((await c.observe()).postmaster).toBeUndefined();
    expect(existsSync(join(c.options.dataDir, 'promote'))).toBe(false);
  });
});

describe('a promotion after the WAL receiver was stopped with its settings', () => {
  const bench = new PostgresBench();
  const settings = { ...SETTINGS, managesSync: true, syncNames: 'a' };
  const promote = { kind: 'promote', term: 7, aboveTimeline: 1, settings, hasNewSettings: false } as const;
  let a: PostgresMember;

  beforeAll(async () => {
    a = await bench.primary('a');
  });
  afterAll(() => bench.close());

  const loadedAt = async (member: PostgresMember) => (await member.sql('SELECT pg_conf_load_time()::text AS at'))[0];

  test('needs no further reload', async () => {
    const b = await bench.standby('b', a);
    await b.done({ kind: 'cutOff', settings });
    const before = await loadedAt(b);
    await b.done(promote);
    expect((await b.primaryStatus()).sync).toMatchObject({ names: 'a', checkpointerAgrees: true });
    expect(await loadedAt(b)).toEqual(before);
  });

  test('sets synchronous_standby_names again if it was changed in between', async () => {
    const c = await bench.standby('c', a);
    await c.done({ kind: 'cutOff', settings });
    await c.server.applySettings({ ...settings, syncNames: undefined }, 5_000);
    await c.done(promote);
    expect((await c.primaryStatus()).sync.names).toBe('a');
  });
});
