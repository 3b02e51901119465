// Restores databases with many objects on one member, with `kornakctl dump restore` and with `pg_restore -j2`.
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { prepareCluster } from '../../lab/cluster/cluster.ts';
import { featureHostPeakMb } from '../../lab/cluster/many-files.ts';
import type { DumpListing } from '../../src/features/dump/status.ts';
import type { Member } from '../../src/local/cluster/member.ts';
import { DEBIAN_BIN_DIR, KORNAK } from '../../src/local/cluster/product.ts';
import { findServerOwner, giveTo } from '../../src/local/process/postgres-account.ts';
import { runChecked } from '../../src/local/process/run.ts';
import type { Journal } from '../journal.ts';
import { secondsText, summarise, summaryToText } from '../summary.ts';

interface DumpOrder {
  readonly only: readonly string[];
  /** They replace each part's own. */
  readonly sizes: readonly number[] | undefined;
  readonly runs: number;
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

interface Part {
  readonly sizes: readonly number[];
  /** PL/pgSQL that creates item number `n`. */
  readonly item: string;
}

const METHODS = ['pg_restore', 'kornak'] as const;
const BULK_MS = 1_800_000;
/** The target is this many times as long as pg_restore, plus the allowance. */
const FACTOR = 1.5;
const ALLOWANCE_MS = 3_000;

const PARTS: Readonly<Record<string, Part>> = {
  tenants: {
    sizes: [300, 3_000],
    item: `execute format($sql$create schema t%1$s;
      create function t%1$s.new_id() returns uuid language sql as 'select gen_random_uuid()';
      create table t%1$s.customers (id uuid primary key default t%1$s.new_id(), name text);
      create function t%1$s.everyone() returns setof t%1$s.customers language sql as 'table t%1$s.customers';
      create index on t%1$s.customers (name); insert into t%1$s.customers (name) values ('a')$sql$, n)`,
  },
  views: {
    sizes: [2_000],
    item: "execute format('create view v%1$s as select id, name from items where id > %1$s', n)",
  },
  'large-objects': { sizes: [100_000], item: "perform lo_from_bytea(0, convert_to(md5(n::text), 'UTF8'))" },
};
export const DUMP_PARTS = Object.keys(PARTS);

const OBJECTS = `select (select count(*) from pg_class), (select count(*) from pg_proc), (select count(*) from pg_largeobject)`;

export async function measureDumpRestore(order: DumpOrder): Promise<void> {
  for (const [name, part] of Object.entries(PARTS))
    if (order.only.length === 0 || order.only.includes(name))
      for (const size of order.sizes ?? part.sizes) await measureOne(order, name, part, size);
}

/** Each database gets a new cluster, so that the feature host's peak is its own. */
async function measureOne(
  { runs, journal, say }: DumpOrder,
  name: string,
  { item }: Part,
  size: number,
): Promise<void> {
  const cluster = await prepareCluster({ members: ['a'], inMemory: true });
  try {
    const dumps = join(cluster.member('a').dir, 'dumps');
    await mkdir(dumps);
    giveTo(findServerOwner(), dumps);
    await cluster.member('a').edit({ kornak: { dump: { path: dumps, schedule: 'off' } } });
    cluster.startAll();
    const primary = await cluster.healthy();
    const file = await dumpOf(primary, item, size);
    const expected = await psql(primary, 'shop', OBJECTS);
    const times = { kornak: [] as number[], pg_restore: [] as number[] };
    const turns = Array.from({ length: runs }, (_, turn) => (turn % 2 === 0 ? METHODS : METHODS.toReversed())).flat();
    for (const method of turns) {
      const startMs = performance.now();
      await (method === 'kornak'
        ? kornakctl(primary, 'restore', '--database=shop', '--as=copy')
        : pgRestore(primary, file));
      const tookMs = performance.now() - startMs;
      if ((await psql(primary, 'copy', OBJECTS)) !== expected)
        throw new Error(`${method} has not restored all ${name}`);
      await primary.sql('drop database copy with (force)', [], BULK_MS);
      times[method].push(tookMs);
      journal.add('dump-restore', KORNAK, {
        part: name,
        size,
        method,
        tookMs,
        featureHostMb: featureHostPeakMb(primary),
      });
    }
    const ours = summarise(times.kornak);
    const theirs = summarise(times.pg_restore);
    const targetMs = FACTOR * theirs.median + ALLOWANCE_MS;
    say(`${size} ${name}: pg_restore ${summaryToText(theirs)}; Kornak ${summaryToText(ours)}`);
    say(
      `  the target of ${secondsText(targetMs)} is ${ours.median <= targetMs ? 'met' : 'MISSED'}; the feature host's peak is ${Math.round(featureHostPeakMb(primary))} MB`,
    );
  } finally {
    await cluster.stop();
  }
}

/** Creates the database `shop`, and returns the path of its dump. */
async function dumpOf(primary: Member, item: string, size: number): Promise<string> {
  await primary.sql('create database shop', [], BULK_MS);
  await psql(primary, 'shop', 'create table items (id int primary key, name text)');
  // One transaction would run out of locks.
  const loop = `for n in 1..${size} loop ${item}; if n % 100 = 0 then commit; end if; end loop`;
  await psql(primary, 'shop', `do $loop$ begin ${loop}; end $loop$`);
  await kornakctl(primary, 'create', '--database=shop');
  const { directory, dumps } = (await primary.api('/kornak/dump/dumps')).json as unknown as DumpListing;
  return join(directory, dumps[0]?.id ?? '', dumps[0]?.databases[0]?.file ?? '');
}

function kornakctl({ product, file }: Member, ...args: readonly string[]): Promise<string> {
  return runChecked(product.ctl(file, 'dump', ...args), { timeoutMs: BULK_MS });
}

function client({ target }: Member, program: string, ...args: readonly string[]): Promise<string> {
  const env = { PGHOST: target.host, PGPORT: String(target.port), PGUSER: target.user, PGPASSWORD: target.password };
  return runChecked([join(DEBIAN_BIN_DIR, program), ...args], { env, timeoutMs: BULK_MS });
}

function psql(member: Member, database: string, statement: string): Promise<string> {
  return client(member, 'psql', '-XAt', `--dbname=${database}`, `--command=${statement}`);
}

async function pgRestore(primary: Member, file: string): Promise<void> {
  await primary.sql('create database copy template template0', [], BULK_MS);
  await client(primary, 'pg_restore', '--jobs=2', '--dbname=copy', file);
}
