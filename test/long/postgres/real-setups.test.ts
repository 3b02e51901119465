// Users' programs, directory layouts and log settings as they are found in production.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { ServerSettings } from '../../../src/core/model/job.ts';
import type { ReplicaMethod } from '../../../src/core/model/user-programs.ts';
import { POSTGRES_ERRORS } from '../../../src/errors/postgres.ts';
import { loopDisksRefused } from '../../../lab/faults/loop-disk.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { eventually } from '../../support/real-clock.ts';

const STOP = { kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'a test' } as const;
const ASIDE = { kind: 'setAside', work: 'diverged' } as const;
const PATIENT = { timeout: 30_000 };

const bench = new PostgresBench();
const mounts: string[] = [];
let leader: PostgresMember;
let cold: string;
let archive: string;

const withParameters = (parameters: Record<string, string>): ServerSettings => ({
  ...SETTINGS,
  parameters: { ...SETTINGS.parameters, ...parameters },
});
const leaderSettings = () =>
  withParameters({ archive_mode: 'on', archive_command: `cp %p ${archive}/%f`, wal_keep_size: '16MB' });
const clone = () => ({ kind: 'clone', from: leader.asTarget(undefined), settings: SETTINGS }) as const;
const dataDirOf = (name: string): string => join(bench.dir, name, 'data');
const shell = (script: string, name: string): readonly string[] => ['/bin/sh', '-ec', script, 'sh', dataDirOf(name)];
const method = (script: string, name: string): ReplicaMethod => ({
  name,
  words: shell(script, name),
  extras: [],
  withParams: false,
  needsNoLeader: true,
});
const copiesOf = (name: string): readonly string[] =>
  readdirSync(join(bench.dir, name)).filter((entry) => entry.startsWith('data.'));

async function stream(member: PostgresMember, settings = SETTINGS): Promise<void> {
  await member.done({ kind: 'startStandby', follow: leader.asTarget(undefined), settings });
  await member.streams();
}

beforeAll(async () => {
  archive = bench.directory('archive');
  leader = await bench.primary('leader', leaderSettings());
  await leader.done(STOP);
  cold = join(bench.dir, 'cold');
  execFileSync('cp', ['-a', leader.options.dataDir, cold]);
  await leader.done({ kind: 'startPrimary', settings: leaderSettings() });
});

afterAll(async () => {
  for (const path of mounts) execFileSync('umount', ['-l', path]);
  await bench.close();
});

describe('a restore', () => {
  const restore = () =>
    `cp -a ${cold} "$1"; cd "$1"; touch recovery.signal
     echo "restore_command = 'cp ${archive}/%f %p'" >> postgresql.conf
     echo "recovery_target_name = 'intact'" >> postgresql.auto.conf`;

  beforeAll(async () => {
    await leader.sql('CREATE TABLE orders ()', "SELECT pg_create_restore_point('intact')", 'DROP TABLE orders');
    const [row] = await leader.sql('SELECT pg_walfile_name(pg_switch_wal()) AS name');
    await eventually('the WAL is archived', () => existsSync(join(archive, String(row?.['name']))));
  });

  test('by a bootstrap method stops at the program’s target, with the member’s settings', async () => {
    const words = shell(restore(), 'restored');
    const recoveryConf = { recovery_target_timeline: 'latest' };
    const member = await bench.member('restored', {
      bootstrapMethod: { name: 'pitr', words, extras: [], withParams: false, keepsRecoveryConf: true, recoveryConf },
    });
    const own = bench.directory('own-archive');
    const settings = withParameters({ log_line_prefix: 'mine ', archive_mode: 'on', archive_command: `cp %p ${own}` });
    await member.done({ kind: 'bootstrap', settings }, { withinMs: 60_000 });
    const log = readFileSync(join(member.options.stateDir, 'postgres.log'), 'utf8');
    expect(log).toContain('mine LOG:  recovery stopping at restore point');
    await member.done({ kind: 'startPrimary', settings });
    expect(await member.sql('TABLE orders')).toEqual([]);
    await expect.poll(() => readdirSync(own), PATIENT).toContain('00000002.history');
    await member.done(STOP);
  });

  test('by hand is not started, and its target stays in place', async () => {
    const member = await bench.member('by-hand');
    execFileSync('/bin/sh', shell(restore(), 'by-hand').slice(1));
    for (const job of [
      { kind: 'startStandby', follow: undefined, settings: SETTINGS },
      { kind: 'startPrimary', settings: SETTINGS },
      { kind: 'recoverCrash' },
    ] as const)
      expect(await member.problem(job)).toMatchObject({
        code: POSTGRES_ERRORS.pendingRestore.code,
        message: expect.stringContaining("recovery_target_name = 'intact'") as string,
      });
    expect(await member.server.applySettings(SETTINGS, 5_000)).toMatchObject({ kind: 'failed' });
    expect(readdirSync(dataDirOf('by-hand')).filter((name) => name.endsWith('.signal'))).toEqual(['recovery.signal']);
  });
});

