// What each proxy costs: pgbench and two drivers directly, through our proxies with TLS as setup configures it, and on two peers' paths.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { proxiesFor } from '../../lab/proxy/cluster-proxies.ts';
import { fill } from '../../lab/writer/pgbench.ts';
import { KORNAK } from '../../src/local/cluster/product.ts';
import { LOOPBACK } from '../../src/local/network/host.ts';
import { findServerOwner, giveTo } from '../../src/local/process/postgres-account.ts';
import type { SqlTarget } from '../../src/local/writer/session.ts';
import { createAuthority, issueCertificate } from '../../src/features/admin/tls/authority.ts';
import { BenchCluster } from '../cluster.ts';
import type { Journal } from '../journal.ts';
import { startPgbench } from '../pgbench.ts';
import { summarise } from '../summary.ts';
import { cpuMs, pidsWith } from '../cost/process-cost.ts';
import { SELECT_DRIVERS, type Selects, type SelectsOrder, startSelects } from './driver-selects.ts';
import { peerPaths } from './peer-paths.ts';

interface StackOrder {
  readonly runs: number;
  readonly seconds: number;
  /** If empty, every workload. */
  readonly only: readonly string[];
  /** Another build, whose printed settings the drivers use too. */
  readonly baseline: string | undefined;
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

interface Path {
  readonly target: SqlTarget;
  /** PgBouncer's process ID, if the path leads through it. */
  readonly pooler?: number;
  readonly sslMode?: string;
}

interface Result {
  readonly tps: number;
  readonly latencyMs?: number;
  readonly poolerTps?: number | undefined;
}

interface Subject {
  readonly path: string;
  readonly run: (seconds: number) => Promise<Result>;
}

type TlsFlags = Readonly<Record<'cert-file' | 'key-file' | 'server-ca-file', string>>;

const SCALE = 10;
const ACCOUNTS_PER_SCALE = 100_000;
/** For opening a pool's connections, and for Java's compiler. */
const WARM_UP_S = 2;
/** About 1 MB. */
const LARGE_RESULT = "select repeat('x', 1000) from generate_series(1, 1000)";

const WORKLOADS: Readonly<Record<string, (script: string) => readonly string[]>> = {
  'read-only': () => ['--select-only', '--client=8'],
  'read-write': () => ['--client=8'],
  'one-client': () => ['--select-only'],
  connect: () => ['--select-only', '--connect'],
  'large-result': (script) => [`--file=${script}`, '--client=2'],
};

export const STACK_WORKLOADS = [...Object.keys(WORKLOADS), ...SELECT_DRIVERS];

export async function measureStack(order: StackOrder): Promise<void> {
  const isAsked = (workload: string): boolean => order.only.length === 0 || order.only.includes(workload);
  const cluster = await BenchCluster.prepare({ product: 'kornak', mode: 'on', members: 2, etcdMembers: 1 });
  const started: { stop(): Promise<void> }[] = [];
  try {
    const { dir } = cluster;
    const tls = await useTls(cluster);
    cluster.startAll();
    const primary = await cluster.ready();
    await fill(cluster, SCALE);
    const chained = await proxiesFor(cluster, { pgbouncerFlags: tls });
    started.push(chained);
    await chained.start();
    const [pooler] = await pidsWith(dir, 'pgbouncer.ini');
    if (pooler === undefined) throw new Error('cannot find the process of PgBouncer');
    const clientTls = { certFile: tls['cert-file'], keyFile: tls['key-file'] };
    const peers = await peerPaths(primary, dir, { authFile: chained.authFile, clientTls });
    started.push(...peers.programs);
    for (const program of peers.programs) await program.start();
    const paths = {
      direct: { target: primary.target },
      haproxy: { target: chained.target('write') },
      'pgbouncer and haproxy': { target: chained.target('pgbouncer'), pooler },
      autobase: { target: peers.autobase },
      'pigsty without TLS': { target: peers.pigsty, sslMode: 'disable' },
      'pigsty with TLS': { target: peers.pigsty },
    };
    const script = join(dir, 'large.sql');
    await writeFile(script, LARGE_RESULT);
    for (const [workload, args] of Object.entries(WORKLOADS).filter(([name]) => isAsked(name))) {
      const subjects = Object.entries(paths).map(([name, path]) => pgbenchOn(name, path, args(script)));
      await compare(order, workload, subjects);
    }
    const place = { dir, memberFile: primary.file, caFile: tls['server-ca-file'], rows: SCALE * ACCOUNTS_PER_SCALE };
    for (const driver of SELECT_DRIVERS.filter(isAsked))
      await compareSettings(order, { driver, ...place }, primary.target, chained.target('pgbouncer'));
  } finally {
    for (const each of started) await each.stop();
    await cluster.stop();
  }
}

function pgbenchOn(path: string, { target, pooler, sslMode = 'require' }: Path, args: readonly string[]): Subject {
  const run = async (seconds: number): Promise<Result> => {
    const beforeMs = await cpuMs(pooler);
    const { tps, latencyMs, transactions } = await startPgbench(target, seconds, [...args, `sslmode=${sslMode}`])
      .result;
    // PgBouncer has one thread, so its processor time gives the rate at which it would use a whole core.
    const poolerTps = pooler && Math.round((transactions * 1_000) / ((await cpuMs(pooler)) - beforeMs));
    return { tps, latencyMs, poolerTps };
  };
  return { path, run };
}

async function compareSettings(
  order: StackOrder,
  common: Omit<SelectsOrder, 'target' | 'isPooled'>,
  direct: SqlTarget,
  pool: SqlTarget,
): Promise<void> {
  const pooled = { target: pool, isPooled: true };
  const ways = {
    direct: { target: direct, isPooled: false },
    pooled,
    ...(order.baseline !== undefined && {
      "pooled, with the baseline's settings": { ...pooled, checkout: order.baseline },
    }),
  };
  const clients: (Selects & { readonly path: string })[] = [];
  try {
    for (const [path, way] of Object.entries(ways))
      clients.push({ path, ...(await startSelects({ ...common, ...way })) });
    for (const { run } of clients) await run(WARM_UP_S);
    const subjects = clients.map(({ path, run }) => ({ path, run: async (s: number) => ({ tps: await run(s) }) }));
    await compare(order, common.driver, subjects);
  } finally {
    for (const { stop } of clients) stop();
  }
}

/** The paths take turns, so that a slow minute affects them all. Each is compared with the first. */
async function compare(
  { runs, seconds, journal, say }: StackOrder,
  workload: string,
  subjects: readonly Subject[],
): Promise<void> {
  const rows = subjects.map((subject) => ({ ...subject, results: [] as Result[] }));
  for (let round = 0; round < runs; round += 1)
    for (const { run, results } of round % 2 === 0 ? rows : rows.toReversed()) results.push(await run(seconds));
  const directTps = summarise(rows[0]?.results.map(({ tps }) => tps) ?? []).median;
  for (const { path, results } of rows) {
    const medianOf = (field: 'latencyMs' | 'poolerTps'): number | undefined =>
      results[0]?.[field] && summarise(results.flatMap((result) => result[field] ?? [])).median;
    const tps = summarise(results.map((result) => Math.round(result.tps)));
    const latencyMs = medianOf('latencyMs');
    const poolerTps = medianOf('poolerTps');
    journal.add('stack', KORNAK, { workload, path, tps, latencyMs, poolerTps });
    const rate = `${tps.median} tps (${tps.min}–${tps.max}), ${(tps.median / directTps).toFixed(2)} of direct`;
    say(`${workload}, ${path}: ${rate}, n = ${tps.n}${latencyMs === undefined ? '' : `, ${latencyMs.toFixed(3)} ms`}`);
    if (poolerTps !== undefined) say(`${workload}: PgBouncer would use a whole core at ${poolerTps} tps`);
  }
}

/** Configures the members, and returns the flags that do the same for PgBouncer. */
async function useTls({ dir, scope, members }: BenchCluster): Promise<TlsFlags> {
  const authority = await createAuthority(scope, new Date());
  const { certificate, key } = await issueCertificate(authority, { commonName: scope, hosts: [LOOPBACK] }, new Date());
  const files = { 'cert-file': certificate, 'key-file': key, 'server-ca-file': authority.certificate };
  for (const [name, text] of Object.entries(files)) {
    await writeFile(join(dir, name), text, { mode: 0o600 });
    giveTo(findServerOwner(), join(dir, name));
  }
  const tls = { ssl: 'on', ssl_cert_file: join(dir, 'cert-file'), ssl_key_file: join(dir, 'key-file') };
  for (const member of members) await member.edit({ postgresql: { parameters: { ...tls, shared_buffers: '256MB' } } });
  return Object.fromEntries(Object.keys(files).map((name) => [name, join(dir, name)])) as TlsFlags;
}
