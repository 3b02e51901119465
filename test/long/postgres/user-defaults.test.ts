// What the owner of a database, or the account postgres, can arrange must not affect what Kornak does with higher rights.
import { chmodSync, existsSync, mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { createDump } from '../../../src/features/dump/create.ts';
import { repairPooler } from '../../../src/features/probe/repair.ts';
import { unsafeLookups } from '../../../src/features/routing/pgbouncer/old-lookup/unsafe.ts';
import { AS_POSTGRES } from '../../../src/local/process/postgres-account.ts';
import { run, runChecked } from '../../../src/local/process/run.ts';
import { convertFiles } from '../../../src/setup/adopt/convert-files.ts';
import { asPostgres } from '../../../src/setup/remote/on-host.ts';
import { script } from '../../../src/setup/remote/script.ts';
import { LoneServer, TASK, valueAt } from '../../support/lone-server.ts';
import { scratchDirectory } from '../../support/restores.ts';

/** As Kornak 0.3 created it. */
const OLD_LOOKUP = `create schema kornak_pgbouncer;
  create function kornak_pgbouncer.lookup(wanted text) returns table (username text, password text)
  language sql security definer as 'select rolname::text, rolpassword from pg_authid where rolname = wanted';
  revoke all on function kornak_pgbouncer.lookup from public;
  grant usage on schema kornak_pgbouncer to kornak_pgbouncer;
  grant execute on function kornak_pgbouncer.lookup to kornak_pgbouncer`;

test("a dump is complete whatever defaults a database's owner has set", async () => {
  const server = await LoneServer.start();
  await server.sql('create role shop');
  await server.sql('create database shop owner shop');
  await server.sql("create table audit as select 'superuser only' as entry", 'shop');
  await server.sql(
    'set role shop; alter database shop set role = shop; alter database shop set local_preload_libraries = absent',
  );
  const dir = `${scratchDirectory('dumps')}/dumps`;
  await createDump(server.dumpContext(dir), [], TASK);
  const { stdout } = await run(['find', dir, '-name', '*shop*', '-exec', 'pg_restore', '--file=-', '{}', ';']);
  expect(stdout).toContain('superuser only');
});

test('lookup functions that other roles can call or replace are found and repaired', async () => {
  const server = await LoneServer.start();
  const member = { ...server.restoreHost().member, configPaths: [] };
  await server.sql('create role app login; create role kornak_pgbouncer login');
  await server.sql(OLD_LOOKUP);
  const defaults = {
    granted:
      'alter default privileges grant usage on schemas to app; alter default privileges grant execute on functions to app',
    owned: 'set role app',
    sound: '',
  };
  for (const [name, statements] of Object.entries(defaults)) {
    await server.sql(`create database ${name} owner app`);
    await server.sql(`${statements}; ${OLD_LOOKUP}`, name);
  }
  await server.sql('set role app; create function kornak_pgbouncer.lookup(int) returns int return 1', 'owned');
  const unsafe = async (): Promise<readonly string[]> => {
    const found: string[] = [];
    for await (const database of unsafeLookups(member, { timeoutMs: 10_000 })) found.push(database);
    return found;
  };
  const lookUp = (user: string, database: string) =>
    valueAt({ ...server.target, user, database }, "select username as value from kornak_pgbouncer.lookup('postgres')");
  expect(await lookUp('app', 'granted')).toBe('postgres');
  expect(await unsafe()).toEqual(['granted', 'owned']);

  expect(await repairPooler(member, undefined)).toHaveLength(2);
  expect(await unsafe()).toEqual([]);
  for (const database of Object.keys(defaults)) {
    await expect(lookUp('app', database)).rejects.toMatchObject({ code: '42501' });
    expect(await lookUp('kornak_pgbouncer', database)).toBe('postgres');
  }
});

test.skipIf(process.getuid?.() !== 0)("an adoption does not follow a link to root's files", async () => {
  const dir = scratchDirectory('data', 'etc');
  const dataDir = `${dir}/data`;
  const secret = `${dir}/secret`;
  const files = { config: `${dataDir}/postgresql.conf`, hba: `${dir}/etc/pg_hba.conf`, ident: `${dir}/etc/absent` };
  writeFileSync(secret, 'only for root', { mode: 0o600 });
  for (const path of [files.config, `${dataDir}/PG_VERSION`]) writeFileSync(path, '');
  symlinkSync(secret, files.hba);
  const convert = () => asPostgres(() => convertFiles(files, { dataDir, stateDir: `${dir}/state`, port: 5432 }, []));
  await expect(convert()).rejects.toMatchObject({ code: 'EACCES' });
  expect(existsSync(`${dataDir}/pg_hba.conf`)).toBe(false);

  chmodSync(secret, 0o644);
  await convert();
  expect(readFileSync(`${dataDir}/pg_hba.conf`, 'utf8')).toBe('only for root');
});

test.skipIf(process.getuid?.() !== 0)('setup does not give postgres the target of its link', async () => {
  const dir = scratchDirectory('home');
  const link = `${dir}/home/data`;
  const target = `${dir}/of-root`;
  mkdirSync(target);
  await runChecked([...AS_POSTGRES, 'sh', '-c', `ln -s ${target} ${link}; chmod 555 ${dir}/home`]);
  const prepare = (...args: readonly string[]) =>
    runChecked(['bash', '--norc', '-euo', 'pipefail', '-c', script('apply/directory.sh', ...args)]);
  await prepare('data', link, `${link}.kornak`);
  await prepare('repository', link);
  expect(statSync(target).uid).toBe(0);

  await prepare('repository', target);
  await prepare('data', `${dir}/new/data`, `${dir}/new/data.kornak`);
  expect([statSync(target).uid, statSync(`${dir}/new`).uid]).not.toContain(0);
});
