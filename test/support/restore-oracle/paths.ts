// Generates objects whose values depend on which search path is in effect. Most of them give no error under another path.
import { literal } from '../../../src/core/model/sql-quote.ts';
import { TEXT } from './column-types.ts';
import { addFunction, evaluated } from './functions.ts';
import { OWNER, type Routine, type Scope } from './script.ts';
import { createIndex } from './tables.ts';

/** A function that reads a table by its bare name, and a schema outside the path that has another table of that name. */
interface Rates {
  readonly routine: Routine;
  readonly other: string;
}

/** A name that no other contains, and that needs no quotes. */
function plainName({ script }: Scope, stem: string): string {
  return `${stem}${script.statements.length}_`;
}

function addRoutine(scope: Scope, schema: string, definition: string): Routine {
  const bareName = `fn${scope.script.routines.length}_`;
  const routine: Routine = { name: `${schema}.${bareName}`, bareName, resolution: 'searching', isEvaluated: false };
  scope.add(`create function ${routine.name}${definition}`);
  scope.script.routines.push(routine);
  return routine;
}

function addRates(scope: Scope, home: 'shared' | 'other'): Rates {
  const other = plainName(scope, 'region');
  const table = plainName(scope, 'rates');
  scope.add(
    `create schema ${other}`,
    `create table ${scope.schema}.${table} as select 2 as rate`,
    `create table ${other}.${table} as select 7 as rate`,
  );
  const value = `v * (select rate from ${table})`;
  const body = scope.chance.oneOf(`sql as 'select ${value}'`, `plpgsql as 'begin return ${value}; end'`);
  const definition = `(v int) returns int immutable language ${body}`;
  return { other, routine: addRoutine(scope, home === 'shared' ? scope.schema : other, definition) };
}

/** Runs `work` while the function has the session's path, which indexes and materialized views need from PostgreSQL 17 on. */
function withPath(scope: Scope, { name }: Routine, work: () => void): void {
  scope.add(`alter function ${name} set search_path from current`);
  work();
  scope.add(`alter function ${name} reset search_path`);
}

/** Returns the name of a table that stores the function's results, in a generated column, an index or both. */
function addStored(scope: Scope, routine: Routine, path = scope.path): string {
  const bareName = plainName(scope, 'stored');
  const table = `${scope.schema}.${bareName}`;
  const call = evaluated(routine, 'id');
  const form = scope.chance.oneOf('column', 'index', 'both');
  const column = form === 'index' ? '' : `, amount int generated always as (${call}) stored`;
  scope.add(`create table ${table} (id int primary key, word text${column})`);
  scope.add(`insert into ${table} (id) select generate_series(1, 12)`);
  if (form !== 'column') createIndex(scope, table, `(${call})`);
  scope.script.tables.push(table);
  scope.script.probes.push({ table, path, sql: `select id from ${table} where ${call} = 14 order by id` });
  return bareName;
}

function addOwnPath(scope: Scope): void {
  const { chance, script } = scope;
  const { routine: helper, other } = addRates(scope, 'shared');
  const call = `${chance.oneOf(helper.name, helper.bareName)}(v)`;
  const body = chance.oneOf(
    `sql as ${literal(`select ${call}`)}`,
    `plpgsql as $$begin return ${call}; end$$`,
    `sql return ${call}`,
  );
  const definition = `(v int) returns int immutable set search_path = ${other}, ${scope.path} language ${body}`;
  const relation = addStored(scope, addRoutine(scope, chance.oneOf(scope.schema, other), definition));
  if (chance.happens(0.6)) return;
  script.guesses.push({ relation, routine: helper });
  if (chance.happens(0.5)) withPath(scope, helper, () => addStored(scope, helper));
  else scope.add(`create table ${scope.qualifiedName('t')} (id int check (${evaluated(helper, 'id')} > 0))`);
}

