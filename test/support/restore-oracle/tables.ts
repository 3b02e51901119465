// Generates a table with its rows, partitions, indexes, constraints, triggers and policies.
import { applied, COLUMN_TYPES, type ColumnType, TEXT } from './column-types.ts';
import { addFunction, evaluated, type Result } from './functions.ts';
import type { Routine, Scope } from './script.ts';

export interface Column {
  readonly name: string;
  readonly type: ColumnType;
}

/** It has the column `id`, with the values from 1 to `rows`. */
export interface Table {
  readonly name: string;
  readonly columns: readonly Column[];
  readonly rows: number;
  readonly layout: 'plain' | 'unlogged' | 'inherited' | 'partitioned';
}

/** A column, and a new function that takes its values. */
export function addCall(scope: Scope, { columns }: Pick<Table, 'columns'>, result: Result): [Routine, string] {
  const column = scope.chance.pick(columns);
  const routine = column && addFunction(scope, column.type, result);
  return column === undefined || routine === undefined ? addCall(scope, { columns }, result) : [routine, column.name];
}

export function addTable(scope: Scope, earlier: readonly Table[]): Table {
  const { chance } = scope;
  const types = COLUMN_TYPES.filter((type) => scope.isInstalled(type));
  const usual = [...types, ...types.filter(({ extension }) => extension !== undefined)];
  const columns = [TEXT, ...Array.from({ length: chance.integer(1, 4) }, () => chance.oneOf(TEXT, ...usual))].map(
    (type) => ({ name: scope.name('c'), type }),
  );
  const table: Table = {
    name: scope.qualifiedName('t'),
    columns,
    rows: chance.oneOf(0, 12, 12, 30, 30, 60),
    layout: chance.oneOf('plain', 'plain', 'plain', 'partitioned', 'partitioned', 'inherited', 'unlogged'),
  };
  createTable(scope, table);
  const names = columns.map(({ name }) => name);
  const values = columns.map(({ type }) => type.value);
  scope.add(`insert into ${table.name} (id, ${names.join(', ')}) overriding system value
    select n, ${values.join(', ')} from generate_series(1, ${table.rows}) n`);
  scope.repeat(2, 6, () => chance.oneOf(addIndex, addIndex, addIndex, ...ADDITIONS)(scope, table));
  if (chance.happens(0.5)) addForeignKey(scope, table, earlier);
  scope.comment(`column ${table.name}.${names[0]}`);
  scope.grant(`table ${table.name}`, 'select', 'insert, update', `select (id, ${names[0]})`, 'all');
  scope.script.tables.push(table.name);
  return table;
}

function createTable(scope: Scope, table: Table): void {
  const { chance } = scope;
  const { name, layout, columns } = table;
  const key = scope.name('key');
  const parts = [
    `id ${chance.oneOf('int', 'serial', 'bigint generated always as identity (start 100)')} constraint ${key} primary key`,
    ...columns.map((column) => `${column.name} ${column.type.name}${chance.happens(0.2) ? ' not null' : ''}`),
  ];
  if (chance.happens(0.4)) {
    const result = chance.oneOf<Result>('bool', 'text');
    parts.push(`computed ${result} generated always as (${evaluated(...addCall(scope, table, result))}) stored`);
  }
  if (chance.happens(0.3)) parts.push(`label text default ${addFunction(scope, TEXT, 'text')?.name}('Zoë')`);
  if (chance.happens(0.3)) parts.push(`typed ${addType(scope)}`);
  const method = chance.oneOf('range', 'hash');
  const ending =
    layout === 'partitioned' ? `partition by ${method} (id)` : chance.oneOf('', '', 'with (fillfactor = 70)');
  scope.create(
    `create ${layout === 'unlogged' ? 'unlogged ' : ''}table ${name} (${parts.join(', ')}) ${ending}`,
    `table ${name}`,
  );
  scope.comment(`constraint ${key} on ${name}`);
  scope.comment(`index ${scope.schema}.${key}`);
  if (layout === 'partitioned') addPartitions(scope, name, method);
  if (layout !== 'inherited') return;
  const child = scope.qualifiedName('child');
  scope.create(`create table ${child} (extra int default 1) inherits (${name})`, `table ${child}`);
  scope.add(`insert into ${child} (id, ${columns.map((it) => it.name).join(', ')})
    select n, ${columns.map(({ type }) => type.value).join(', ')} from generate_series(101, 103) n`);
}

/** Returns the type with a default value. */
function addType(scope: Scope): string {
  const name = scope.qualifiedName('type');
  const kind = scope.chance.oneOf('enum', 'composite', 'domain');
  if (kind === 'domain') {
    const check = addFunction(scope, TEXT, 'bool');
    const constraint = scope.name('valid');
    const test = check === undefined ? 'true' : `${evaluated(check, 'value')} is not null`;
    scope.create(`create domain ${name} as text constraint ${constraint} check (${test})`, `domain ${name}`);
    scope.comment(`constraint ${constraint} on domain ${name}`);
  } else
    scope.create(
      `create type ${name} as ${kind === 'enum' ? "enum ('(a)', 'b')" : '(only_field text)'}`,
      `type ${name}`,
    );
  scope.grant(`type ${name}`, 'usage');
  return `${name} default '(a)'`;
}

function addPartitions(scope: Scope, parent: string, method: string): void {
  const bounds =
    method === 'hash'
      ? [0, 1].map((remainder) => `for values with (modulus 2, remainder ${remainder})`)
      : ['for values from (minvalue) to (10)', 'for values from (10) to (20)', 'default'];
  for (const bound of bounds) {
    const name = scope.qualifiedName('part');
    const isNested = scope.chance.happens(0.15);
    const ending = isNested ? ' partition by hash (id)' : '';
    scope.create(`create table ${name} partition of ${parent} ${bound}${ending}`, `table ${name}`);
    if (isNested) addPartitions(scope, name, 'hash');
    else if (scope.chance.happens(0.2)) createIndex(scope, name, '(id desc)');
    if (scope.chance.happens(0.15)) scope.script.tables.push(name);
  }
}

