// A database as people have them, for the tests of backups, restores and dumps, and a summary of its contents to compare.
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import type { Query } from '../../src/features/feature.ts';
import { bootstrapWithBackups } from '../../lab/backup/repository.ts';
import type { Settings } from '../../lab/cluster/member-config.ts';
import { DEBIAN_MAJOR } from '../../src/local/cluster/product.ts';
import { useSmallSegments } from './backups.ts';
import { LONG_LEASE, ownCluster } from './cluster-fixtures.ts';
import { type ClusterOptions, kornakCommand, type TestCluster, until } from './kornak-cluster.ts';
import { type Address, LoneServer, withQuery } from './lone-server.ts';
import { binDirOf } from './postgres-versions.ts';
import { scratchDirectory } from './restores.ts';

/** A cluster member or a lone server. */
interface Server {
  readonly target: Address;
}

export const SHOP = 'shop';
const ORIGINS = 120;

/** PostgreSQL 16 and later record that `manager` granted these, so each grant depends on an earlier one. */
const ROLES = `create role manager createrole;
  set role manager;
  create role staff;
  create role supervisor;
  create role cashier login connection limit 5;
  grant staff to supervisor with admin option;
  set role supervisor;
  grant staff to cashier`;

const SCHEMA = `create table customers (id serial primary key, name text unique, photo oid);
  create table purchases (id int generated always as identity primary key, customer int references customers, details jsonb);
  insert into customers (name, photo)
    select 'Ёж ' || n, lo_from_bytea(0, convert_to(repeat(md5(n::text), 200), 'UTF8')) from generate_series(1, 20) n;
  insert into purchases (customer, details) select n % 20 + 1, jsonb_build_object('n', n) from generate_series(1, 1000) n;
  create materialized view totals as select customer, count(*) from purchases group by 1;
  alter table customers owner to supervisor;
  grant select on purchases to staff;

  create schema history;
  create table readings (id serial primary key, month int);
  create table audited (auditor text);
  create table january (check (month = 1)) inherits (readings);
  create table history.february (check (month = 2)) inherits (readings, audited);
  create table history.leap_day () inherits (history.february);
  insert into january (month) select 1 from generate_series(1, 50);
  insert into history.february (month) select 2 from generate_series(1, 40);
  insert into history.leap_day (month) select 2 from generate_series(1, 10);

  create table visits (day int primary key) partition by range (day);
  create table history.early_visits partition of visits for values from (0) to (100);
  create table other_visits partition of visits default;
  insert into visits select generate_series(1, 300);

  create table prices (id int primary key);
  create publication sales for table purchases, visits;

  create table history.changes (id serial primary key, tag text);
  create function history.log_change() returns event_trigger language plpgsql security definer
    as $$ begin insert into history.changes (tag) values (tg_tag); end $$;
  create event trigger log_changes on ddl_command_end execute function history.log_change();
  create index on purchases (customer);

  select pg_replication_origin_create('branch_' || n) from generate_series(1, ${ORIGINS}) n;
  select pg_replication_origin_advance('branch_' || n, '0/1000') from generate_series(1, ${ORIGINS}) n`;

/** The job never runs, so that the contents change only when a test changes them. */
const JOBS = `select cron.schedule('0 3 31 2 *', 'delete from visits');
  grant usage on schema cron to staff`;

function pgConfig(version: number, option: string): string {
  return execFileSync(`${binDirOf(version)}/pg_config`, [option], { encoding: 'utf8' }).trim();
}

/** Those that are installed for this version. */
export function extensionsOf(version: number): readonly string[] {
  const dir = pgConfig(version, '--pkglibdir');
  return ['pgaudit', 'pg_cron', 'pg_stat_statements'].filter((name) => existsSync(`${dir}/${name}.so`));
}

/** The server needs these. In a cluster, they belong in `postgresql.parameters` of the dynamic configuration. */
export function realisticParameters(version = DEBIAN_MAJOR): Readonly<Record<string, string>> {
  const extensions = extensionsOf(version);
  return {
    shared_preload_libraries: extensions.join(','),
    ...(extensions.includes('pgaudit') && { 'pgaudit.log': 'ddl' }),
    ...(extensions.includes('pg_cron') && { 'cron.database_name': SHOP }),
    wal_level: 'logical',
    wal_log_hints: 'on',
    ...(version >= 15 && pgConfig(version, '--configure').includes('--with-lz4') && { wal_compression: 'lz4' }),
    track_commit_timestamp: 'on',
    max_connections: '120',
    max_locks_per_transaction: '96',
    max_prepared_transactions: '5',
    max_wal_senders: '12',
    max_worker_processes: '12',
    [version < 18 ? 'max_replication_slots' : 'max_active_replication_origins']: String(ORIGINS + 10),
  };
}

export function inShop({ target }: Server, statement: string, database = SHOP): ReturnType<Query> {
  return withQuery({ ...target, database }, (query) => query(statement));
}

/** Another server, which publishes its table `prices` until the current test ends. */
export async function startPublisher(version = DEBIAN_MAJOR): Promise<LoneServer> {
  const publisher = await LoneServer.start(version, undefined, { wal_level: 'logical', archive_mode: 'off' });
  await publisher.sql('create table prices (id int primary key); insert into prices select generate_series(1, 10)');
  await publisher.sql('create publication prices for table prices');
  return publisher;
}

