import { execFileSync } from 'node:child_process';
import { chownSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Job } from '../../../src/core/model/job.ts';
import { Redacted } from '../../../src/core/model/redacted.ts';
import { POSTGRES_ERRORS } from '../../../src/errors/postgres.ts';
import { TcpProxy } from '../../../lab/network/tcp-proxy.ts';
import { withHint } from '../../../src/postgres/access/base/problems.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { eventually } from '../../support/real-clock.ts';

const recording = (leader: PostgresMember): Job => ({
  kind: 'recordDivergence',
  from: leader.asTarget('a'),
  cause: 'rewind',
  reason: 'a test',
  hold: false,
  mayBeAcknowledged: true,
});

const readyIn = (member: PostgresMember): readonly string[] =>
  readdirSync(join(member.options.dataDir, 'pg_wal/archive_status'))
    .filter((name) => name.endsWith('.ready'))
    .map((name) => name.slice(0, -'.ready'.length));

describe('a former primary rejoins', () => {
  const bench = new PostgresBench();
  let a: PostgresMember;
  let b: PostgresMember;
  let archive: string;

  beforeAll(async () => {
    archive = join(bench.dir, 'archive');
    mkdirSync(archive);
    if (bench.account !== undefined) chownSync(archive, bench.account.uid, bench.account.gid);
    const archive_command = `test -e ${archive}/open && cp %p ${archive}/%f`;
    const archiving = { archive_mode: 'on', archive_command, logging_collector: 'on' };
    const parameters = { ...SETTINGS.parameters, ...archiving, wal_compression: 'lz4' };
    a = await bench.primary('a', { ...SETTINGS, parameters });
    expect(await a.sql('SHOW wal_compression')).toEqual([{ wal_compression: 'lz4' }]);
    b = await bench.standby('b', a);
    await a.sql('CREATE TABLE kept (n int)', 'INSERT INTO kept VALUES (1)');
    await eventually('b has it', () =>
      b.sql('SELECT * FROM kept').then(
        ({ length }) => length === 1,
        () => false,
      ),
    );
    await b.done({ kind: 'cutOff', settings: SETTINGS });
    // After a checkpoint, the diverged WAL has a compressed image of the page.
    await a.sql('CHECKPOINT');
    await a.sql('INSERT INTO kept VALUES (666)', "DO $$BEGIN RAISE LOG 'last words'; END$$", 'SELECT pg_switch_wal()');
    await b.done({ kind: 'promote', term: 2, aboveTimeline: 1, settings: SETTINGS });
    await b.sql('INSERT INTO kept VALUES (2)');
    await b.done({ kind: 'checkpoint' });
    await a.server.kill(2_000);
    await b.server.createSlot('a', 2_000);
  });
  afterAll(() => bench.close());

  test('a rewind without a record or a clean shutdown fails and changes nothing', async () => {
    const unrecorded = await a.problem({ kind: 'rewind', from: b.asTarget('a'), settings: SETTINGS, record: 'none' });
    expect(unrecorded.code).toBe(POSTGRES_ERRORS.divergenceNotRecorded.code);
    const { recorded } = await a.done(recording(b));
    const record = recorded?.id ?? '';
    const { code, message } = await a.problem({ kind: 'rewind', from: b.asTarget('a'), settings: SETTINGS, record });
    expect(code).toBe(POSTGRES_ERRORS.rewindFailed.code);
    expect(message).toContain('must be shut down cleanly');
    expect((await a.observe()).data.kind).toBe('cluster');
  });

  test('an unreachable source is distinguished from a failed rewind', async () => {
    const record = (await a.done(recording(b))).recorded?.id ?? '';
    const from = { ...b.asTarget('a'), upstream: a.asTarget(undefined).upstream };
    const outcome = await a.run({ kind: 'rewind', from, settings: SETTINGS, record });
    expect(outcome).toMatchObject({ kind: 'failed', wasUnreached: true });
    expect((await a.observe()).data.kind).toBe('cluster');
  });

  test('a remote source that refuses counts as a failed rewind, unlike one that is down', async () => {
    const record = (await a.done(recording(b))).recorded?.id ?? '';
    const rewindTo = (source: PostgresMember) => {
      const from = { ...source.asTarget(undefined), remote: { applicationName: 'a' } };
      return a.run({ kind: 'rewind', from, settings: SETTINGS, record });
    };
    await b.sql('ALTER ROLE rewinder NOLOGIN');
    const refused = await rewindTo(b);
    await b.sql('ALTER ROLE rewinder LOGIN');
    const problem = expect.objectContaining({ code: POSTGRES_ERRORS.noRewindSource.code });
    expect(refused).toEqual({ kind: 'failed', why: expect.any(String), problem });
    expect(await rewindTo(a)).toMatchObject({ wasUnreached: true });
  });

  test('WAL that a crashed primary had not archived yet is archived before it is rewound (known failure 60)', async () => {
    const [first = ''] = readyIn(a);
    expect(first).toMatch(/^[0-9A-F]{24}$/);
    expect(readdirSync(archive)).toEqual([]);
    writeFileSync(join(archive, 'open'), '');
    await a.done({ kind: 'recoverCrash' });
    expect(readdirSync(archive)).toContain(first);
    expect(readyIn(a)).not.toContain(first);
    expect((await a.observe()).data).toMatchObject({ kind: 'cluster', control: { state: 'shut down' } });
  });

  test('as a standby it reports its own timeline, although it has the history of a newer one', async () => {
    const wal = join(a.options.dataDir, 'pg_wal');
    await a.done({ kind: 'startStandby', follow: b.asTarget('a'), settings: SETTINGS });
    await eventually('it has the history of timeline 2', () => existsSync(join(wal, '00000002.history')));
    const own = await a.standbyStatus();
    const other = await b.primaryStatus();
    expect([own.timeline, other.timeline]).toEqual([1, 2]);
    await a.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'test' });
  });

  test('it is rewound after its diverged WAL has been recorded', async () => {
    const { recorded } = await a.done(recording(b));
    expect(recorded).toMatchObject({ verdict: 'diverged', isHeld: false });
    const again = await a.done(recording(b));
    expect(again.recorded).toEqual(recorded);
    const record = (await a.server.divergences()).find(({ id }) => id === recorded?.id);
    expect(record).toMatchObject({
      member: 'a',
      leader: { member: 'b', timeline: 2 },
      timeline: 1,
      fork: { timeline: 1 },
      verdict: 'diverged',
      transactions: { committed: 1 },
      mayBeAcknowledged: true,
    });
    expect(record?.relations).toContainEqual({ name: 'postgres: public.kept', records: 1 });
    expect(record?.kept?.files).toContain('000000010000000000000003');
    expect(existsSync(join(record?.kept?.directory ?? '', '000000010000000000000003'))).toBe(true);
    const own = ['postgresql.base.conf', 'conf.d/local.conf'].map((name) => join(a.options.dataDir, name));
    mkdirSync(join(a.options.dataDir, 'conf.d'));
    for (const path of own) writeFileSync(path, "work_mem = '5MB' # by hand\n");
    await a.done({ kind: 'rewind', from: b.asTarget('a'), settings: SETTINGS, record: recorded?.id ?? '' });
    await a.done({ kind: 'startStandby', follow: b.asTarget('a'), settings: SETTINGS });
    await a.streams();
    await eventually('it has what the new primary has', async () => {
      const rows = await a.sql('SELECT n FROM kept ORDER BY n');
      return JSON.stringify(rows) === '[{"n":1},{"n":2}]';
    });
    expect(await a.standbyStatus()).toMatchObject({ timeline: 2, replayedAll: true });
    for (const path of own) expect(readFileSync(path, 'utf8')).toContain('by hand');
  });

  test('its log from before the crash has outlasted the rewind', () => {
    const { dataDir, stateDir } = a.options;
    const found = execFileSync('grep', ['-rl', 'LOG:  last words', dataDir, stateDir], { encoding: 'utf8' });
    expect(found).toContain(`${stateDir}/logs-before-rewind-`);
  });

  test('a directory whose rewind lost its source is never started, and is set aside intact (known failure 64)', async () => {
    await a.done({ kind: 'cutOff', settings: SETTINGS });
    await a.done({ kind: 'promote', term: 3, aboveTimeline: 2, settings: SETTINGS });
    await a.sql('INSERT INTO kept VALUES (667)');
    await a.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'test' });
    const { recorded } = await a.done(recording(b));
    const breaking = await TcpProxy.to(b.options.port, { breakAfterBytes: 1_500_000 });
    const from = { ...b.asTarget('a'), upstream: { host: '127.0.0.1', port: breaking.port } };
    const rewinding: Job = { kind: 'rewind', from, settings: SETTINGS, record: recorded?.id ?? '' };
    const { message } = await a.problem(rewinding);
    breaking.close();
    expect(message).toContain('pg_rewind to b');
    expect(breaking.isBroken).toBe(true);
    a.restartAgent();
    expect((await a.observe()).data).toEqual({ kind: 'unfinished', work: 'rewind' });
    expect(await a.problem({ kind: 'startPrimary', settings: SETTINGS })).toEqual(
      POSTGRES_ERRORS.interruptedWork({ dataDir: a.options.dataDir, work: 'rewind' }),
    );
    await a.done({ kind: 'setAside', work: 'rewind' });
    expect((await a.observe()).data).toEqual({ kind: 'empty' });
    const aside = readdirSync(join(a.options.dataDir, '..')).filter((name) => name.startsWith('data.rewind-'));
    expect(aside).toHaveLength(1);
  });

  test('unrelated data that is set aside is not added to an older record, whose discard would delete it', async () => {
    const before = await a.server.divergences();
    expect(before.map(({ setAside }) => setAside)).toEqual(
      expect.arrayContaining([null, expect.stringContaining('data.rewind-')]),
    );
    writeFileSync(join(a.options.dataDir, 'only-copy'), 'of somebody');
    await a.done({ kind: 'setAside', work: 'diverged' });
    expect(await a.server.divergences()).toEqual(before);
  });

  test('a clone with a wrong password names the setting and leaves the directory empty', async () => {
    const other = await bench.member('other', {
      replication: { username: 'replicator', password: new Redacted('wrong') },
    });
    const { code, hint } = await other.problem({ kind: 'clone', from: b.asTarget(undefined), settings: SETTINGS });
    expect(code).toBe(POSTGRES_ERRORS.wrongPassword.code);
    expect(hint).toContain('postgresql.authentication.replication');
    expect((await other.observe()).data).toEqual({ kind: 'empty' });
  });

  test('a failed clone keeps the files that existed before it', async () => {
    const other = await bench.member('dotted');
    mkdirSync(other.options.dataDir, { mode: 0o700 });
    writeFileSync(join(other.options.dataDir, '.mine'), 'kept');
    if (bench.account !== undefined) chownSync(other.options.dataDir, bench.account.uid, bench.account.gid);
    const { code } = await other.problem({ kind: 'clone', from: b.asTarget(undefined), settings: SETTINGS });
    expect(code).toBe(POSTGRES_ERRORS.cloneDirectoryNotEmpty.code);
    expect(readFileSync(join(other.options.dataDir, '.mine'), 'utf8')).toBe('kept');
    expect((await other.observe()).data).toEqual({ kind: 'empty' });
  });

  test('a clone into a non-empty directory is refused', async () => {
    const clone = { kind: 'clone', from: a.asTarget(undefined), settings: SETTINGS } as const;
    expect((await b.problem(clone)).code).toBe(POSTGRES_ERRORS.stillRunning.code);
    await b.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'test' });
    expect((await b.problem(clone)).code).toBe(POSTGRES_ERRORS.dataDirectoryNotEmpty.code);
    await b.done({ kind: 'startPrimary', settings: SETTINGS });
  });

  test('a port that is in use is reported with the server’s log', async () => {
    const rival = await bench.member('rival', { port: b.options.port });
    await rival.done({ kind: 'bootstrap', settings: SETTINGS });
    const problem = await rival.problem({ kind: 'startPrimary', settings: SETTINGS }, { withinMs: 5_000 });
    expect(problem.code).toBe(POSTGRES_ERRORS.addressInUse.code);
    expect(problem.message).toContain('Address already in use');
    expect((await rival.observe()).lastError).toBe(withHint(problem));
    // A new clone clears the start error.
    await rival.done({ kind: 'setAside', work: 'diverged' });
    await rival.done({ kind: 'clone', from: b.asTarget(undefined), settings: SETTINGS });
    expect((await rival.observe()).lastError).toBeUndefined();
  });

  test('a wrong superuser password is reported', async () => {
    await b.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'test' });
    const stranger = await bench.member('stranger', {
      ...b.options,
      superuser: { username: 'postgres', password: new Redacted('wrong') },
    });
    const { code } = await stranger.problem({ kind: 'startPrimary', settings: SETTINGS });
    expect(code).toBe(POSTGRES_ERRORS.superuserRefused.code);
    const seen = await stranger.observe();
    expect(seen.postmaster).toBeDefined();
    expect(seen.starting).toBe(false);
    expect(seen.sql.kind === 'unknown' ? seen.sql.why : 'known').toContain('password');
    await stranger.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'test' });
  });
});