export function createIndex(scope: Scope, relation: string, definition: string, kind = ''): void {
  const name = scope.name('index');
  scope.create(`create ${kind} index ${name} on ${relation} ${definition}`, `index ${scope.schema}.${name}`);
}

function addIndex(scope: Scope, table: Table): void {
  const { chance } = scope;
  const { name, columns } = table;
  const column = chance.pick(columns) as Column;
  const kind = chance.oneOf('plain', 'plain', 'unique', 'expression', 'expression', 'partial', 'partial');
  const { index } = column.type;
  if (kind === 'plain' && index !== undefined && scope.isInstalled(index))
    createIndex(scope, name, `using ${applied(index.sql, column.name)}`);
  else if (kind === 'plain') createIndex(scope, name, `(${column.name}) ${chance.oneOf('', 'include (id)')}`);
  else if (kind === 'partial') {
    const test = evaluated(...addCall(scope, table, 'bool'));
    createIndex(scope, name, `(id) where ${test}`);
    scope.probe(name, `select id from ${name} where ${test} order by id`);
  } else {
    const key = evaluated(...addCall(scope, table, 'text'));
    createIndex(scope, name, `(${key}, id)`, kind === 'unique' ? kind : '');
    scope.probe(name, `select id from ${name} order by ${key}, id`);
  }
}

function addConstraint(scope: Scope, { name }: Table, definition: string): void {
  const constraint = scope.name('rule');
  scope.create(`alter table ${name} add constraint ${constraint} ${definition}`, `constraint ${constraint} on ${name}`);
}

function addForeignKey(scope: Scope, table: Table, earlier: readonly Table[]): void {
  const target = scope.chance.pick(earlier.filter(({ rows, layout }) => rows >= table.rows && layout !== 'unlogged'));
  const options = scope.chance.oneOf('', 'on delete cascade', 'deferrable initially deferred');
  if (target !== undefined) addConstraint(scope, table, `foreign key (id) references ${target.name} ${options}`);
}

function addCheck(scope: Scope, table: Table): void {
  const test = evaluated(...addCall(scope, table, 'bool'));
  // The first row violates a check that is not valid.
  addConstraint(scope, table, `check (${test} is not null${scope.chance.oneOf(')', ')', ' and id <> 1) not valid')}`);
}

function addUniqueKey(scope: Scope, table: Table): void {
  const canExclude = table.layout !== 'partitioned' && scope.isInstalled({ extension: 'btree_gist' });
  addConstraint(scope, table, canExclude ? 'exclude using gist (id with =)' : `unique (id, ${table.columns[0]?.name})`);
}

/** If it fired during a load, the rows would differ. */
function addTrigger(scope: Scope, { name, columns }: Table): void {
  const { chance } = scope;
  const routine = scope.qualifiedName('touch');
  const trigger = scope.name('trigger');
  const first = columns[0]?.name;
  const compared = chance.pick(columns)?.name;
  const body = `begin new.${first} := 'touched'; return new; end`;
  scope.create(`create function ${routine}() returns trigger language plpgsql as $$${body}$$`, `function ${routine}()`);
  const event = chance.oneOf(
    `insert on ${name} for each row`,
    `update on ${name} for each row when (old.${compared} is distinct from new.${compared})`,
  );
  scope.create(
    `create trigger ${trigger} before ${event} execute function ${routine}()`,
    `trigger ${trigger} on ${name}`,
  );
  scope.sometimes(0.3, `alter table ${name} ${chance.oneOf('disable', 'enable always')} trigger ${trigger}`);
}

function addPolicy(scope: Scope, table: Table): void {
  const [routine, column] = addCall(scope, table, 'bool');
  const policy = scope.name('policy');
  const roles = scope.chance.oneOf('public', scope.grantee());
  scope.create(
    `create policy ${policy} on ${table.name} for ${scope.chance.oneOf('all', 'select')} to ${roles} using (${routine.name}(${column}))`,
    `policy ${policy} on ${table.name}`,
  );
  scope.sometimes(0.8, `alter table ${table.name} enable row level security`);
}

function addStatistics(scope: Scope, table: Table): void {
  const name = scope.qualifiedName('stats');
  const second = scope.chance.happens(0.5) ? table.columns[0]?.name : evaluated(...addCall(scope, table, 'text'));
  scope.create(`create statistics ${name} on id, ${second} from ${table.name}`, `statistics ${name}`);
}

function addRule(scope: Scope, { name }: Table): void {
  const rule = scope.name('rule');
  scope.create(
    `create rule ${rule} as on delete to ${name} where old.id = 1 do instead nothing`,
    `rule ${rule} on ${name}`,
  );
}

function addProperty(scope: Scope, { name, columns, layout }: Table): void {
  const change = scope.chance.oneOf(
    `alter ${columns[0]?.name} set statistics 50`,
    `alter ${columns[0]?.name} set storage external`,
    'replica identity full',
    `add gone int; alter table ${name} drop gone`,
  );
  scope.add(`alter table ${name} ${change}`);
  if (layout === 'partitioned') return;
  const index = scope.name('index');
  scope.sometimes(0.5, `create index ${index} on ${name} (id desc)`, `alter table ${name} cluster on ${index}`);
}

const ADDITIONS = [addCheck, addCheck, addUniqueKey, addTrigger, addPolicy, addStatistics, addRule, addProperty];
