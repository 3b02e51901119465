// Users and databases on a single real server of each version.
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Redacted } from '../../../src/core/model/redacted.ts';
import type { RunSql } from '../../../src/features/admin/roles/catalog.ts';
import { loginWarnings, restrictionColumns } from '../../../src/features/admin/cli/users/restrictions.ts';
import { type AccessChange, listUsers, planChange, runSteps } from '../../../src/features/admin/roles/change.ts';
import type { Access } from '../../../src/features/admin/roles/plan-user.ts';
import { scramVerifier } from '../../../src/postgres/access/sql/password-verifier.ts';
import { freePorts } from '../../../src/local/network/ports.ts';
import { launch, type Program } from '../../../src/local/process/launch.ts';
import { AS_POSTGRES, findServerOwner, giveTo } from '../../../src/local/process/postgres-account.ts';
import { run, runChecked } from '../../../src/local/process/run.ts';
import { until } from '../../../src/local/wait.ts';
import { withConnection } from '../../../src/postgres/access/sql/sql-connection.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { PROCESS_CLOCK } from '../../../src/system/process-clock.ts';
import { binDirOf } from '../../support/postgres-versions.ts';

const PASSWORD = String.raw`па'ро"ль \ $1 😀`;

describe.each([13, 15, 18])('PostgreSQL %i', (version) => {
  const bin = binDirOf(version) ?? '';
  let dir = '';
  let port = 0;
  let server: Program | undefined;

  const sql: RunSql = ({ timeoutMs, database = 'postgres' }, work) => {
    const deadline = deadlineIn(PROCESS_CLOCK, timeoutMs);
    return withConnection(
      { host: dir, port, database, login: { username: 'postgres' } },
      'test',
      deadline,
      (connection) => work((text, values = []) => connection.query({ text, values: [...values] }, deadline)),
    );
  };
  const asSuperuser = (text: string, database = 'postgres') =>
    sql({ timeoutMs: 20_000, database }, (query) => query(text));
  const plan = (change: AccessChange) => planChange(sql, change, ['postgres']);
  const apply = async (change: AccessChange): Promise<void> => {
    await runSteps(sql, await plan(change));
    expect(await plan(change)).toEqual([]);
  };
  const user = (name: string, database: string, access: Access): AccessChange => ({
    kind: 'create-user',
    name,
    verifier: scramVerifier(PASSWORD),
    grant: { database, access },
  });
  const isAllowed = async (name: string, database: string, text: string, password = PASSWORD): Promise<boolean> => {
    const env = {
      PGHOST: '127.0.0.1',
      PGPORT: String(port),
      PGUSER: name,
      PGDATABASE: database,
      PGPASSWORD: password,
      PGCLIENTENCODING: 'UTF8',
    };
    const { code, stderr } = await run([join(bin, 'psql'), '-Xc', text], { env });
    if (code !== 0) expect(stderr).toMatch(/permission denied|must be owner|password authentication failed/);
    return code === 0;
  };
  const refusal = (code: string) => ({ problem: { code } });

  describe.skipIf(bin === '')('if it is installed', () => {
    beforeAll(async () => {
      dir = await mkdtemp(join(tmpdir(), 'kornak-roles-'));
      giveTo(findServerOwner(), dir);
      [port = 0] = await freePorts(1);
      const options = [
        '-Upostgres',
        '-EUTF8',
        '--locale=C',
        '--no-sync',
        '--auth-local=trust',
        '--auth-host=scram-sha-256',
      ];
      await runChecked([...AS_POSTGRES, join(bin, 'initdb'), ...options, `${dir}/data`]);
      const command = [
        ...AS_POSTGRES,
        join(bin, 'postgres'),
        `-D${dir}/data`,
        `-k${dir}`,
        `-p${port}`,
        '-h127.0.0.1',
        '-F',
        '--log_statement=all',
      ];
      server = launch({ command, logFile: `${dir}/log`, orphanSignal: 'TERM' });
      await until('PostgreSQL answers', () => asSuperuser('select 1'));
    });
    afterAll(async () => {
      server?.signal('SIGINT');
      await server?.ended;
      await rm(dir, { recursive: true, force: true });
    });

    test.each(['shop', `ма"га'зин; --\\`])(
      'each kind of user of the database %s has exactly its rights',
      async (database) => {
        await apply({ kind: 'create-database', name: database });
        const levels = ['owner', 'read-write', 'read-only', 'connect'] as const;
        const nameOf = (access: Access): string => `${access} ${database}`;
        for (const access of levels) await apply(user(nameOf(access), database, access));
        const tables = 'create table t (id serial); create schema later; create table later.t (id serial)';
        expect(await isAllowed(nameOf('owner'), database, tables)).toBe(true);
        const statements = [
          'select 1',
          'table t; table later.t',
          'insert into t default values; insert into later.t default values',
          'create table u (); drop table u',
        ];
        for (const [index, access] of levels.entries()) {
          const allowed = await Promise.all(statements.map((text) => isAllowed(nameOf(access), database, text)));
          expect(allowed, access).toEqual(statements.map((_, at) => at < statements.length - index));
        }
        await apply({ kind: 'create-user', name: `other ${database}`, verifier: scramVerifier(PASSWORD) });
        expect(await isAllowed(`other ${database}`, database, 'select 1')).toBe(false);
        expect(await listUsers(sql)).toContainEqual(
          expect.objectContaining({ name: nameOf('read-only'), grants: [{ database, access: 'read-only' }] }),
        );
        for (const access of levels) await apply({ kind: 'drop-user', name: nameOf(access) });
        expect(await asSuperuser('table public.t', database)).toHaveLength(2);
      },
    );

    test('an existing database keeps its owner, and its tables become readable', async () => {
      for (const text of ['create role old login', 'create database old owner old']) await asSuperuser(text);
      await asSuperuser('create schema s authorization old create table t (id int)', 'old');
      await expect(plan(user('reader', 'old', 'read-only'))).rejects.toMatchObject(refusal('KN0707'));
      await apply({ kind: 'create-database', name: 'old' });
      await apply(user('reader', 'old', 'read-only'));
      expect(await isAllowed('reader', 'old', 'table s.t')).toBe(true);
      await expect(plan(user('boss', 'old', 'owner'))).rejects.toMatchObject(refusal('KN0708'));
      await expect(plan({ kind: 'drop-user', name: 'old' })).rejects.toMatchObject(refusal('KN0706'));
    });

    test("a dropped user's sessions end, so that no pool hands their rights to a new user of that name", async () => {
      await apply({ kind: 'create-database', name: 'pooled' });
      for (const name of ['leaves', 'stays']) await apply(user(name, 'pooled', 'owner'));
      const sessions = () =>
        asSuperuser("select usename from pg_stat_activity where datname = 'pooled' and client_addr is not null");
      const whileConnected = (username: string, work: () => Promise<void>): Promise<void> => {
        const place = {
          host: '127.0.0.1',
          port,
          database: 'pooled',
          login: { username, password: new Redacted(PASSWORD) },
        };
        return withConnection(place, 'test', deadlineIn(PROCESS_CLOCK, 60_000), work);
      };
      await whileConnected('stays', () =>
        whileConnected('leaves', async () => {
          await apply({ kind: 'drop-user', name: 'leaves' });
          await expect.poll(sessions, { timeout: 10_000 }).toEqual([{ usename: 'stays' }]);
        }),
      );
    });

    test('limits and settings are listed without secrets, and the advice lets the user log in again', async () => {
      const name = 'Shut "out"';
      const alter = (clause: string) => asSuperuser(`alter role "Shut ""out""" ${clause}`);
      const listed = async () => (await listUsers(sql)).filter((each) => each.name === name);
      await apply({ kind: 'create-user', name, verifier: scramVerifier(PASSWORD) });
      expect(restrictionColumns(await listed())).toEqual([]);
      await alter("valid until '2999-01-01 00:00Z' connection limit 5");
      expect(await listed()).toMatchObject([{ expiry: { hasPassed: false }, connectionLimit: 5 }]);
      expect((await listed()).flatMap(loginWarnings)).toEqual([]);

      await alter("valid until '2020-01-01 02:00+02' connection limit 0");
      await alter('in database postgres set search_path = reporting, "a=b"');
      for (const setting of ['pgrst.jwt_secret', 'app.token_v2', 'app.signing_key', 'app.key'])
        await alter(`set ${setting} = 'hunter2'`);
      await alter("set app.url = 'postgres://u:hunter2@h/d'");
      const [shutOut] = await listed();
      expect(shutOut?.expiry).toEqual({ at: '2020-01-01T00:00:00Z', hasPassed: true });
      expect(shutOut?.settings).toHaveLength(6);
      expect(shutOut?.settings).toContainEqual({
        name: 'search_path',
        value: 'reporting, "a=b"',
        database: 'postgres',
      });
      expect(JSON.stringify(shutOut)).not.toContain('hunter2');

      expect(await isAllowed(name, 'postgres', 'select 1')).toBe(false);
      const advice = (await listed()).flatMap(loginWarnings).filter((line) => line.endsWith(';'));
      for (const statement of advice) await asSuperuser(statement);
      expect(await isAllowed(name, 'postgres', 'select 1')).toBe(true);
      expect(restrictionColumns(await listed()).map((column) => column.name)).toEqual(['settings']);
    });

    test('a role with other rights is refused', async () => {
      for (const text of ['create role admin login createdb', 'create role taken_ro']) await asSuperuser(text);
      await apply({ kind: 'create-database', name: 'second' });
      await apply(user('clerk', 'second', 'read-only'));
      await expect(plan({ kind: 'create-user', name: 'admin' })).rejects.toMatchObject(refusal('KN0703'));
      await expect(plan(user('clerk', 'second', 'read-write'))).rejects.toMatchObject(refusal('KN0703'));
      await expect(plan(user('clerk', 'second', 'read-only'))).rejects.toMatchObject(refusal('KN0704'));
      await expect(plan({ kind: 'create-database', name: 'taken' })).rejects.toMatchObject(refusal('KN0703'));
      await expect(plan({ kind: 'drop-user', name: 'postgres' })).rejects.toMatchObject(refusal('KN0709'));
      await expect(plan({ kind: 'create-database', name: 'я'.repeat(29) })).rejects.toMatchObject(refusal('KN0701'));
    });

    test('a failed CREATE DATABASE leaves no roles behind', async () => {
      const steps = await plan({ kind: 'create-database', name: 'raced' });
      await asSuperuser('create database raced');
      await expect(runSteps(sql, steps)).rejects.toMatchObject({ code: '42P04' });
      expect(await asSuperuser(`select from pg_roles where rolname like 'raced%'`)).toEqual([]);
    });

    test('a changed password replaces the old one, and no verifier is logged', async () => {
      await apply({ kind: 'create-user', name: 'changing', verifier: scramVerifier(PASSWORD) });
      await expect(plan({ kind: 'set-password', name: 'changing', verifier: 'plain' })).rejects.toMatchObject(
        refusal('KN0702'),
      );
      await apply({ kind: 'set-password', name: 'changing', verifier: scramVerifier('next') });
      expect(await isAllowed('changing', 'postgres', 'select 1')).toBe(false);
      expect(await isAllowed('changing', 'postgres', 'select 1', 'next')).toBe(true);
      expect(await readFile(`${dir}/log`, 'utf8')).not.toContain('SCRAM-SHA-256$');
    });
  });
});
