import { expect, test } from 'vitest';
import { HOSTED } from '../../../lab/import/hosted-database.ts';
import { Chance } from '../../../sim/time/chance.ts';
import { IMPORT_ERRORS as ERRORS } from '../../../src/errors/features/import.ts';
import { resultLines } from '../../../src/features/import/cli/texts.ts';
import { compareImport } from '../../../src/features/import/follow/compare-live.ts';
import { finishImport } from '../../../src/features/import/follow/finish.ts';
import { planImport, startImport } from '../../../src/features/import/start.ts';
import { inCopy, inSource, serversWithExtension, withFault } from '../../support/import-faults.ts';
import { EVERY_KIND, LARGE } from '../../support/import-schemas.ts';
import { LEFTOVERS, refusedWith, requestFor } from '../../support/imports.ts';
import { describeVersions } from '../../support/postgres-versions.ts';

const SEED = Number(process.env['KORNAK_TEST_IMPORT_SEED'] ?? 1);
const SHOP = { database: 'shop' };
const LAST_CHECK = 'checking the complete copy';
const REPLICATED = ['keyed', 'part'];
const OTHER_TABLES = ['keyless', 'unlogged', 'units', 'unit_rules'];

interface Fault {
  readonly name: string;
  readonly phase: string;
  readonly statement: string;
}

function tableFault(chance: Chance, name: string, phase: string): Fault {
  const id = chance.integer(1, 9);
  const statement = chance.oneOf(
    `delete from ${name} where id = ${id}`,
    `update ${name} set note = ${chance.oneOf('null', "''", "note || ' '")} where id = ${id}`,
    `insert into ${name} values (${id + 100}, 'a')`,
    `truncate ${name}`,
  );
  return { name: `public.${name}`, phase, statement };
}

function derivedFaults(chance: Chance): readonly Fault[] {
  const value = chance.oneOf('50, false', String(chance.integer(1, 49)), String(chance.integer(51, 99)));
  const emptied = chance.oneOf('refresh materialized view report with no data', 'drop materialized view report');
  return [
    { name: 'public.tickets', phase: LAST_CHECK, statement: `select setval('tickets', ${value})` },
    { name: 'public.report', phase: LAST_CHECK, statement: emptied },
  ];
}

/** The refusal names the relation with a size, which no error of the fault's own statement would do. */
function naming({ name }: Fault): object {
  return { problem: { message: expect.stringMatching(new RegExp(String.raw`${name} \([^)]*; \d`)) as unknown } };
}