/** Creates the database `shop`. Without a publisher, its subscription is disabled. */
export async function createShop(server: Server, publisher?: LoneServer): Promise<void> {
  for (const statement of [ROLES, `create database ${SHOP} owner manager`]) await inShop(server, statement, 'postgres');
  const [row] = await inShop(server, 'show shared_preload_libraries');
  const extensions: readonly string[] = String(row?.['shared_preload_libraries']).match(/\w+/g) ?? [];
  for (const name of extensions) await inShop(server, `create extension ${name}`);
  if (extensions.includes('pg_cron')) await inShop(server, JOBS);
  await inShop(server, SCHEMA);
  const connection = `host=${publisher?.dir ?? '/nonexistent'} port=5432 user=postgres dbname=postgres`;
  await inShop(
    server,
    `create subscription prices connection '${connection}' publication prices with (connect = ${publisher !== undefined})`,
  );
  await until('the subscription has copied its table', async () => {
    // A subscriber finishes its first copy only when further WAL arrives.
    await publisher?.sql('select txid_current()');
    return (await inShop(server, "select from pg_subscription_rel where srsubstate <> 'r'")).length === 0;
  });
}

/** Call it after the first backup. `dir` is an empty directory. */
export async function addTablespace(server: Server, dir: string): Promise<void> {
  await inShop(server, `create tablespace fast location '${dir}'`);
  await inShop(
    server,
    'create table receipts tablespace fast as select n, md5(n::text) from generate_series(1, 500) n',
  );
  await inShop(server, 'alter table january set tablespace fast');
}

/** A lone server with the database `shop`. */
export async function startLoneShop(version = DEBIAN_MAJOR, publisher?: LoneServer): Promise<LoneServer> {
  const server = await LoneServer.start(version, undefined, realisticParameters(version));
  await createShop(server, publisher);
  return server;
}

export interface ShopClusterOptions extends ClusterOptions {
  readonly version?: number;
  readonly pgBackRest?: string;
  /** Further `kornak.backup` settings. */
  readonly backup?: Settings;
  /** An empty directory, in which each member sees a directory `fast` of its own, as on separate hosts. Needs root. */
  readonly disks?: string;
}

/** A cluster with backups and the parameters for `createShop`. No agent is running yet. */
export async function shopCluster(options: ShopClusterOptions = {}): Promise<TestCluster> {
  const { version = DEBIAN_MAJOR, pgBackRest: program = 'pgbackrest', backup, disks, dcs, ...rest } = options;
  const postgresql = { use_pg_rewind: true, parameters: realisticParameters(version) };
  const cluster = await ownCluster({
    members: ['a', 'b'],
    seed: version === DEBIAN_MAJOR,
    ...(disks !== undefined && { command: ownDisks(disks, rest.members ?? ['a', 'b']) }),
    ...rest,
    dcs: { kornak: LONG_LEASE, postgresql, ...dcs },
  });
  await useSmallSegments(cluster);
  await bootstrapWithBackups(cluster, backup);
  for (const member of cluster.members)
    await member.edit({ postgresql: { bin_dir: binDirOf(version) }, kornak: { backup: { program } } });
  return cluster;
}

function ownDisks(path: string, members: readonly string[]): NonNullable<ClusterOptions['command']> {
  const dir = scratchDirectory(...members.flatMap((name) => [name, `${name}/fast`]));
  const mounting = ['unshare', '--mount', 'sh', '-c', 'mount --bind "$0" "$1" && shift && exec "$@"'];
  return (name) =>
    (...args) => [...mounting, `${dir}/${name}`, path, ...kornakCommand(...args)];
}

const OWN_RELATION = "c.relnamespace::regnamespace::text in ('public', 'history')";
const IN_DATABASE = {
  relations: `select c.oid::regclass, relkind, relowner::regrole, relacl, spcname from pg_class c
    left join pg_tablespace t on t.oid = reltablespace where ${OWN_RELATION}`,
  constraints: `select conrelid::regclass, pg_get_constraintdef(k.oid) from pg_constraint k
    join pg_class c on c.oid = conrelid where ${OWN_RELATION}`,
  inheritance: 'select inhrelid::regclass, inhparent::regclass from pg_inherits',
  // Recovery may advance a sequence, so its exact value is not compared.
  sequences: 'select last_value >= (select max(id) from purchases) from purchases_id_seq',
  largeObjects: 'select oid, md5(lo_get(oid)) from pg_largeobject_metadata',
  extensions: 'select extname from pg_extension',
  eventTriggers: 'select evtname, evtenabled from pg_event_trigger',
  publications: 'select pubname, tablename from pg_publication_tables',
};
const IN_SERVER = {
  roles: "select rolname, rolcreaterole, rolcanlogin, rolconnlimit from pg_roles where rolname !~ '^pg_'",
  memberships: 'select roleid::regrole, member::regrole, grantor::regrole, admin_option from pg_auth_members',
  origins: "select count(*), min(remote_lsn) from pg_replication_origin_status where external_id like 'branch%'",
  subscriptions: 'select subname, subpublications from pg_subscription',
};
const TABLES = `select c.oid::regclass::text as name from pg_class c
  where relkind in ('r', 'm') and (${OWN_RELATION} or c.oid = to_regclass('cron.job'))`;

export type Contents = Readonly<Record<string, readonly string[]>>;

/** A checksum of each table, and a list of each kind of object. */
export function contentsOf({ target }: Server, database = SHOP): Promise<Contents> {
  return withQuery({ ...target, database }, async (query) => {
    const queries = Object.entries({ ...IN_DATABASE, ...IN_SERVER });
    for (const name of (await query(TABLES)).map((row) => String(row['name'])))
      queries.push([name, `select count(*), md5(string_agg(t::text, '' order by t::text)) from only ${name} t`]);
    const contents: Record<string, readonly string[]> = {};
    for (const [name, text] of queries)
      contents[name] = (await query(`select r::text from (${text}) r`)).map(({ r }) => String(r)).toSorted();
    return contents;
  });
}
