// How long PgBouncer's clients wait for a major upgrade of two synchronous members, with the same schema and different amounts of data.
import { existsSync } from 'node:fs';
import { mkdir, rename, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { type Cluster, prepareCluster } from '../lab/cluster/cluster.ts';
import { proxiesFor, ProxyClients } from '../lab/proxy/cluster-proxies.ts';
import { PASSWORDS } from '../src/local/cluster/member.ts';
import { KORNAK, kornakAt, type Product } from '../src/local/cluster/product.ts';
import { AS_POSTGRES, findServerOwner, giveTo } from '../src/local/process/postgres-account.ts';
import { runChecked } from '../src/local/process/run.ts';
import type { Proxies } from '../src/local/proxy/proxies.ts';
import type { Journal } from './journal.ts';

export interface UpgradeOrder {
  /** In GB. */
  readonly sizes: readonly number[];
  /** `data` only prepares the data directories, for the next run. */
  readonly only: readonly string[];
  /** A built checkout. With it, both builds upgrade the schema without data to the newest version, in turns. */
  readonly baseline: string | undefined;
  readonly runs: number;
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

const [FROM, ...TARGETS] = [15, 17] as const;
const MEMBERS = ['a', 'b'];
const TABLES = 100;
const PAGES_PER_GB = 131_072;
const BULK = { timeoutMs: 3_600_000 };

export function binDir(version: number): string {
  const prefixes = ['/usr/lib/postgresql/', '/opt/kornak-test/debian-postgresql-', '/opt/kornak-test/postgresql-'];
  const dir = prefixes.map((prefix) => `${prefix}${version}/bin`).find((each) => existsSync(`${each}/postgres`));
  if (dir === undefined) throw new Error(`PostgreSQL ${version} is not installed`);
  return dir;
}

export async function measureUpgrade(order: UpgradeOrder): Promise<void> {
  if (order.baseline === undefined) {
    for (const sizeGb of order.sizes) await measureCluster(order, { sizeGb, targets: TARGETS, product: KORNAK });
    return;
  }
  const products = [kornakAt(resolve(order.baseline)), KORNAK];
  for (let run = 0; run < order.runs; run += 1)
    for (const product of run % 2 === 0 ? products : products.toReversed())
      await measureCluster(order, { sizeGb: 0, targets: TARGETS.slice(-1), product });
}

async function measureCluster(
  order: UpgradeOrder,
  { sizeGb, targets, product }: { sizeGb: number; targets: readonly number[]; product: Product },
): Promise<void> {
  const dir = join(tmpdir(), `kornak-bench-upgrade-${sizeGb}`);
  if (!existsSync(join(dir, 'b'))) await createData(dir, sizeGb);
  if (order.only.includes('data')) return;
  const cluster = await prepareCluster({ members: MEMBERS, product: () => product, dcs: { synchronous_mode: true } });
  const build = product === KORNAK ? 'this build' : 'baseline';
  let proxies: Proxies | undefined;
  try {
    for (const member of cluster.members) await rename(join(dir, member.name), member.dataDir);
    cluster.startAll();
    await cluster.streaming();
    await cluster.synchronous();
    proxies = await proxiesFor(cluster, { product });
    await proxies.start();
    for (const to of targets) {
      const result = await upgradeOnce(cluster, proxies, to);
      order.journal.add('upgrade', product, { build, sizeGb, to, ...result });
      order.say(
        `${build}, ${sizeGb} GB to ${to}: clients waited ${result.waitMs} ms, and pg_upgrade took ${result.pgUpgradeMs} ms`,
      );
    }
  } finally {
    await proxies?.stop();
    await cluster.stop();
    await rm(dir, { recursive: true, force: true });
  }
}

/** One table has all the data, with one row in each page. */
async function createData(dir: string, sizeGb: number): Promise<void> {
  await rm(dir, { recursive: true, force: true });
  await mkdir(dir);
  giveTo(findServerOwner(), dir);
  const [data, bin] = [join(dir, 'a'), binDir(FROM)];
  const statements = [
    `alter role postgres password '${PASSWORDS.superuser}'`,
    `create role replicator login replication password '${PASSWORDS.replication}'`,
    `create role rewinder login superuser password '${PASSWORDS.rewind}'`,
    ...Array.from({ length: TABLES }, (_, n) => `create table t${n} (id bigserial primary key, note text)`),
    `create table bulk with (fillfactor = 10, autovacuum_enabled = off) as select n, repeat('x', 500) from generate_series(1, ${sizeGb * PAGES_PER_GB}) n`,
  ];
  await runChecked([...AS_POSTGRES, `${bin}/initdb`, '-U', 'postgres', '-E', 'UTF8', '--data-checksums', data]);
  const pgCtl = [...AS_POSTGRES, `${bin}/pg_ctl`, '-D', data, '-l', join(dir, 'log'), '--timeout=600'];
  await runChecked([...pgCtl, 'start', '-o', `-k ${dir} -c listen_addresses=`]);
  try {
    await runChecked([`${bin}/psql`, '-h', dir, '-U', 'postgres', '-c', statements.join(';')], BULK);
  } finally {
    await runChecked([...pgCtl, 'stop'], BULK);
  }
  await runChecked(['cp', '--archive', data, join(dir, 'copy')], BULK);
  await runChecked(['sync', '--file-system', dir], BULK);
  await rename(join(dir, 'copy'), join(dir, 'b'));
}

async function upgradeOnce(cluster: Cluster, proxies: Proxies, to: number) {
  const upgrade = async (...flags: readonly string[]): Promise<string> => {
    const { code, stdout, stderr } = await cluster.member('a').ctl('upgrade', '--force', '--json', ...flags);
    if (code !== 0) throw new Error(stdout + stderr);
    return stdout;
  };
  const clients = await ProxyClients.start(cluster, proxies.target('pgbouncer'));
  try {
    const { result } = JSON.parse(await upgrade('--to', String(to), '--bin-dir', binDir(to))) as {
      result: { pg_upgrade_ms: number };
    };
    await clients.served();
    if (clients.failures.length + (await clients.lost()).length > 0)
      throw new Error(`commits failed or were lost: ${clients.failures.join('; ')}`);
    await upgrade('--finish');
    const waitMs = Math.round(Math.max(...clients.ledger.entries.map(({ sentMs, atMs }) => atMs - sentMs)));
    return { waitMs, pgUpgradeMs: result.pg_upgrade_ms };
  } finally {
    await clients.stop();
  }
}