describeVersions([18], 'PostgreSQL %i', (version) => {
  test(`a single copy notices a change in each kind of relation (seed ${SEED})`, async () => {
    const { hosted, server, target } = await serversWithExtension(version, EVERY_KIND);
    await hosted.sql("select lo_from_bytea(7, repeat('x', 5000000)::bytea), lo_create(8)");
    const chance = new Chance(SEED);
    const phase = (): string => chance.oneOf('comparing rows', 'building indexes', LAST_CHECK);
    const objects = [`select lo_put(7, ${chance.integer(4_200_000, 5_000_000)}, 'y')`, 'select lo_unlink(8)'];
    for (const fault of [
      ...[...REPLICATED, ...OTHER_TABLES].map((name) => tableFault(chance, name, phase())),
      ...objects.map((statement) => ({ name: 'large objects', phase: phase(), statement })),
      ...derivedFaults(chance),
    ]) {
      const faulty = withFault(target, fault.phase, () => inCopy(server, fault.statement));
      await expect(startImport(faulty, requestFor(hosted)), JSON.stringify(fault)).rejects.toMatchObject(naming(fault));
    }
    expect(await server.sql(`${LEFTOVERS} or name = 'shop'`)).toBe('0');

    const result = await startImport(target, requestFor(hosted));
    expect(result.compared).toMatchObject({ tables: 7, rows: 56, sequences: 1 });
    expect(resultLines(result, []).join('\n')).toMatch(/matches the source.*report \(9 rows here and 9 at the source/s);
  }, 900_000);

  test(`a finish notices a change in each kind of relation (seed ${SEED})`, async () => {
    const { hosted, server, target } = await serversWithExtension(version, EVERY_KIND);
    await startImport(target, requestFor(hosted, { follow: true }));
    const chance = new Chance(SEED);
    const phase = (): string => chance.oneOf('checking the source', 'stopping writes', LAST_CHECK);
    const repair = `truncate keyed, part, unit_rules; insert into keyed select id, 'a' from generate_series(1, 9) id;
      insert into part table keyed; insert into unit_rules select id, 'built in' from keyed;
      insert into units values (-1, 'built in') on conflict do nothing;
      select set_config('role', pg_get_userbyid(relowner), false) from pg_class where relname = 'keyed'; create materialized view if not exists report as table keyed`;
    for (const fault of [
      ...REPLICATED.map((name) => tableFault(chance, name, phase())),
      ...OTHER_TABLES.map((name) => tableFault(chance, name, chance.oneOf('setting sequences', LAST_CHECK))),
      ...derivedFaults(chance),
    ]) {
      const faulty = withFault(target, fault.phase, () => inCopy(server, fault.statement));
      await expect(finishImport(faulty, SHOP), JSON.stringify(fault)).rejects.toMatchObject(naming(fault));
      await hosted.sql('update keyless set id = id');
      inCopy(server, repair);
    }
    const late = () => inSource(hosted, "begin read write; insert into keyless values (nextval('tickets')); commit");
    await expect(finishImport(withFault(target, 'setting sequences', late), SHOP)).rejects.toMatchObject(
      refusedWith(ERRORS.stillWriting, 'public.tickets'),
    );
    expect(await finishImport(target, SHOP)).toMatchObject({ compared: { tables: 6, rows: 55, sequences: 1 } });
  }, 900_000);

  test('a generated column that gets other values is named, and can be accepted by itself', async () => {
    const { hosted, server, target } = await serversWithExtension(
      version,
      `create function gross(int) returns int immutable language sql as 'select $1 * 2';
      create table prices (hash int primary key, "Gross" int generated always as (gross(hash)) stored,
        twice int generated always as (hash * 2) stored); insert into prices values (1), (2);
      create or replace function gross(int) returns int immutable language sql as 'select (3 - $1) * 2'`,
    );
    await expect(startImport(target, requestFor(hosted))).rejects.toMatchObject({
      problem: { code: ERRORS.generatedDiffers.code, message: expect.stringMatching(/: public.prices."Gross"$/) },
    });
    await startImport(target, requestFor(hosted, { accept_missing: ['public.prices."Gross"'] }));
    expect(await server.sql('select "Gross" as value from prices where hash = 1', 'shop')).toBe('4');
  });

  test('a table is compared again after a change that does not replicate', async () => {
    const { hosted, server, target } = await serversWithExtension(version, LARGE);
    await startImport(target, requestFor(hosted, { follow: true }));
    const publication = `alter publication ${await hosted.sql('select pubname as value from pg_publication')}`;
    const change = "update large set note = 'b' where id = 1";
    for (const statements of [
      ["alter table large alter note type text using replace(note, 'a', 'b'), alter note set storage external"],
      [`${publication} drop table large`, change, `${publication} add table large`],
      [
        `${publication} set (publish = 'insert')`,
        change,
        `${publication} set (publish = 'insert, update, delete, truncate')`,
      ],
    ]) {
      const faulty = withFault(target, 'stopping writes', () => statements.map((text) => inSource(hosted, text)));
      await expect(finishImport(faulty, SHOP)).rejects.toMatchObject(refusedWith(ERRORS.differs, 'public.large'));
      await hosted.sql("update large set note = 'a' where id = 1");
    }

    // The source's last update may still be on its way, and would undo a change to row 1.
    inCopy(server, "insert into large values (2, 'b')");
    await expect(finishImport(target, SHOP)).rejects.toMatchObject(refusedWith(ERRORS.differs, 'public.large'));
    inCopy(server, 'delete from large where id = 2');

    // A long comparison counts for the finish, which then reads the table neither before nor after the writes stop.
    await compareImport(target, SHOP);
    await server.sql(
      "update kornak_import.imports set record = jsonb_set(record::jsonb, '{comparison,durationMs}', '600000')",
    );
    const read: unknown[] = [];
    const { compared, notes } = await finishImport(
      { ...target, progress: ({ detail }) => void read.push(detail) },
      SHOP,
    );
    expect([read.includes('public.units'), read.includes('public.large')]).toEqual([true, false]);
    expect([compared?.rows, notes[0]]).toEqual([11, expect.stringContaining('were compared at')]);
  });

  test('the finish copies the tables that did not replicate, whatever has changed since the start', async () => {
    const { hosted, server, target } = await serversWithExtension(
      version,
      'create table removed (id int primary key); create table busy (id int primary key)',
    );
    await hosted.asProvider(`create role app; create table granted (id int primary key); create table added (id int primary key);
      alter table granted owner to app; alter table added owner to app; grant select on granted, added to public`);
    await startImport(target, requestFor(hosted, { follow: true }));
    const publication = `alter publication ${await hosted.sql('select pubname as value from pg_publication')}`;
    await hosted.asProvider(
      `grant app to ${HOSTED.user}; ${publication} add table added; ${publication} drop table removed`,
    );
    for (const name of ['granted', 'added', 'removed', 'busy']) await hosted.sql(`insert into ${name} values (1)`);
    await (await hosted.connect()).query('begin; insert into busy values (2)');

    expect(await finishImport(target, SHOP)).toMatchObject({ compared: { tables: 6, unequal: [] } });
    expect(await server.sql('select count(*) as value from granted, added, removed, busy', 'shop')).toBe('1');
  });

  test('data that stays behind is named, and needs acceptance unless the user has excluded it', async () => {
    const { hosted, target } = await serversWithExtension(
      version,
      `create table unwanted as select 1 as id; create schema old; create table old.logs as select 1 as id; create table queue as select generate_series(1, 30) as id;
      create table idle_queue (); create table due as select 1 as id; create materialized view stale as table due; delete from due`,
    );
    await hosted.asProvider(`alter extension units add table queue; alter extension units add table idle_queue;
      create table _heroku.secrets as select 1 as id`);
    const accepting = (...names: string[]) =>
      requestFor(hosted, { exclude_schemas: ['old'], exclude_objects: ['public.unwanted'], accept_missing: names });

    const plan = await planImport(target, accepting('typo'));
    expect(plan.notes.join(' ')).toContain('public.queue');
    expect(plan.problems.map((problem) => ({ problem }))).toMatchObject([
      refusedWith(ERRORS.usage, 'typo'),
      refusedWith(ERRORS.notCopied, '_heroku.secrets'),
    ]);
    const withoutCopy = withFault(target, 'copying rows', () => expect.unreachable());
    await expect(startImport(withoutCopy, accepting('_heroku'))).rejects.toMatchObject(
      refusedWith(ERRORS.notCopied, 'public.queue (left out, 30 rows'),
    );
    await expect(startImport(target, accepting('_heroku', 'public'))).rejects.toMatchObject(
      refusedWith(ERRORS.viewEmptied, 'public.stale (0 rows here and 1 at the source'),
    );

    const result = await startImport(target, accepting('_heroku', 'public.queue', 'public.stale'));
    expect(result.compared?.unequal?.map(({ name, state, bytes }) => `${name} ${state} ${bytes}`)).toEqual([
      '_heroku.secrets left_out 8192',
      'old.logs left_out 8192',
      'public.idle_queue left_out 0',
      'public.queue left_out 8192',
      'public.stale refreshed 8192',
      'public.unwanted left_out 8192',
    ]);
    expect(resultLines(result, []).join('\n')).not.toContain('matches');
  });
});
