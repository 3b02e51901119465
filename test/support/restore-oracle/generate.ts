// Generates a database of ordinary objects. The seed alone determines it, so it is the same on each PostgreSQL version.
import { Chance } from '../../../sim/time/chance.ts';
import { identifier } from '../../../src/core/model/sql-quote.ts';
import { EXTENSIONS } from './column-types.ts';
import { evaluated } from './functions.ts';
import { addPathObjects } from './paths.ts';
import { addObstacle, RARER_OBJECTS } from './rarer.ts';
import { DATABASE, emptyScript, OWNER, Scope, type Script } from './script.ts';
import { addCall, addTable, createIndex, type Table } from './tables.ts';

const SETTINGS = [
  "timezone = 'Asia/Tokyo'",
  "datestyle = 'SQL, DMY'",
  "statement_timeout = '1h'",
  'extra_float_digits = 0',
];

export function generate(seed: number): Script {
  const chance = new Chance(seed);
  const share = chance.oneOf(0, 0.3, 0.5, 0.8);
  const extensions = EXTENSIONS.filter(() => chance.happens(share));
  const script = emptyScript(extensions);
  const home = chance.oneOf('public', 'public', 'core', 'Sales Dept');
  const extensionSchema = chance.oneOf('public', 'ext');
  const schemas = [...new Set([home, 'public', extensionSchema])].map(identifier);
  const path = schemas.join(', ');
  const main = new Scope(script, chance, { schema: identifier(home), path, isTenant: false });
  main.add(`set session authorization ${OWNER}`);
  for (const schema of schemas.filter((name) => name !== '"public"')) addSchema(main, schema);
  for (const name of extensions) main.add(`create extension ${name} schema ${extensionSchema}`);
  if (schemas.length > 1) main.add(`alter database ${DATABASE} set search_path = ${path}`);
  for (const setting of SETTINGS) main.sometimes(0.15, `alter database ${DATABASE} set ${setting}`);
  const tables = fill(main, 2, 4);
  main.repeat(0, 3, () => addLargeObject(main));
  const tenantSeed = chance.integer(0, 2 ** 30);
  for (let left = chance.oneOf(0, 0, 2, 3); left > 0; left -= 1) {
    const schema = identifier(`tenant_${left}`);
    const tenant = new Scope(script, new Chance(tenantSeed), { schema, path: `${schema}, ${path}`, isTenant: true });
    addSchema(tenant, schema);
    fill(tenant, 1, 2);
  }
  const superuserStatements = superuserObjects(main);
  main.add(`set search_path = ${path}`);
  const filled = tables.filter(({ rows }) => rows > 0);
  for (const add of RARER_OBJECTS)
    if (filled.length > 0 && chance.happens(0.2)) add(main, chance.pick(filled) as Table);
  if (filled.length > 0 && chance.happens(0.15)) addObstacle(main, chance.pick(filled) as Table);
  addPathObjects(main);
  main.add(...script.closing.splice(0), 'reset session authorization', ...superuserStatements);
  return script;
}

function addSchema(scope: Scope, schema: string): void {
  scope.create(`create schema ${schema}`, `schema ${schema}`);
  scope.grant(`schema ${schema}`, 'usage');
  scope.sometimes(0.2, `alter default privileges in schema ${schema} grant select on tables to ${scope.grantee()}`);
}

function fill(scope: Scope, fewest: number, most: number): readonly Table[] {
  scope.add(`set search_path = ${scope.path}`);
  const tables: Table[] = [];
  scope.repeat(fewest, most, () => {
    const table = addTable(scope, tables);
    tables.push(table);
    scope.repeat(0, 2, () => scope.chance.oneOf(addViews, addViews, addReader, addSequence)(scope, table));
  });
  return tables;
}

/** A chain of views, of which some are materialized. */
function addViews(scope: Scope, table: Table): void {
  const { chance } = scope;
  const [routine, column] = addCall(scope, table, 'text');
  let query = `select id, ${routine.name}(${column}) as key from ${table.name}`;
  scope.repeat(1, 3, () => {
    const name = scope.qualifiedName('view');
    // No session of the database has a tenant's path, so neither pg_restore nor we could fill its view.
    if (chance.happens(0.5) || (scope.isTenant && routine.resolution !== 'plain')) {
      const options = chance.oneOf('', '', 'with (security_barrier)');
      scope.create(`create view ${name} ${options} as ${query}`, `view ${name}`);
    } else {
      evaluated(routine, column);
      scope.create(`create materialized view ${name} as ${query}`, `materialized view ${name}`);
      if (chance.happens(0.6)) createIndex(scope, name, '(id, key)', chance.oneOf('', 'unique'));
    }
    scope.comment(`column ${name}.key`);
    scope.grant(`table ${name}`, 'select');
    query = `select id, key from ${name} where id > 1`;
  });
}

/** Routines that read a table. Only sessions call them, so they need no fixed path. */
function addReader(scope: Scope, { name }: Table): void {
  const routine = scope.qualifiedName('read');
  const bare = name.slice(scope.schema.length + 1);
  const definition = scope.chance.oneOf(
    `function ${routine}() returns setof ${name} language sql as $$table ${bare}$$`,
    `function ${routine}() returns bigint language sql security definer begin atomic select count(*) from ${name}; end`,
    `procedure ${routine}() language plpgsql as $$begin delete from ${bare}; end$$`,
  );
  scope.create(`create ${definition}`, `routine ${routine}()`);
  scope.sometimes(0.4, `revoke all on routine ${routine}() from public`);
  scope.grant(`routine ${routine}()`, 'execute');
}

function addSequence(scope: Scope): void {
  const name = scope.qualifiedName('sequence');
  scope.create(
    `create sequence ${name} increment 5 start ${scope.chance.oneOf('1', '9007199254740993')}`,
    `sequence ${name}`,
  );
  scope.sometimes(0.7, `select nextval($$${name}$$)`);
  scope.grant(`sequence ${name}`, 'usage');
}

function addLargeObject(scope: Scope): void {
  const id = 900_000 + scope.script.statements.length;
  const content = `convert_to(repeat(md5('${id}'), ${scope.chance.oneOf(0, 1, 300)}), 'UTF8')`;
  scope.create(`select lo_from_bytea(${id}, ${content})`, `large object ${id}`);
  scope.grant(`large object ${id}`, 'select');
}

/** A staging copy and an import leave out the event trigger and the publication. */
function superuserObjects(scope: Scope): readonly string[] {
  const routine = scope.qualifiedName('watch');
  const { tables, statements } = scope.script;
  const logged = tables.find((name) => !statements.some((text) => text.startsWith(`create unlogged table ${name}`)));
  const publication = [`create publication feed ${logged === undefined ? '' : `for table only ${logged}`}`];
  const trigger = [
    `create function ${routine}() returns event_trigger language plpgsql as 'begin end'`,
    `create event trigger watch on ddl_command_end execute function ${routine}()`,
    "comment on event trigger watch is 'audit'",
  ];
  return [publication, trigger].filter(() => scope.chance.happens(0.15)).flat();
}
