// What each proxy costs: pgbench directly, through HAProxy and through PgBouncer, with TLS on every connection as setup configures it.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { proxiesFor } from '../../lab/proxy/cluster-proxies.ts';
import { fill } from '../../lab/writer/pgbench.ts';
import { KORNAK } from '../../src/local/cluster/product.ts';
import { LOOPBACK } from '../../src/local/network/host.ts';
import { findServerOwner, giveTo } from '../../src/local/process/postgres-account.ts';
import type { Proxies } from '../../src/local/proxy/proxies.ts';
import type { SqlTarget } from '../../src/local/writer/session.ts';
import { createAuthority, issueCertificate } from '../../src/features/admin/tls/authority.ts';
import { BenchCluster } from '../cluster.ts';
import type { Journal } from '../journal.ts';
import { type PgbenchResult, startPgbench } from '../pgbench.ts';
import { summarise } from '../summary.ts';

interface StackOrder {
  readonly runs: number;
  readonly seconds: number;
  /** If empty, every workload. */
  readonly only: readonly string[];
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

const SCALE = 10;
/** About 1 MB. */
const LARGE_RESULT = "select repeat('x', 1000) from generate_series(1, 1000)";

const WORKLOADS: Readonly<Record<string, (script: string) => readonly string[]>> = {
  'read-only': () => ['--select-only', '--client=8'],
  'read-write': () => ['--client=8'],
  'one-client': () => ['--select-only'],
  connect: () => ['--select-only', '--connect'],
  'large-result': (script) => [`--file=${script}`, '--client=2'],
};

export const STACK_WORKLOADS = Object.keys(WORKLOADS);

export async function measureStack(order: StackOrder): Promise<void> {
  const cluster = await BenchCluster.prepare({ product: 'kornak', mode: 'on', members: 2, etcdMembers: 1 });
  const started: Proxies[] = [];
  try {
    const pgbouncerFlags = await useTls(cluster);
    cluster.startAll();
    const primary = await cluster.ready();
    await fill(cluster, SCALE);
    const chained = await proxiesFor(cluster, { pgbouncerFlags });
    const { authFile } = chained;
    const alone = await proxiesFor(cluster, { name: 'alone', isDirect: true, authFile, pgbouncerFlags });
    started.push(chained, alone);
    for (const proxies of started) await proxies.start();
    const paths = {
      direct: primary.target,
      haproxy: chained.target('write'),
      'pgbouncer and haproxy': chained.target('pgbouncer'),
      'pgbouncer alone': alone.target('pgbouncer'),
    };
    const script = join(cluster.dir, 'large.sql');
    await writeFile(script, LARGE_RESULT);
    for (const [workload, args] of Object.entries(WORKLOADS))
      if (order.only.length === 0 || order.only.includes(workload)) await compare(order, paths, workload, args(script));
  } finally {
    await Promise.all(started.map((proxies) => proxies.stop()));
    await cluster.stop();
  }
}

/** The paths take turns, so that a slow minute affects them all. */
async function compare(
  { runs, seconds, journal, say }: StackOrder,
  paths: Readonly<Record<string, SqlTarget>>,
  workload: string,
  args: readonly string[],
): Promise<void> {
  const rows = Object.entries(paths).map(([path, target]) => ({ path, target, results: [] as PgbenchResult[] }));
  for (let run = 0; run < runs; run += 1)
    for (const { target, results } of rows)
      results.push(await startPgbench(target, seconds, [...args, 'sslmode=require']).result);
  for (const { path, results } of rows) {
    const tps = summarise(results.map((result) => Math.round(result.tps)));
    const latencyMs = summarise(results.map((result) => result.latencyMs)).median;
    journal.add('stack', KORNAK, { workload, path, tps, latencyMs });
    say(`${workload}, ${path}: ${tps.median} tps (${tps.min}–${tps.max}), n = ${tps.n}, ${latencyMs.toFixed(3)} ms`);
  }
}

/** Configures the members, and returns the flags that do the same for PgBouncer. */
async function useTls({ dir, scope, members }: BenchCluster): Promise<Readonly<Record<string, string>>> {
  const authority = await createAuthority(scope, new Date());
  const { certificate, key } = await issueCertificate(authority, { commonName: scope, hosts: [LOOPBACK] }, new Date());
  const files = { 'cert-file': certificate, 'key-file': key, 'server-ca-file': authority.certificate };
  for (const [name, text] of Object.entries(files)) {
    await writeFile(join(dir, name), text, { mode: 0o600 });
    giveTo(findServerOwner(), join(dir, name));
  }
  const tls = { ssl: 'on', ssl_cert_file: join(dir, 'cert-file'), ssl_key_file: join(dir, 'key-file') };
  for (const member of members) await member.edit({ postgresql: { parameters: { ...tls, shared_buffers: '256MB' } } });
  return Object.fromEntries(Object.keys(files).map((name) => [name, join(dir, name)]));
}
