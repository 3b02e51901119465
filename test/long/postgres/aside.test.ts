// Setting data aside with tablespaces, mount points and interrupted clones.
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { POSTGRES_ERRORS } from '../../../src/errors/postgres.ts';
import { removeAside } from '../../../src/postgres/access/data/linked-directories.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { eventually } from '../../support/real-clock.ts';

/** Why mounting is impossible here, or undefined if it works. */
function mountsRefused(): string | undefined {
  if (userInfo().uid !== 0) return 'not root';
  const dir = join(tmpdir(), `kornak-mount-${process.pid}`);
  try {
    mkdirSync(dir);
    execFileSync('mount', ['--bind', dir, dir], { stdio: 'pipe' });
    execFileSync('umount', [dir], { stdio: 'pipe' });
    return undefined;
  } catch (error) {
    return `mounting is not permitted: ${String(error).split('\n')[0]}`;
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

const refused = mountsRefused();
if (refused !== undefined) process.stderr.write(`mount points are not tried: ${refused}\n`);

describe('setting data aside', () => {
  const bench = new PostgresBench();
  const mounted: string[] = [];
  let a: PostgresMember;
  let b: PostgresMember;
  let space: string;

  const directory = (name: string): string => {
    const path = join(bench.dir, name);
    mkdirSync(path, { mode: 0o700 });
    if (bench.account !== undefined) chownSync(path, bench.account.uid, bench.account.gid);
    return path;
  };
  /** Bind-mounts a directory onto itself. It stays on its parent's device, but cannot be renamed. */
  const mount = (path: string): void => {
    execFileSync('mount', ['--bind', path, path], { stdio: 'pipe' });
    mounted.push(path);
  };
  const asideOf = (member: PostgresMember): readonly string[] =>
    readdirSync(join(member.options.dataDir, '..')).filter((name) => name.startsWith('data.'));
  /** The names have one-second resolution, and the tests run faster than that. */
  const clear = async (): Promise<void> => {
    for (const name of asideOf(b)) await removeAside(join(homeOf('b'), name));
  };
  const homeOf = (name: string): string => join(bench.dir, name);
  const copy = () => ({ kind: 'clone', from: a.asTarget(undefined), settings: SETTINGS }) as const;

  beforeAll(async () => {
    a = await bench.primary('a');
    const spaces = directory('spaces');
    const source = directory('spaces/a');
    space = join(spaces, 'b');
    await a.sql(
      `CREATE TABLESPACE elsewhere LOCATION '${source}'`,
      'CREATE TABLE there (n int) TABLESPACE elsewhere',
      'INSERT INTO there VALUES (1)',
    );
    b = await bench.member('b', {
      basebackupOptions: ['--no-sync', `--tablespace-mapping=${source}=${space}`],
    });
  });
  afterAll(async () => {
    for (const path of mounted) execFileSync('umount', ['-l', path], { stdio: 'pipe' });
    await bench.close();
  });

  test('moves the tablespaces too, so that the member can be cloned repeatedly (known failure 76)', async () => {
    for (const work of ['diverged', 'rewind'] as const) {
      await b.done(copy());
      await b.done({ kind: 'startStandby', follow: a.asTarget(undefined), settings: SETTINGS });
      await b.streams();
      expect(await b.sql('SELECT n FROM there')).toEqual([{ n: 1 }]);
      await b.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'test' });
      await b.done({ kind: 'setAside', work });
      expect(readdirSync(space)).toEqual([]);
      expect(asideOf(b).filter((name) => name.startsWith(`data.${work}-`))).toHaveLength(1);
    }
    // The old directory is complete: its link points to its own tablespace.
    const links = join(homeOf('b'), asideOf(b)[0] ?? '', 'pg_tblspc');
    const target = readlinkSync(join(links, readdirSync(links)[0] ?? ''));
    expect(target.startsWith(`${space}.diverged-`)).toBe(true);
    expect(readdirSync(target)[0]).toMatch(/^PG_15_/);
  });

  test('keeps the data if no divergence record shows that its WAL was saved', async () => {
    await clear();
    await b.done(copy());
    await b.done({ kind: 'setAside', work: 'diverged', remove: true });
    expect(asideOf(b).filter((name) => name.startsWith('data.diverged-'))).toHaveLength(1);
  });

  test('deletes the data and its tablespaces if the leader has all of its WAL', async () => {
    await clear();
    await b.done(copy());
    await b.done({ kind: 'startStandby', follow: a.asTarget(undefined), settings: SETTINGS });
    await b.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'test' });
    const { recorded } = await b.done({
      kind: 'recordDivergence',
      from: a.asTarget(undefined),
      cause: 'reinitialize',
      reason: 'test',
      hold: false,
      mayBeAcknowledged: false,
    });
    await b.done({ kind: 'setAside', work: 'diverged', record: recorded?.id, remove: true });
    expect(asideOf(b).filter((name) => name.startsWith('data.diverged-'))).toEqual([]);
    expect([readdirSync(b.options.dataDir), readdirSync(space)]).toEqual([[], []]);
  });

  test('leaves the data and its tablespaces in place if any part cannot be moved', async () => {
    await b.done(copy());
    const spaces = join(space, '..');
    const beside = `${b.options.dataDir}.diverged-`;
    const clock = { ...b.options.clock, wallAt: () => '2030-01-01T00:00:00.000+00:00' };
    const other = await bench.member('other', { ...b.options, memberName: 'other', clock });
    // The destination name is already taken.
    const taken = `${beside}2030-01-01T000000`;
    await clear();
    mkdirSync(taken);
    writeFileSync(join(taken, 'not ours'), '');
    const { code } = await other.problem({ kind: 'setAside', work: 'diverged' });
    expect(code).toBe(POSTGRES_ERRORS.moveFailed.code);
    expect(readdirSync(space)[0]).toMatch(/^PG_15_/);
    expect(readdirSync(spaces).filter((name) => name.includes('2030'))).toEqual([]);
    expect((await b.observe()).data.kind).toBe('cluster');
    rmSync(taken, { recursive: true });
    await b.done({ kind: 'setAside', work: 'diverged' });
    await clear();
  });

  test('cleans a tablespace that an interrupted clone filled before creating its link (known failure 76)', async () => {
    await b.done(copy());
    // Simulates an agent and its pg_basebackup that died while copying the tablespace, which comes first.
    rmSync(join(b.options.dataDir, 'pg_tblspc'), { recursive: true });
    rmSync(join(b.options.dataDir, 'global/pg_control'));
    writeFileSync(join(b.options.stateDir, 'unfinished'), 'clone\n');
    writeFileSync(join(b.options.stateDir, 'clone-tablespaces'), space);
    await b.done({ kind: 'setAside', work: 'clone' });
    expect(readdirSync(space)).toEqual([]);
    await b.done(copy());
    expect(existsSync(join(b.options.stateDir, 'clone-tablespaces'))).toBe(false);
    await b.done({ kind: 'setAside', work: 'diverged' });
    await clear();
  });

  test('cleans a tablespace if the agent died after clearing only the data directory', async () => {
    mkdirSync(join(space, 'PG_15_half'));
    writeFileSync(join(b.options.stateDir, 'unfinished'), 'clone\n');
    writeFileSync(join(b.options.stateDir, 'clone-tablespaces'), space);
    await b.done(copy());
    expect(readdirSync(space)).not.toContain('PG_15_half');
    await b.done({ kind: 'setAside', work: 'diverged' });
    await clear();
  });

  test.each([
    ['host', '127.0.0.1'],
    ['list', '127.0.0.2,127.0.0.1'],
  ])('a clone from a %s that times out removes its files from a tablespace', async (name, host) => {
    const slow = await bench.member(name, { basebackupOptions: [...b.options.basebackupOptions, '--max-rate=32'] });
    const from = { ...copy().from, upstream: { ...copy().from.upstream, host } };
    const cut = slow.run({ ...copy(), from }, { withinMs: 4_000 });
    await eventually('the tablespace is being filled', () => existsSync(space) && readdirSync(space).length > 0);
    expect(readFileSync(join(slow.options.stateDir, 'clone-tablespaces'), 'utf8')).toBe(space);
    expect(readFileSync(join(slow.options.stateDir, 'clone-entries.json'), 'utf8')).toContain('"PG_VERSION"');
    expect(await cut).toMatchObject({ kind: 'failed' });
    expect(readdirSync(space)).toEqual([]);
    expect((await slow.observe()).data).toEqual({ kind: 'empty' });
  });

  test('existing files in a tablespace directory are kept, and the error names the directory', async () => {
    writeFileSync(join(space, 'precious'), 'kept');
    const { code, hint } = await b.problem(copy());
    expect(code).toBe(POSTGRES_ERRORS.cloneDirectoryNotEmpty.code);
    expect(hint).toContain(space);
    expect(readdirSync(space)).toEqual(['precious']);
    expect((await b.observe()).data).toEqual({ kind: 'empty' });
    rmSync(join(space, 'precious'));
  });

  test('a tablespace that outlived its data directory is moved away for the next clone', async () => {
    await b.done(copy());
    await b.done({ kind: 'startStandby', follow: a.asTarget(undefined), settings: SETTINGS });
    await b.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'test' });
    rmSync(b.options.dataDir, { recursive: true });
    await b.done(copy());
    expect(readdirSync(join(space, '..')).filter((name) => name.startsWith('b.stale-'))).toHaveLength(1);
  });

  describe.skipIf(refused !== undefined)(`on mount points (${refused ?? 'bind mounts'})`, () => {
    let m: PostgresMember;

    test('data that cannot be moved and may be the only copy stays in place', async () => {
      directory('m');
      chmodSync(homeOf('m'), 0o755);
      mkdirSync(join(homeOf('m'), 'data'), { mode: 0o700 });
      if (bench.account !== undefined) chownSync(join(homeOf('m'), 'data'), bench.account.uid, bench.account.gid);
      mount(join(homeOf('m'), 'data'));
      rmSync(space, { recursive: true });
      const { basebackupOptions } = b.options;
      m = await bench.member('m', { basebackupOptions });
      await m.done(copy());
      // Too large to copy, and no record says that the leader has it all.
      const large = join(m.options.dataDir, 'large');
      writeFileSync(large, '');
      truncateSync(large, 1024 ** 3);
      const before = readdirSync(m.options.dataDir).toSorted();
      const { code, message } = await m.problem({ kind: 'setAside', work: 'diverged' });
      expect(code).toBe(POSTGRES_ERRORS.noRoomToKeep.code);
      expect(message).toContain(m.options.dataDir);
      expect(readdirSync(m.options.dataDir).toSorted()).toEqual(before);
      expect(readdirSync(space)[0]).toMatch(/^PG_15_/);
      // The files of an interrupted clone are deleted in place; those of a rewind are not.
      writeFileSync(join(m.options.stateDir, 'unfinished'), 'rewind\n');
      expect((await m.problem({ kind: 'setAside', work: 'rewind' })).code).toBe(POSTGRES_ERRORS.noRoomToKeep.code);
      writeFileSync(join(m.options.stateDir, 'unfinished'), 'clone\n');
      writeFileSync(join(m.options.stateDir, 'clone-tablespaces'), space);
      // With pg_control, which a clone writes last, the files may be a backup that was restored by hand.
      expect((await m.problem({ kind: 'setAside', work: 'clone' })).code).toBe(POSTGRES_ERRORS.noRoomToKeep.code);
      rmSync(join(m.options.dataDir, 'global/pg_control'));
      // Neither is a file deleted that no clone writes. A small one is copied to the state directory.
      expect((await m.problem({ kind: 'setAside', work: 'clone' })).code).toBe(
        POSTGRES_ERRORS.unknownFilesTooLarge.code,
      );
      renameSync(large, join(m.options.dataDir, 'base/large'));
      writeFileSync(join(m.options.dataDir, 'notes.txt'), '');
      await m.done({ kind: 'setAside', work: 'clone' });
      const kept = join(m.options.stateDir, 'set-aside');
      expect(readdirSync(kept).flatMap((name) => readdirSync(join(kept, name)))).toEqual(['notes.txt']);
      expect((await m.observe()).data).toEqual({ kind: 'empty' });
      await m.done(copy());
      await m.done({ kind: 'startStandby', follow: a.asTarget(undefined), settings: SETTINGS });
      await m.streams();
    });

    test('diverged WAL that is too large to save holds the rewind until an operator discards it', async () => {
      const { options } = m;
      await m.done({ kind: 'cutOff', settings: SETTINGS });
      await m.done({ kind: 'promote', term: 2, aboveTimeline: 1, settings: SETTINGS });
      await m.sql('INSERT INTO there VALUES (666)');
      await m.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'test' });
      // A tenth of this volume is less than one WAL segment.
      const owner = bench.account === undefined ? '' : `,uid=${bench.account.uid},gid=${bench.account.gid}`;
      execFileSync('mount', ['-t', 'tmpfs', '-o', `size=64m,mode=700${owner}`, 'tmpfs', options.stateDir]);
      mounted.push(options.stateDir);
      const recording = {
        kind: 'recordDivergence',
        from: a.asTarget(undefined),
        cause: 'rewind',
        reason: 'a test',
        hold: true,
        mayBeAcknowledged: true,
      } as const;
      const { recorded } = await m.done(recording);
      expect(recorded).toMatchObject({ verdict: 'diverged', isHeld: true });
      const held = await m.server.divergences();
      expect(held).toMatchObject([{ id: recorded?.id, state: 'held', kept: null }]);
      expect((await m.done(recording)).recorded).toEqual(recorded);

      await m.server.discardDivergence(recorded?.id ?? '');
      expect((await m.done(recording)).recorded).toEqual({ ...recorded, isHeld: false });
      const from = a.asTarget(undefined);
      await m.done({ kind: 'rewind', from, settings: SETTINGS, record: recorded?.id ?? '' });
      await m.done({ kind: 'startStandby', follow: from, settings: SETTINGS });
      await m.streams();
      expect(await m.sql('SELECT n FROM there')).toEqual([{ n: 1 }]);
    });
  });
});
