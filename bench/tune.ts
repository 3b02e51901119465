// pgbench on one member: with PostgreSQL's defaults, after `kornakctl tune`, and without each group of its proposals.
// A shared machine's speed drifts by more than the variants differ. Each therefore has its own server, and their clients take short turns.
import type { ChildProcess } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { fill } from '../lab/writer/pgbench.ts';
import type { Member } from '../src/local/cluster/member.ts';
import { KORNAK } from '../src/local/cluster/product.ts';
import { runChecked } from '../src/local/process/run.ts';
import { until } from '../src/local/wait.ts';
import { BenchCluster } from './cluster.ts';
import type { Journal } from './journal.ts';
import { startPgbench } from './pgbench.ts';

interface TuneOrder {
  /** For all variants together. */
  readonly seconds: number;
  /** If empty, every variant. */
  readonly only: readonly string[];
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

interface Server {
  readonly variant: string;
  readonly member: Member;
}

interface Counters {
  readonly bytes: number;
  readonly checkpoints: number;
}

type ServerSettings = Readonly<Record<string, string>>;

/** About 900 MB, seven times the default shared_buffers. */
const SCALE = 60;
const CLIENTS = ['--client=16', '--protocol=prepared'];
const TURN_MS = 1_000;
const CHECKPOINT_MS = 300_000;
const MEMORY = /^(shared_buffers|effective_cache_size|(maintenance_)?work_mem)$/;
const WAL = /wal|checkpoint/;

/** Whether each variant takes the proposed value of a parameter. */
const VARIANTS: Readonly<Record<string, (name: string) => boolean>> = {
  default: () => false,
  tuned: () => true,
  'without-memory': (name) => !MEMORY.test(name),
  'without-wal': (name) => !WAL.test(name),
  'without-others': (name) => MEMORY.test(name) || WAL.test(name),
};

export const TUNE_VARIANTS = Object.keys(VARIANTS);

export async function measureTuning(order: TuneOrder): Promise<void> {
  const clusters: BenchCluster[] = [];
  const servers: Server[] = [];
  try {
    for (const [variant, isTuned] of Object.entries(VARIANTS)) {
      if (order.only.length > 0 && !order.only.includes(variant)) continue;
      const cluster = await BenchCluster.prepare({ product: 'kornak', mode: 'off', members: 1, etcdMembers: 1 });
      clusters.push(cluster);
      servers.push({ variant, member: await startVariant(cluster, isTuned) });
    }
    await compare(servers, order);
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
}

async function startVariant(cluster: BenchCluster, isTuned: (name: string) => boolean): Promise<Member> {
  const member = cluster.member('n1');
  await member.edit({ postgresql: { parameters: { shared_buffers: null } } });
  member.start();
  await cluster.healthy();
  const defaults = await readSettings(member);
  await runChecked(KORNAK.ctl(member.file, 'tune', '--storage', 'ssd', '--restart', '--force'));
  const tuned = await readSettings(member);
  const reverted = Object.entries(defaults).filter(([name, value]) => tuned[name] !== value && !isTuned(name));
  await restartWith(member, Object.fromEntries(reverted));
  await fill(cluster, SCALE);
  await member.sql('checkpoint', [], CHECKPOINT_MS);
  return member;
}

async function readSettings(member: Member): Promise<ServerSettings> {
  const rows = await member.sql("select name, setting from pg_settings where context <> 'internal'");
  return Object.fromEntries(rows.map(({ name, setting }) => [String(name), String(setting)]));
}

async function restartWith(member: Member, parameters: ServerSettings): Promise<void> {
  const { status, text } = await member.api('/config', { method: 'PATCH', body: { postgresql: { parameters } } });
  if (status !== 200) throw new Error(`could not change the settings: ${status} ${text}`);
  await until('the server runs with the settings', async () => {
    await runChecked(KORNAK.ctl(member.file, 'restart', 'bench', '--force'));
    const running = await readSettings(member);
    return isDeepStrictEqual({ ...running, ...parameters }, running);
  });
}

/** Only the clients pause. A server's checkpoints and vacuum also run during the other turns, which evens out their cost. */
async function compare(servers: readonly Server[], { seconds, journal, say }: TuneOrder): Promise<void> {
  // This restarts each server's checkpoint_timeout at the same moment.
  await Promise.all(servers.map(({ member }) => member.sql('checkpoint', [], CHECKPOINT_MS)));
  const ready = await Promise.all(servers.map(async (it) => ({ ...it, before: await readCounters(it.member) })));
  const runs = ready.map((it) => ({ ...it, ...startPgbench(it.member.target, seconds, CLIENTS) }));
  const [turnsMs] = await Promise.all([
    takeTurns(runs.map(({ child }) => child)),
    Promise.allSettled(runs.map(({ result }) => result)),
  ]);
  const ended = await Promise.all(runs.map(async (it) => ({ ...it, after: await readCounters(it.member) })));
  for (const { variant, before, after, child, result } of ended) {
    const { transactions } = await result;
    const tps = Math.round((transactions * 1_000) / (turnsMs.get(child) ?? 0));
    const walBytes = Math.round((after.bytes - before.bytes) / transactions);
    const checkpoints = after.checkpoints - before.checkpoints;
    journal.add('tune', KORNAK, { settings: variant, tps, walBytes, checkpoints, seconds, variants: servers.length });
    say(
      `${variant.padEnd(15)} ${tps} tps, ${walBytes} bytes of WAL per transaction, ${checkpoints} checkpoints under load`,
    );
  }
}

/** Lets one client run at a time, in random order, until all have exited. Returns how long each ran. */
async function takeTurns(clients: readonly ChildProcess[]): Promise<ReadonlyMap<ChildProcess, number>> {
  const turnsMs = new Map<ChildProcess, number>();
  for (const client of clients) client.kill('SIGSTOP');
  while (clients.some(isRunning)) {
    const round = clients.filter(isRunning).map((client) => ({ client, rank: Math.random() }));
    for (const { client } of round.toSorted((a, b) => a.rank - b.rank)) {
      const startMs = performance.now();
      client.kill('SIGCONT');
      await sleep(TURN_MS);
      client.kill('SIGSTOP');
      turnsMs.set(client, (turnsMs.get(client) ?? 0) + performance.now() - startMs);
    }
  }
  return turnsMs;
}

function isRunning({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode === null && signalCode === null;
}

async function readCounters(member: Member): Promise<Counters> {
  const [row] = await member.sql(
    "select pg_current_wal_lsn() - '0/0' as bytes, checkpoints_timed + checkpoints_req as count from pg_stat_bgwriter",
  );
  return { bytes: Number(row?.['bytes']), checkpoints: Number(row?.['count']) };
}