describe('two timelines with the same number and the same start', () => {
  const bench = new PostgresBench();
  let b: PostgresMember;
  let c: PostgresMember;
  const stop = { kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'a test' } as const;

  beforeAll(async () => {
    const a = await bench.primary('a');
    b = await bench.standby('b', a);
    c = await bench.standby('c', a);
    await a.sql('CREATE TABLE kept (n int)');
    // A clean shutdown waits until both standbys have all of the WAL.
    await a.done(stop);
    for (const [index, member] of [b, c].entries()) {
      await member.done({ kind: 'cutOff', settings: SETTINGS });
      await member.done({ kind: 'promote', term: 2, aboveTimeline: 1, settings: SETTINGS });
      await member.sql(`INSERT INTO kept VALUES (${index})`);
    }
    await b.done(stop);
  });
  afterAll(() => bench.close());

  test('are distinguished by their WAL, and the diverged WAL is saved', async () => {
    const { data } = await b.observe();
    expect(data).toMatchObject({ control: { state: 'shut down', checkpointTimeline: 2 } });
    expect((await c.primaryStatus()).timeline).toBe(2);
    const { recorded } = await b.done(recording(c));
    expect(recorded).toMatchObject({ verdict: 'diverged', isHeld: false });
    const file = join(b.options.stateDir, 'divergence', `${recorded?.id ?? ''}.json`);
    expect(JSON.parse(readFileSync(file, 'utf8'))).toMatchObject({
      verdict: 'diverged',
      timeline: 2,
      fork: { timeline: 1 },
      transactions: { committed: 1 },
      kept: { files: [expect.stringMatching(/^00000002/)] },
    });
  });

  test('a cold copy of the leader has not diverged, because its last record is in the leader’s WAL', async () => {
    const copied = await bench.member('copied');
    await c.done(stop);
    // -a keeps the owner.
    execFileSync('cp', ['-a', c.options.dataDir, copied.options.dataDir]);
    await c.done({ kind: 'startPrimary', settings: SETTINGS });
    await c.sql('INSERT INTO kept VALUES (3)');
    const { recorded } = await copied.done(recording(c));
    expect(recorded).toMatchObject({ verdict: 'none' });
  });
});

