// pgbench on one member: with PostgreSQL's defaults, after `kornakctl tune`, and without each group of its proposals.
import { isDeepStrictEqual } from 'node:util';
import { fill } from '../lab/writer/pgbench.ts';
import type { Member } from '../src/local/cluster/member.ts';
import { KORNAK } from '../src/local/cluster/product.ts';
import { runChecked } from '../src/local/process/run.ts';
import { until } from '../src/local/wait.ts';
import { BenchCluster } from './cluster.ts';
import type { Journal } from './journal.ts';
import { timePgbench } from './pgbench.ts';

interface TuneOrder {
  readonly runs: number;
  readonly seconds: number;
  /** If empty, every variant. */
  readonly only: readonly string[];
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

type ServerSettings = Readonly<Record<string, string>>;

/** About 900 MB, seven times the default shared_buffers. */
const SCALE = 60;
const CLIENTS = ['--client=16', '--protocol=prepared'];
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
  const cluster = await BenchCluster.prepare({ product: 'kornak', mode: 'off', members: 1, etcdMembers: 1 });
  try {
    const member = cluster.member('n1');
    await member.edit({ postgresql: { parameters: { shared_buffers: null } } });
    member.start();
    await cluster.healthy();
    const defaults = await readSettings(member);
    order.say(await runChecked(KORNAK.ctl(member.file, 'tune', '--storage', 'ssd', '--restart', '--force')));
    const proposals = Object.entries(await readSettings(member)).filter(([name, value]) => defaults[name] !== value);
    await fill(cluster, SCALE);
    await member.sql('checkpoint', [], CHECKPOINT_MS);
    const variants = Object.entries(VARIANTS).filter(([name]) => order.only.length === 0 || order.only.includes(name));
    for (let run = 0; run < order.runs; run += 1) {
      // Every other round is reversed, so that the aging of the tables favors no variant.
      for (const [variant, isTuned] of run % 2 === 0 ? variants : variants.toReversed()) {
        const values = proposals.map(
          ([name, value]) => [name, isTuned(name) ? value : String(defaults[name])] as const,
        );
        await restartWith(member, Object.fromEntries(values));
        await measure(member, variant, order);
      }
    }
  } finally {
    await cluster.stop();
  }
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

/** A final checkpoint counts as part of the run, so that writes that were only postponed are no gain. */
async function measure(member: Member, settings: string, { seconds, journal, say }: TuneOrder): Promise<void> {
  const counters = async (): Promise<{ readonly bytes: number; readonly checkpoints: number }> => {
    const [row] = await member.sql(
      "select pg_current_wal_lsn() - '0/0' as bytes, checkpoints_timed + checkpoints_req as count from pg_stat_bgwriter",
    );
    return { bytes: Number(row?.['bytes']), checkpoints: Number(row?.['count']) };
  };
  const before = await counters();
  const startMs = performance.now();
  const { transactions } = await timePgbench(member.target, seconds, CLIENTS);
  await member.sql('checkpoint', [], CHECKPOINT_MS);
  const tps = Math.round((transactions * 1_000) / (performance.now() - startMs));
  const after = await counters();
  const walBytes = Math.round((after.bytes - before.bytes) / transactions);
  const checkpoints = after.checkpoints - before.checkpoints - 1;
  journal.add('tune', KORNAK, { settings, tps, walBytes, checkpoints, seconds });
  say(
    `${settings.padEnd(15)} ${tps} tps, ${walBytes} bytes of WAL per transaction, ${checkpoints} checkpoints under load`,
  );
}