describe('users’ programs', () => {
  test('post_bootstrap reaches the configured port, while the member is not yet seen as a primary', async () => {
    const gate = join(bench.directory('gate'), 'waiting');
    const script = `psql -Xw -h localhost -U postgres -c 'CREATE TABLE made ()'; touch ${gate}
      while [ -e ${gate} ]; do sleep 0.1; done`;
    const member = await bench.member('post', { postBootstrap: shell(script, 'post') });
    vi.stubEnv('PGPORT', String(member.options.port));
    onTestFinished(() => void vi.unstubAllEnvs());
    const made = member.done({ kind: 'bootstrap', settings: SETTINGS }, { withinMs: 60_000 });
    await expect.poll(() => existsSync(gate), PATIENT).toBe(true);
    expect((await member.observe()).sql.kind).toBe('unknown');
    rmSync(gate);
    await made;
    expect((await member.observe()).sql.kind).toBe('seen');
  });

  test('the roles are created even if post_bootstrap locks the agent out', async () => {
    const member = await bench.member('locked', {
      postBootstrap: shell(`psql -Xw "$2" -c 'ALTER ROLE postgres NOLOGIN'`, 'post'),
    });
    await member.done({ kind: 'bootstrap', settings: SETTINGS }, { withinMs: 60_000 });
    await member.done({ kind: 'startPrimary', settings: SETTINGS });
    expect(await member.sql('SELECT FROM pg_roles WHERE rolreplication AND NOT rolsuper')).toHaveLength(1);
  });

  test('archive_command gets the agent’s variables, also when the agent runs it in the data directory', async () => {
    vi.stubEnv('PGDATA', dataDirOf('archiving'));
    onTestFinished(() => void vi.unstubAllEnvs());
    const settings = withParameters({ archive_mode: 'on', archive_command: 'cp "$PGDATA/%p" ../wal/%f' });
    const member = await bench.primary('archiving', settings);
    const [row] = await member.sql('CREATE TABLE t ()', 'SELECT pg_walfile_name(pg_switch_wal()) AS name');
    await member.done({ ...STOP, mode: 'immediate' });
    const wal = bench.directory('archiving/wal');
    await member.done({ kind: 'recoverCrash' });
    expect(readdirSync(wal)).toContain(row?.['name']);
  });

  test('a replica method finds no data directory, at first and after a reinit', async () => {
    const script = `mkdir -m 755 "$1"; cp -R ${cold}/. "$1"`;
    const member = await bench.member('tree', { replicaMethods: [method(script, 'tree')] });
    await member.done(clone());
    await member.done(ASIDE);
    await member.done(clone());
    await member.done({ kind: 'startStandby', follow: undefined, settings: SETTINGS });
    await member.done(STOP);
  });

  test.each([
    ['version', 'echo 11 > "$1/PG_VERSION"', {}, 'PostgreSQL 11'],
    ['cluster', ':', { systemId: '7000000000000000001' }, 'not 7000000000000000001'],
  ])('a method fails if it restores another %s', async (name, change, demand, detail) => {
    const member = await bench.member(name, {
      replicaMethods: [method(`cp -aT ${cold} "$1"; touch "$1/stale"; ${change}`, name), 'basebackup'],
    });
    const { code, message } = await member.problem({ ...clone(), ...demand, from: undefined });
    expect([code, message]).toEqual([POSTGRES_ERRORS.methodLeftOtherData.code, expect.stringContaining(detail)]);
    await member.done({ ...clone(), ...demand });
    expect(existsSync(join(dataDirOf(name), 'stale'))).toBe(false);
  });

  test('a keep_data method finds the old files, which are set aside only when another method takes over', async () => {
    const delta = { ...method('test -e "$1/old"; test ! -e "$1/fail"', 'delta'), keepsData: true } as const;
    const member = await bench.member('delta', { replicaMethods: [delta, 'basebackup'] });
    await member.done(clone());
    writeFileSync(join(dataDirOf('delta'), 'old'), '');
    await member.done(ASIDE);
    member.restartAgent();
    expect((await member.observe()).data).toEqual({ kind: 'empty' });
    await member.done(clone());
    expect(copiesOf('delta')).toEqual([]);
    writeFileSync(join(dataDirOf('delta'), 'fail'), '');
    await member.done(ASIDE);
    await member.done(clone());
    expect(copiesOf('delta').map((name) => existsSync(join(bench.dir, 'delta', name, 'old')))).toEqual([true]);
    expect(existsSync(join(dataDirOf('delta'), 'old'))).toBe(false);
  });
});

