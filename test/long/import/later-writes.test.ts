import { expect, test } from 'vitest';
import { IMPORT_ERRORS as ERRORS } from '../../../src/errors/features/import.ts';
import { resultLines } from '../../../src/features/import/cli/texts.ts';
import { startImport } from '../../../src/features/import/start.ts';
import { inSource, withFault } from '../../support/import-faults.ts';
import { refusedWith, requestFor, startHosted, targetOn } from '../../support/imports.ts';
import { LoneServer } from '../../support/lone-server.ts';
import { describeVersions } from '../../support/postgres-versions.ts';

const ORDERS = 'create table orders (id int); insert into orders values (1); create table notes ()';
/** With one row on each page, it is too large to be read again without a reason. */
const LARGE = `create unlogged table large (id int, note char(800)) with (fillfactor = 10);
  insert into large select id, '' from generate_series(1, 34000) id`;

async function importer(version: number, schema: string) {
  const [hosted, server] = await Promise.all([startHosted(version, schema), LoneServer.start(version)]);
  const importWith = (database: string, statement: string, more = {}) => {
    const target = withFault(targetOn(server), 'analyzing', () => inSource(hosted, statement));
    return startImport(target, requestFor(hosted, { database, ...more }));
  };
  return { server, importWith };
}

describeVersions([15], 'PostgreSQL %i', (version) => {
  test('a single copy fails after a write at the source, and is kept', async () => {
    const { server, importWith } = await importer(version, ORDERS);
    await expect(importWith('inserted', 'insert into orders values (2)')).rejects.toMatchObject(
      refusedWith(ERRORS.outdated, 'public.orders'),
    );
    expect(await server.sql('select count(*) as value from orders', 'inserted')).toBe('1');

    const rehearsed = await importWith('rehearsed', 'truncate orders', { allow_writes: true });
    expect(resultLines(rehearsed, []).join('\n')).toMatch(
      /Equal to the source: tables 1.*public.orders \(written to.*may lack commits/s,
    );

    const harmless = await importWith('harmless', 'begin; insert into orders values (3); rollback; analyze');
    expect(resultLines(harmless, []).join('\n')).toContain('The copy matches the source');
  });

  test('the statistics show a write to a large table', async () => {
    const { importWith } = await importer(version, LARGE);
    await expect(importWith('shop', 'update large set id = 0 where id = 7')).rejects.toMatchObject(
      refusedWith(ERRORS.outdated, 'public.large'),
    );
  });
});
