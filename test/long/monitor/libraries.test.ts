// The check that follows an update of a running server's files.
import { copyFile, rm, writeFile } from 'node:fs/promises';
import { expect, it, onTestFinished } from 'vitest';
import { libraryErrors } from '../../../src/features/health/facts/libraries.ts';
import { sqlOn } from '../../../src/features/host/run-sql.ts';
import { until } from '../../../src/local/wait.ts';
import { localPlace } from '../../../src/postgres/access/sql/sql-places.ts';
import { PostgresBench, SETTINGS } from '../../support/postgres-member.ts';
import { binDirOf, describeVersions } from '../../support/postgres-versions.ts';

describeVersions([13, 15, 19], 'libraries on PostgreSQL %i', (version) => {
  it("is quiet while they load, and finds a broken one in an application's database", async () => {
    const bench = new PostgresBench();
    onTestFinished(() => bench.close());
    const server = await bench.member('a', { binDir: binDirOf(version) ?? '' });
    await server.done({ kind: 'bootstrap', settings: SETTINGS });
    await server.done({ kind: 'startPrimary', settings: SETTINGS });
    const sql = sqlOn(localPlace(server.options), 'test');
    const scan = (member = { sql }) => until('the scan has ended', () => libraryErrors(member, true));
    const [dir] = await server.sql(`select setting from pg_config where name = 'PKGLIBDIR'`);
    const library = `${server.options.dataDir}/own.so`;
    await copyFile(`${String(dir?.['setting'])}/citext.so`, library);
    await server.sql('create database shop');
    await sql({ timeoutMs: 20_000, database: 'shop' }, async (query) => {
      for (const name of ['citext', 'pg_stat_statements']) await query(`create extension ${name} schema public`);
      await query(`update pg_proc set probin = $1 where probin like '%citext'`, [library]);
    });
    expect(await scan()).toEqual([]);

    await rm(library);
    await writeFile(library, 'not a library');
    expect(await libraryErrors({ sql }, false)).toEqual([]);
    expect(await scan()).toEqual([expect.stringContaining(library)]);
  });
});