describe('a former primary whose diverged WAL is left only in its own archive', () => {
  const bench = new PostgresBench();
  afterAll(() => bench.close());

  test('is rewound with the restore_command that it has only as a standby', async () => {
    const archive = bench.directory('archive');
    const archiving = { archive_mode: 'on', archive_command: `cp %p ${archive}/%f`, wal_keep_size: 0 };
    const settings = { ...SETTINGS, parameters: { ...SETTINGS.parameters, ...archiving } };
    const a = await bench.member('a', { recoveryConf: { restore_command: `cp ${archive}/%f %p` } });
    await a.done({ kind: 'bootstrap', settings });
    await a.done({ kind: 'startPrimary', settings });
    const b = await bench.standby('b', a);
    await b.done({ kind: 'cutOff', settings: SETTINGS });
    await b.done({ kind: 'promote', term: 2, aboveTimeline: 1, settings: SETTINGS });
    await b.done({ kind: 'checkpoint' });
    await b.server.createSlot('a', 2_000);
    await a.sql("SELECT pg_drop_replication_slot('b')", 'CREATE TABLE discarded ()');
    const [row] = await a.sql('SELECT pg_walfile_name(pg_current_wal_lsn()) AS name');
    await eventually('the segment has left pg_wal', async () => {
      await a.sql('INSERT INTO discarded DEFAULT VALUES', 'SELECT pg_switch_wal()', 'CHECKPOINT');
      return !existsSync(join(a.options.dataDir, 'pg_wal', String(row?.['name'])));
    });
    await a.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'test' });
    await a.server.applySettings({ ...settings, syncNames: 'b' }, 2_000);
    const rewinding = { kind: 'rewind', settings, record: (await a.done(recording(b))).recorded?.id ?? '' } as const;

    const unreachable = { ...b.asTarget('a'), upstream: a.asTarget(undefined).upstream };
    expect(await a.run({ ...rewinding, from: unreachable })).toMatchObject({ wasUnreached: true });
    const conf = readFileSync(join(a.options.dataDir, 'postgresql.conf'), 'utf8');
    expect(conf).toContain("synchronous_standby_names = 'b'");

    await a.done({ ...rewinding, from: b.asTarget('a') });
    await a.done({ kind: 'startStandby', follow: b.asTarget('a'), settings });
    await a.streams();
    expect(await a.sql("SELECT to_regclass('discarded') AS found")).toEqual([{ found: null }]);
  });
});
