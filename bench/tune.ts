// pgbench on one member, with PostgreSQL's defaults and then after `kornakctl tune`.
import { loadavg } from 'node:os';
import { join } from 'node:path';
import type { Member } from '../src/local/cluster/member.ts';
import { DEBIAN_BIN_DIR, KORNAK } from '../src/local/cluster/product.ts';
import { runChecked } from '../src/local/process/run.ts';
import { BenchCluster } from './cluster.ts';
import type { Journal } from './journal.ts';

interface TuneOrder {
  readonly runs: number;
  readonly seconds: number;
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

/** About 450 MB, which exceeds the default shared_buffers. */
const SCALE = 30;
const CLIENTS = 8;

export async function measureTuning(order: TuneOrder): Promise<void> {
  const cluster = await BenchCluster.prepare({ product: 'kornak', mode: 'off', members: 1, etcdMembers: 1 });
  try {
    const member = cluster.member('n1');
    await member.edit({ postgresql: { parameters: { shared_buffers: null } } });
    member.start();
    await cluster.healthy();
    await pgbench(member, '--initialize', `--scale=${SCALE}`);
    await measure(member, 'default', order);
    order.say(await runChecked(KORNAK.ctl(member.file, 'tune', '--restart', '--force')));
    await measure(member, 'tuned', order);
  } finally {
    await cluster.stop();
  }
}

async function measure(member: Member, settings: string, { runs, seconds, journal, say }: TuneOrder): Promise<void> {
  const sharedBuffers = String(await member.show('shared_buffers'));
  for (let run = 0; run < runs; run += 1) {
    await member.sql('checkpoint');
    const output = await pgbench(member, `--client=${CLIENTS}`, `--time=${seconds}`);
    const tps = Math.round(Number(/^tps = ([\d.]+)/m.exec(output)?.[1]));
    const load = loadavg()[0]?.toFixed(1) ?? '';
    journal.add('tune', KORNAK, { settings, sharedBuffers, tps, seconds, load });
    say(`${settings} (shared_buffers ${sharedBuffers}): ${tps} tps, load average ${load}`);
  }
}

function pgbench({ target: { host, port, user, password } }: Member, ...args: readonly string[]): Promise<string> {
  const env = { PGHOST: host, PGPORT: String(port), PGUSER: user, PGPASSWORD: password };
  return runChecked([join(DEBIAN_BIN_DIR, 'pgbench'), ...args], { env });
}