/** A tenant's session fills a table through a shared function. */
function addTenantSession(scope: Scope): void {
  const { routine, other } = addRates(scope, 'shared');
  const path = `${other}, ${scope.path}`;
  scope.add(`set search_path = ${path}`);
  withPath(scope, routine, () => scope.script.guesses.push({ relation: addStored(scope, routine, path), routine }));
  scope.add(`set search_path = ${scope.path}`);
}

/** Returns the name of a materialized view, which may belong to the superuser. */
function addView(scope: Scope, query: string): string {
  const bareName = plainName(scope, 'summary');
  const create = `create materialized view ${scope.schema}.${bareName} as ${query}`;
  if (scope.chance.happens(0.4)) scope.add(create);
  else scope.add('reset session authorization', create, `set session authorization ${OWNER}`);
  return bareName;
}

/** A report switches to a tenant's path, and calls a function that another view calls directly. */
function addTenantReport(scope: Scope): void {
  const { routine, other } = addRates(scope, 'shared');
  withPath(scope, routine, () => addView(scope, `select ${evaluated(routine, '1')}`));
  const body = `declare before text := current_setting('search_path'); amount int; begin
    perform set_config('search_path', tenant, true); amount := ${routine.name}(1);
    perform set_config('search_path', before, true); return amount; end`;
  const report = addRoutine(scope, scope.schema, `(tenant text) returns int language plpgsql as $$${body}$$`);
  scope.script.guesses.push({ relation: addView(scope, `select ${evaluated(report, literal(other))}`), routine });
}

function addQuietViews(scope: Scope): void {
  const bareName = plainName(scope, 'events');
  const table = `${scope.schema}.${bareName}`;
  const type = scope.isInstalled({ extension: 'citext' }) ? 'citext' : 'text';
  scope.add(`create table ${table} as select 'Ann'::${type} as name`);
  const compares = addRoutine(
    scope,
    scope.schema,
    `() returns bigint language sql as $$select count(*) from ${table} where name = 'ann'$$`,
  );
  const finds = addRoutine(
    scope,
    scope.schema,
    "(text) returns bool stable language sql as 'select to_regclass($1) is null'",
  );
  const wrapper = addRoutine(scope, scope.schema, `() returns bigint return ${evaluated(compares, '')}`);
  const queries = [
    `select tableoid::regclass::text as name from ${table}`,
    `select pg_table_is_visible(oid) from pg_class where relname = '${bareName}'`,
    `select ${finds.name}('${bareName}')`,
    `select ${wrapper.name}()`,
  ];
  withPath(scope, compares, () => {
    for (const query of queries.filter(() => scope.chance.happens(0.6))) addView(scope, query);
  });
}

/** Reading the default already runs the domain's check. */
function addDomainArray(scope: Scope): void {
  const inner = addFunction(scope, TEXT, 'bool');
  const domain = scope.qualifiedName('type');
  const table = scope.qualifiedName('t');
  if (inner === undefined) return;
  const body = literal(`select ${inner.name.slice(scope.schema.length + 1)}(v) is not null`);
  const check = addRoutine(scope, scope.schema, `(v text) returns bool immutable language sql as ${body}`);
  scope.add(
    `create domain ${domain} as text check (${evaluated(check, 'value')})`,
    `create table ${table} (id int primary key, word text, words ${domain}[] default '{new}')`,
    `insert into ${table} (id) select generate_series(1, 3)`,
  );
  scope.script.tables.push(table);
}

/** The function's own schema has the name too, but the application's sessions do not search there. */
function addNameInTwoSchemas(scope: Scope): void {
  const { routine } = addRates(scope, 'other');
  withPath(scope, routine, () => scope.script.guesses.push({ relation: addStored(scope, routine), routine }));
}

const KINDS = [addOwnPath, addTenantSession, addTenantReport, addQuietViews, addDomainArray, addNameInTwoSchemas];

export function addPathObjects(scope: Scope): void {
  for (const add of KINDS) if (scope.chance.happens(0.35)) add(scope);
}
