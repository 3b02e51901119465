// Imports from a TLS source on loopback into two synchronous members, beside pg_dump with pg_restore, and pgcopydb if it is installed.
import { rm } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Cluster, prepareCluster } from '../../lab/cluster/cluster.ts';
import { featureHostPeakMb } from '../../lab/cluster/many-files.ts';
import { HOSTED, HostedDatabase } from '../../lab/import/hosted-database.ts';
import type { ImportResult } from '../../src/features/import/api.ts';
import type { Member } from '../../src/local/cluster/member.ts';
import { KORNAK } from '../../src/local/cluster/product.ts';
import { run, runChecked } from '../../src/local/process/run.ts';
import { until } from '../../src/local/wait.ts';
import { newClient } from '../../src/local/writer/session.ts';
import type { Journal } from '../journal.ts';
import { binDir } from '../bin-dir.ts';

interface ImportOrder {
  /** In MB, with the indexes. */
  readonly sizes: readonly number[];
  readonly runs: number;
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

interface Servers {
  readonly source: HostedDatabase;
  readonly primary: Member;
}

type Figures = Readonly<Record<string, number>>;

const VERSION = 17;
const JOBS = 4;
const TABLES = 8;
const ROWS_PER_MB = 3_800;
const BURST = 5_000;
const BULK_MS = 1_800_000;
const CREATE_SHOP = `CREATE DATABASE shop TEMPLATE template0 ENCODING 'UTF8' LOCALE '${HOSTED.locale}'`;

export async function measureImport(order: ImportOrder): Promise<void> {
  const hasPeer = (await run(['sh', '-c', 'command -v pgcopydb'])).code === 0;
  if (!hasPeer) order.say('pgcopydb is skipped: it is not installed');
  const methods = Object.entries({ import: importOnce, 'by hand': byHand, ...(hasPeer && { pgcopydb }), follow });
  const source = await HostedDatabase.start(binDir(VERSION));
  let cluster: Cluster | undefined;
  try {
    const parameters = { shared_buffers: '256MB', wal_level: 'logical' };
    cluster = await prepareCluster({ members: ['a', 'b'], parameters, dcs: { synchronous_mode: true } });
    for (const member of cluster.members) await member.edit({ postgresql: { bin_dir: binDir(VERSION) } });
    cluster.startAll();
    const primary = await cluster.streaming();
    await cluster.synchronous();
    // On an installed cluster, the feature host is always running.
    for (const member of cluster.members) await member.api('/kornak/import/status');
    const turns = Array.from({ length: order.runs }, (_, turn) =>
      turn % 2 === 0 ? methods : methods.toReversed(),
    ).flat();
    for (const sizeMb of order.sizes) {
      const actualMb = await fill(source, sizeMb);
      for (const [method, measure] of turns) {
        const figures = await measure({ source, primary });
        order.journal.add('import', KORNAK, { method, sizeMb, actualMb, ...figures });
        order.say(
          `${actualMb} MB, ${method}: ${Object.entries(figures)
            .map(([name, value]) => `${name}=${Math.round(value)}`)
            .join(' ')}`,
        );
        await dropShop(primary);
      }
    }
  } finally {
    await cluster?.stop();
    await source.stop();
  }
}

/** Returns the size in MB. */
async function fill(source: HostedDatabase, sizeMb: number): Promise<number> {
  await source.reset();
  for (let table = 0; table < TABLES; table += 1)
    await source.sql(`CREATE TABLE orders_${table} AS SELECT id::bigint, hashint4(id) AS customer, now() AS at, id / 100.0 AS total,
        repeat(md5(id::text), 5) AS note FROM generate_series(1, ${Math.ceil((sizeMb * ROWS_PER_MB) / TABLES)}) id;
      ALTER TABLE orders_${table} ADD PRIMARY KEY (id); CREATE INDEX ON orders_${table} (customer)`);
  for (const statement of ['CREATE TABLE writes (id serial PRIMARY KEY)', 'VACUUM ANALYZE'])
    await source.sql(statement);
  await source.asProvider('CHECKPOINT');
  await runChecked(['sync', '--file-system', source.dir], { timeoutMs: BULK_MS });
  return Number(await source.sql('SELECT pg_database_size(current_database()) / 1000000 AS value'));
}

async function dropShop(primary: Member): Promise<void> {
  await primary.sql('DROP DATABASE shop WITH (FORCE)', [], BULK_MS);
  const replayed = 'SELECT FROM pg_stat_replication WHERE replay_lsn = pg_current_wal_lsn()';
  await until('the standby is idle', async () => (await primary.sql(replayed)).length > 0, BULK_MS);
}

async function timed(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return performance.now() - startMs;
}

async function kornakctl({ product, file }: Member, ...args: readonly string[]): Promise<ImportResult> {
  const command = product.ctl(file, 'import', '--database=shop', '--force', '--json', ...args);
  return JSON.parse(
    await runChecked(command, { env: { PGPASSWORD: HOSTED.password }, timeoutMs: BULK_MS }),
  ) as ImportResult;
}

/** The copy's time is that of the whole command, with its plan and ANALYZE, less the comparison. */
async function importOnce({ source, primary }: Servers): Promise<Figures> {
  const startMs = performance.now();
  const compareMs = (await kornakctl(primary, `--from=${source.url}`, `--jobs=${JOBS}`)).compared?.duration_ms ?? 0;
  return { copyMs: performance.now() - startMs - compareMs, compareMs, featureHostMb: featureHostPeakMb(primary) };
}

function urlOf({ target: { host, port, user, password } }: Member): string {
  return `postgres://${user}:${encodeURIComponent(password)}@${host}:${port}/shop`;
}

function runTool({ binDir: dir }: HostedDatabase, ...command: readonly string[]): Promise<string> {
  return runChecked(command, {
    env: { PATH: `${dir}:${process.env['PATH']}`, PGPASSWORD: HOSTED.password },
    timeoutMs: BULK_MS,
  });
}

/** The fastest way: no compression, no flush of the dump, and no ANALYZE. */
async function byHand({ source, primary }: Servers): Promise<Figures> {
  const dir = `${source.dir}/dump`;
  const copyMs = await timed(async () => {
    await primary.sql(CREATE_SHOP);
    await runTool(source, 'pg_dump', '-Fd', '-Z0', '--no-sync', `--jobs=${JOBS}`, `--file=${dir}`, source.url);
    await runTool(source, 'pg_restore', '--no-owner', '--no-acl', `--jobs=${JOBS}`, `--dbname=${urlOf(primary)}`, dir);
  });
  await rm(dir, { recursive: true });
  return {
    copyMs,
    analyzeMs: await timed(() => runTool(source, 'vacuumdb', '--analyze-only', `--jobs=${JOBS}`, urlOf(primary))),
  };
}

async function pgcopydb({ source, primary }: Servers): Promise<Figures> {
  const dir = `${source.dir}/pgcopydb`;
  const options = [
    '--no-owner',
    '--no-acl',
    '--skip-large-objects',
    `--table-jobs=${JOBS}`,
    `--index-jobs=${JOBS}`,
    `--dir=${dir}`,
  ];
  const copyMs = await timed(async () => {
    await primary.sql(CREATE_SHOP);
    // It signals its whole process group when it fails.
    await runTool(
      source,
      'setsid',
      '--wait',
      'pgcopydb',
      'clone',
      `--source=${source.url}`,
      `--target=${urlOf(primary)}`,
      ...options,
    );
  });
  await rm(dir, { recursive: true });
  return { copyMs };
}

/** The pause lasts from a client's last commit at the source until its first one here, which it tries once kornakctl has exited. */
async function follow({ source, primary }: Servers): Promise<Figures> {
  const insert = 'INSERT INTO writes DEFAULT VALUES';
  await primary.sql(CREATE_SHOP);
  await kornakctl(primary, `--from=${source.url}`, `--jobs=${JOBS}`, '--follow');
  const [subscription] = await primary.sql('SELECT subname FROM pg_subscription');
  const applyMs = await timed(async () => {
    await source.sql(`DO 'BEGIN FOR i IN 1..${BURST} LOOP ${insert}; COMMIT; END LOOP; END'`);
    const last = `SELECT FROM writes WHERE id = ${await source.sql('SELECT max(id) AS value FROM writes')}`;
    await until(
      'the burst has arrived',
      async () => (await rowCount(primary, String(subscription?.['subname']), last)) === 1,
      BULK_MS,
    );
  });
  const writer = await source.connect();
  let lastMs = performance.now();
  const write = async (): Promise<void> => {
    for (; await writer.query(insert).catch(() => false); await sleep(10)) lastMs = performance.now();
  };
  await Promise.all([write(), kornakctl(primary, '--finish')]);
  await rowCount(primary, 'shop', insert);
  const pauseMs = performance.now() - lastMs;
  await kornakctl(primary, '--cleanup');
  await source.asProvider(`ALTER DATABASE ${HOSTED.database} RESET ALL`, 'postgres');
  return { pauseMs, appliedPerSecond: (1000 * BURST) / applyMs, featureHostMb: featureHostPeakMb(primary) };
}

async function rowCount({ target }: Member, database: string, statement: string): Promise<number | null> {
  const client = newClient(target, { database });
  await client.connect();
  try {
    return (await client.query(statement)).rowCount;
  } finally {
    await client.end();
  }
}
