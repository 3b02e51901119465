// The checks of volumes, collations, libraries and logins, against a real server.
import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync, readdirSync, renameSync, rmdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { loginRepair } from '../../../src/api/switchover/login-repair.ts';
import type { LoginTarget } from '../../../src/core/model/fitness.ts';
import { CompatibilityWatch } from '../../../src/postgres/observe/fitness/compatibility-watch.ts';
import { LoginWatch } from '../../../src/postgres/observe/fitness/login-watch.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { binDirOf } from '../../support/postgres-versions.ts';

const START = { kind: 'startPrimary', settings: SETTINGS } as const;
const STOP = { kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'test' } as const;
const CRASH = { ...STOP, mode: 'immediate' } as const;

/** Leaves an empty directory in its place. Returns the function that undoes it. */
function hide(path: string): () => void {
  renameSync(path, `${path}.away`);
  mkdirSync(path);
  return () => {
    rmdirSync(path);
    renameSync(`${path}.away`, path);
  };
}

for (const version of [13, 15, 18])
  describe.skipIf(binDirOf(version) === undefined)(`PostgreSQL ${version}`, () => {
    let bench: PostgresBench;
    let a: PostgresMember;
    const value = async (sql: string): Promise<string> => String(Object.values((await a.sql(sql))[0] ?? {})[0]);
    const tablespace = async (name: string, path = bench.directory(name)) => {
      await a.sql(`CREATE TABLESPACE ${name} LOCATION '${path}'`);
      const oid = await value(`SELECT oid FROM pg_tablespace WHERE spcname = '${name}'`);
      return { path, link: join(a.options.dataDir, 'pg_tblspc', oid), files: join(path, readdirSync(path)[0] ?? '') };
    };
    const restart = async (): Promise<void> => {
      await a.done(STOP);
      await a.done(START);
    };
    const crash = async (): Promise<void> => {
      await a.done(CRASH);
      a.restartAgent();
    };
    const target = (purpose: LoginTarget['purpose']): LoginTarget => ({
      purpose,
      server: 'a',
      address: { host: '127.0.0.1', port: a.options.port },
    });

    beforeAll(async () => {
      bench = new PostgresBench();
      const initdbOptions = ['--no-sync', '--encoding=UTF8', '--locale=C', `--waldir=${bench.directory('wal')}`];
      a = await bench.member('a', { binDir: binDirOf(version), initdbOptions });
      await a.done({ kind: 'bootstrap', settings: SETTINGS });
      await a.done(START);
    });
    afterAll(() => bench.close());

    test('does not start without a tablespace or the WAL, and has every row once they are back', async () => {
      const { path } = await tablespace('big');
      await a.sql(
        'CREATE TABLE t TABLESPACE big AS SELECT generate_series(1, 999)',
        'CHECKPOINT',
        'INSERT INTO t VALUES (0)',
      );
      await crash();
      for (const volume of [path, join(bench.dir, 'wal')]) {
        const restore = hide(volume);
        expect(await a.problem(START)).toMatchObject({ code: 'KN8230', message: expect.stringContaining(volume) });
        restore();
      }
      await a.done(START);
      expect(await value('SELECT count(*) FROM t')).toBe('1000');
    });

    test('starts after a crash that interrupted the creation or the removal of a tablespace', async () => {
      const dropped = await tablespace('dropped');
      await a.sql('CREATE TABLE d (n int) TABLESPACE dropped');
      await restart();
      await a.sql('DROP TABLE d', 'DROP TABLESPACE dropped');
      const created = await tablespace('created');
      await crash();
      symlinkSync(dropped.path, dropped.link);
      rmdirSync(created.files);
      await a.done(START);
      await a.sql('CREATE TABLE c AS SELECT 1', 'ALTER TABLE c SET TABLESPACE created');
      expect(await value('SELECT count(*) FROM c')).toBe('1');
    });

    test('finds a missing library and another collation version, and nothing on a matching host', async () => {
      const watch = new CompatibilityWatch(a.options, () => undefined);
      const found = async (): Promise<readonly string[]> =>
        watch.check().then(() => watch.concerns.map(({ kind }) => kind));
      const library = join(bench.directory('lib'), 'own.so');
      const original = `${await value(`SELECT setting FROM pg_config WHERE name = 'PKGLIBDIR'`)}/citext.so`;
      await a.sql('CREATE EXTENSION citext', `UPDATE pg_collation SET collversion = '1' WHERE collname = 'de-x-icu'`);
      expect(await found()).toEqual([]);
      await a.sql(`UPDATE pg_proc SET probin = '${library}' WHERE proname = 'citext_eq'`);
      expect(await found()).toEqual(['library']);
      copyFileSync(original, library);
      expect(await found()).toEqual([]);
      // Not every build has ICU.
      if ((await a.sql(`SELECT FROM pg_collation WHERE collname = 'de-x-icu'`)).length === 0) return;
      await a.sql('DROP EXTENSION citext', 'CREATE TABLE names (name text COLLATE "de-x-icu")');
      // 50,000 dependencies on another collation must not make the check time out.
      const columns = Array.from({ length: 1000 }, (_, n) => `c${n} text COLLATE "fr-x-icu"`).join();
      await a.sql(...Array.from({ length: 50 }, (_, n) => `CREATE TABLE wide${n} (${columns})`), 'ANALYZE pg_depend');
      expect(await found()).toEqual(['collation']);
    });

    test.each([
      ['replication', 'password', `ALTER ROLE replicator PASSWORD 'other' VALID UNTIL '2001-01-01'`],
      ['replication', 'role', 'ALTER ROLE replicator NOREPLICATION'],
      ['rewind', 'role', 'ALTER ROLE rewinder NOLOGIN'],
      ['rewind', 'connect', 'REVOKE CONNECT ON DATABASE postgres FROM PUBLIC'],
      ['rewind', 'functions', 'REVOKE EXECUTE ON FUNCTION pg_stat_file(text, boolean) FROM rewinder'],
    ] as const)('the printed command repairs a %s login (%s) while commits wait', async (purpose, cause, damage) => {
      const { port, superuser, replication } = a.options;
      const watch = new LoginWatch(a.options, () => undefined);
      await a.sql(damage, "ALTER SYSTEM SET synchronous_standby_names = 'b'", 'SELECT pg_reload_conf()');
      onTestFinished(
        async () => void (await a.sql('ALTER SYSTEM RESET synchronous_standby_names', 'SELECT pg_reload_conf()')),
      );
      expect(await watch.tryNow([target(purpose)])).toMatchObject([{ cause }]);
      expect(watch.refused).toEqual([]);
      await watch.tryNow([target(purpose)]);
      const [command = ''] = watch.refused.map((login) => loginRepair('b', login).command);
      const login = {
        PGHOST: '127.0.0.1',
        PGPORT: String(port),
        PGUSER: 'postgres',
        PGPASSWORD: superuser.password?.reveal(),
      };
      // Without a terminal, psql reads the new password from its standard input.
      const input = cause === 'password' ? `${replication.password?.reveal()}\n`.repeat(2) : '';
      execFileSync('setsid', ['-w', 'sh', '-c', command], {
        env: { ...process.env, ...login },
        input,
        stdio: 'pipe',
        timeout: 20_000,
      });
      expect(await watch.tryNow([target(purpose)])).toEqual([]);
      expect(watch.refused).toEqual([]);
    });

    test('a lack of connections is no refusal', async () => {
      await a.sql('ALTER ROLE rewinder CONNECTION LIMIT 0');
      expect(await new LoginWatch(a.options, () => undefined).tryNow([target('rewind')])).toEqual([]);
    });

    test.skipIf(process.getuid?.() !== 0)('clones nothing onto a bare mount point, but onto a new disk', async () => {
      const path = bench.directory('mounted');
      const mount = (): unknown =>
        execFileSync('mount', ['-t', 'tmpfs', '-o', `uid=${bench.account?.uid}`, 'none', path]);
      const unmount = (): void => void execFileSync('umount', ['-l', path]);
      mount();
      onTestFinished(unmount);
      await tablespace('mounted', path);
      await restart();
      await a.done(STOP);
      unmount();
      expect(await a.server.reinitializeObstacle()).toContain('KN8230');
      rmSync(a.options.dataDir, { recursive: true });
      expect(await a.problem({ kind: 'clone', from: a.asTarget(undefined), settings: SETTINGS })).toMatchObject({
        code: 'KN8230',
      });
      mount();
      expect(await a.server.reinitializeObstacle()).toBeUndefined();
    });
  });