describe('directory layouts', () => {
  test('an old WAL directory is moved away, unless a running server uses it', async () => {
    const wal = join(bench.directory('wal-disk'), 'wal');
    const options = { basebackupOptions: ['--no-sync', `--waldir=${wal}`] };
    const member = await bench.member('lost', options);
    await member.done(clone());
    await stream(member);
    const rival = await bench.member('rival', options);
    expect(await rival.problem(clone())).toEqual(
      POSTGRES_ERRORS.directoryInUse({ path: wal, dataDir: dataDirOf('lost') }),
    );
    await member.done(STOP);
    rmSync(dataDirOf('lost'), { recursive: true });
    await member.done(clone());
    expect(readdirSync(join(wal, '..'))).toEqual(['wal', expect.stringMatching(/^wal\.stale-/)]);
  });

  test('the limit on old copies is reported before the server is stopped', async () => {
    const member = await bench.member('crowded');
    await member.done(clone());
    expect(await member.server.reinitializeObstacle()).toBeUndefined();
    for (const day of [1, 2, 3]) mkdirSync(`${dataDirOf('crowded')}.diverged-2030-01-0${day}T000000`);
    expect(await member.server.reinitializeObstacle()).toContain(POSTGRES_ERRORS.tooManySetAside.code);
  });

  describe.skipIf(loopDisksRefused() !== undefined)('on new volumes that belong to root', () => {
    const volume = (path: string): void => {
      mkdirSync(join(path, 'lost+found'), { recursive: true, mode: 0o755 });
      execFileSync('mount', ['--bind', path, path]);
      mounts.push(path);
    };

    test('a cluster is created', async () => {
      const wal = join(bench.dir, 'first-wal');
      const member = await bench.member('first', { initdbOptions: ['--no-sync', `--waldir=${wal}`] });
      for (const path of [dataDirOf('first'), wal]) volume(path);
      await member.done({ kind: 'bootstrap', settings: SETTINGS });
      expect((await member.observe()).data.kind).toBe('cluster');
    });

    test('a replica is cloned again; its old data is copied if small, and deleted if the leader has it', async () => {
      const wal = join(bench.dir, 'second-wal');
      const member = await bench.member('second', { basebackupOptions: ['--no-sync', `--waldir=${wal}`] });
      for (const path of [dataDirOf('second'), wal]) volume(path);
      const kept = join(member.options.stateDir, 'set-aside');
      const reinitialize = async (): Promise<string> => {
        await stream(member);
        await member.done(STOP);
        const facts = { cause: 'reinitialize', reason: 'a test', hold: false, mayBeAcknowledged: true } as const;
        const { recorded } = await member.done({ kind: 'recordDivergence', from: clone().from, ...facts });
        await member.done({ ...ASIDE, record: recorded?.id });
        await member.done(clone());
        return recorded?.id ?? '';
      };
      await member.done(clone());
      const id = await reinitialize();
      const [record] = await member.server.divergences();
      expect(readdirSync(join(record?.setAside ?? '', 'pg_wal'))).toContain('archive_status');
      expect(readdirSync(kept)).toHaveLength(2);
      await member.server.discardDivergence(id);
      expect(readdirSync(kept)).toEqual([]);
      const large = join(dataDirOf('second'), 'large');
      writeFileSync(large, '');
      truncateSync(large, 1024 ** 3);
      await reinitialize();
      expect([existsSync(large), readdirSync(kept)]).toEqual([false, []]);
    });
  });
});

describe('a standby that logs nothing', () => {
  const silent = withParameters({ log_min_messages: 'panic' });
  const troubleOf = async (member: PostgresMember) => (await member.observe()).trouble?.kind;
  const removeWal = async (): Promise<void> => {
    for (const name of ['a', 'b', 'c', 'd']) {
      await leader.sql(`SELECT pg_create_restore_point('${name}')`);
      const [row] = await leader.sql('SELECT pg_walfile_name(pg_switch_wal()) AS name');
      await expect.poll(() => readdirSync(archive), PATIENT).toContain(row?.['name']);
      await leader.sql('CHECKPOINT');
    }
  };

  test('is found to lack WAL that its upstream has removed', async () => {
    const member = await bench.member('behind');
    await member.done(clone());
    await stream(member, silent);
    await member.done(STOP);
    await removeWal();
    await member.done({ kind: 'startStandby', follow: leader.asTarget(undefined), settings: silent });
    await expect.poll(() => troubleOf(member), PATIENT).toBe('walRemoved');
    await member.done(STOP);
  });

  test('is found to lack WAL even if it never becomes consistent', async () => {
    const member = await bench.member('closed', {
      replicaMethods: [method(`cp -a ${cold} "$1"; rm "$1"/pg_wal/0*`, 'closed')],
    });
    await member.done(clone());
    await removeWal();
    await member.run(
      { kind: 'startStandby', follow: leader.asTarget(undefined), settings: silent },
      { withinMs: 2_000 },
    );
    await expect.poll(() => troubleOf(member), PATIENT).toBe('walRemoved');
    await member.done(STOP);
  });
});

test('a failed start quotes the file of the logging collector', async () => {
  const member = await bench.member('broken', {
    replicaMethods: [method(`cp -a ${cold} "$1"; rm "$1"/pg_wal/0*`, 'broken')],
  });
  await member.done(clone());
  await member.observe();
  const settings = withParameters({ logging_collector: 'on', log_destination: 'csvlog' });
  const { code, message } = await member.problem({ kind: 'startPrimary', settings });
  expect(code).toBe(POSTGRES_ERRORS.exitedAtStart.code);
  expect(message).toContain('could not locate a valid checkpoint');
  expect((await member.observe()).trouble?.kind).toBe('broken');
});
