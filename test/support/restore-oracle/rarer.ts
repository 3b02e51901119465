// Generates objects that fewer databases have. Most of them constrain the order of a load.
import { literal } from '../../../src/core/model/sql-quote.ts';
import { TEXT } from './column-types.ts';
import { evaluated } from './functions.ts';
import type { Scope } from './script.ts';
import { addCall, createIndex, type Table } from './tables.ts';

/** Returns its name. It has the columns `id` and `word`, and `more`. */
function addWords(scope: Scope, more = '', ending = ''): string {
  const name = scope.qualifiedName('t');
  scope.create(`create table ${name} (id int not null, word text ${more}) ${ending}`, `table ${name}`);
  scope.script.tables.push(name);
  return name;
}

function insertWords(scope: Scope, table: string): void {
  scope.add(`insert into ${table} (id, word) select n, ${TEXT.value} from generate_series(1, 12) n`);
}

function addComputedPartitions(scope: Scope): void {
  const key = evaluated(...addCall(scope, { columns: [{ name: 'word', type: TEXT }] }, 'bool'));
  const table = addWords(scope, '', `partition by list (${key})`);
  for (const bound of ['for values in (true)', 'default'])
    scope.add(`create table ${scope.qualifiedName('part')} partition of ${table} ${bound}`);
  insertWords(scope, table);
}

/** pg_restore loads the rows in the order of the tables' names, so it has the list before it runs the check. */
function addLookup(scope: Scope): void {
  const bareName = `fn${scope.script.routines.length}_`;
  const list = `${scope.schema}." ${bareName}list"`;
  const name = scope.qualifiedName(bareName);
  scope.add(
    `create table ${list} (word text)`,
    `insert into ${list} select ${TEXT.value} from generate_series(1, 6) n`,
  );
  const body = literal(`select exists (select from ${list} where word = v)`);
  scope.create(`create function ${name}(v text) returns bool stable language sql as ${body}`, `function ${name}`);
  scope.script.routines.push({ name, bareName, resolution: 'doubtful', isEvaluated: true });
  insertWords(scope, addWords(scope, `check (${name}(word))`));
}

function addTextSearch(scope: Scope): void {
  const config = scope.qualifiedName('config');
  const collation = scope.qualifiedName('collation');
  scope.create(`create text search configuration ${config} (copy = simple)`, `text search configuration ${config}`);
  if (scope.isInstalled({ extension: 'unaccent' }))
    scope.add(`alter text search configuration ${config} alter mapping for word with unaccent, simple`);
  scope.create(`create collation ${collation} from "C"`, `collation ${collation}`);
  const table = addWords(scope, `collate ${collation}`);
  insertWords(scope, table);
  const vector = `to_tsvector(${literal(config)}::regconfig, word)`;
  createIndex(scope, table, `using gin (${vector})`);
  scope.probe(table, `select id from ${table} where ${vector} @@ 'zoe | new'::tsquery order by id`);
}

/** An index reaches a function through an operator. */
function addOperator(scope: Scope): void {
  const [routine] = addCall(scope, { columns: [{ name: 'word', type: TEXT }] }, 'bool');
  const operator = `${scope.schema}.${'#'.repeat(1 + (scope.script.routines.length % 50))}!`;
  const aggregate = scope.qualifiedName('total');
  scope.create(
    `create operator ${operator} (rightarg = text, function = ${routine.name})`,
    `operator ${operator} (none, text)`,
  );
  scope.create(`create aggregate ${aggregate}(int) (sfunc = int4pl, stype = int)`, `aggregate ${aggregate}(int)`);
  evaluated(routine, '');
  const table = addWords(scope);
  insertWords(scope, table);
  createIndex(scope, table, `(id) where operator(${operator}) word`);
  scope.probe(table, `select ${aggregate}(id) as id from ${table} where operator(${operator}) word`);
}

/** The view needs the table's key, so pg_dump creates it in two steps. */
function addGroupedView(scope: Scope, { name, columns }: Table): void {
  const view = scope.qualifiedName('view');
  const routine = scope.qualifiedName('skip');
  const trigger = scope.name('trigger');
  scope.create(`create view ${view} as select id, ${columns[0]?.name} from only ${name} group by id`, `view ${view}`);
  scope.grant(`table ${view}`, 'select');
  scope.add(`create function ${routine}() returns trigger language plpgsql as 'begin return null; end'`);
  scope.create(
    `create trigger ${trigger} instead of insert on ${view} for each row execute function ${routine}()`,
    `trigger ${trigger} on ${view}`,
  );
  const stored = scope.qualifiedName('view');
  scope.create(
    `create materialized view ${stored} as table ${view} with ${scope.chance.oneOf('', 'no')} data`,
    `materialized view ${stored}`,
  );
  createIndex(scope, stored, '(id)', scope.chance.oneOf('', 'unique'));
}

function addTree(scope: Scope, other: Table): void {
  const range = scope.qualifiedName('span');
  scope.create(`create type ${range} as range (subtype = float8)`, `type ${range}`);
  const table = addWords(
    scope,
    `, parent int default 1, span ${range} default '[0.1,2)', kind regclass default ${literal(other.name)}`,
  );
  insertWords(scope, table);
  scope.add(`alter table ${table} add primary key (id), add foreign key (parent) references ${table}`);
}

export const RARER_OBJECTS = [addComputedPartitions, addLookup, addTextSearch, addOperator, addGroupedView, addTree];

/** A constraint or a unique index that the rows no longer satisfy, because its function has changed. */
export function addObstacle(scope: Scope, table: Table): void {
  const routine = scope.qualifiedName('rank');
  const name = scope.name('obstacle');
  const define = (value: string): string =>
    `create or replace function ${routine}(id bigint) returns bigint immutable language sql return ${value}`;
  scope.add(define('id'));
  if (table.layout === 'partitioned' || scope.chance.happens(0.5)) {
    scope.create(
      `alter table ${table.name} add constraint ${name} check (${routine}(id) > 0)`,
      `constraint ${name} on ${table.name}`,
    );
    scope.script.repairs.push(`alter table ${table.name} drop constraint ${name}`);
  } else {
    scope.create(`create unique index ${name} on ${table.name} (${routine}(id))`, `index ${scope.schema}.${name}`);
    scope.script.repairs.push(`drop index ${scope.schema}.${name}`);
  }
  scope.script.closing.push(define('0'));
}
