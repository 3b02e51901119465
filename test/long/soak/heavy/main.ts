import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { CountingWriter } from '../../../../lab/writer/counting-writer.ts';
import { fill, keepLoaded } from '../../../../lab/writer/pgbench.ts';
import { prepareCluster, type TestCluster } from '../../../support/kornak-cluster.ts';
import { SoakLedger } from '../ledger.ts';
import { type Act, ACTS } from './acts.ts';
import { LOST_COMMIT } from '../../../support/violations.ts';

const USAGE = `usage: npm run soak:heavy -- [--scale N] [--mode on|quorum] [--logs]
A switchover, a crash, a dead node and a restart under pgbench, on a database of N times 15 MiB. A row is added to
build/soak/heavy-ledger.jsonl; exit 1 if anything is refused, lost or cloned again. Then, or with --logs, the agents' logs are printed.`;
const HEALTHY_MS = 300_000;
/** Load time before each action and for each unit of scale, so that there is something to checkpoint and to recover. */
const DIRTY_MS = 250;

const { values } = parseArgs({
  options: {
    scale: { type: 'string', default: '60' },
    mode: { type: 'string', default: 'on' },
    logs: { type: 'boolean' },
  },
});
const { mode } = values;
const scale = Number(values.scale);

const say = (line: string): boolean => process.stdout.write(`${line}\n`);
const logsOf = async ({ members }: TestCluster) => (await Promise.all(members.map((it) => it.log()))).join('\n');

async function tried(cluster: TestCluster, writer: CountingWriter, act: Act) {
  await sleep(DIRTY_MS * Math.min(scale, 60));
  const sinceMs = performance.now();
  const failed = await act(cluster, await cluster.primary()).then(() => undefined, String);
  await writer.acknowledges(HEALTHY_MS);
  await cluster.streaming(2, HEALTHY_MS);
  return { failed, outageMs: Math.round(writer.outageMs(sinceMs)), wholeMs: Math.round(performance.now() - sinceMs) };
}

async function underLoad(cluster: TestCluster, writer: CountingWriter) {
  const over = new AbortController();
  await writer.start();
  const load = keepLoaded(cluster, over.signal);
  const acts = [];
  try {
    for (const [name, act] of Object.entries(ACTS)) {
      acts.push({ name, ...(await tried(cluster, writer, act)) });
      say(JSON.stringify(acts.at(-1)));
    }
    return acts;
  } finally {
    over.abort();
    await Promise.all([load, writer.stop()]);
  }
}

async function holds(cluster: TestCluster): Promise<boolean> {
  const ledger = new SoakLedger('heavy-ledger.jsonl');
  for (const member of cluster.members) await member.edit({ postgresql: { parameters: { shared_buffers: '1GB' } } });
  cluster.startAll();
  await cluster.streaming();
  await cluster.synchronous();
  await fill(cluster, scale);
  const writer = new CountingWriter(cluster);
  const acts = await underLoad(cluster, writer);
  const lost = (await writer.lost()).length;
  if (lost > 0) say(LOST_COMMIT);
  const clonedAgain = (await logsOf(cluster)).split('event=member.cloned').length - cluster.members.length;
  const [done] = await (await cluster.primary()).sql('select count(*)::int as transactions from pgbench_history');
  const result = { mode, scale, ...done, acknowledged: writer.acknowledged.length, lost, clonedAgain };
  ledger.append({ ...result, acts });
  say(JSON.stringify(result));
  return (
    lost === 0 &&
    clonedAgain === 0 &&
    Number(done?.['transactions']) > 0 &&
    acts.every(({ failed }) => failed === undefined)
  );
}

if (!Number.isInteger(scale) || scale < 1 || !['on', 'quorum'].includes(mode)) {
  say(USAGE);
  process.exit(2);
}
const made = await prepareCluster({ inMemory: false, dcs: { synchronous_mode: mode } });
try {
  process.exitCode = (await holds(made)) ? 0 : 1;
} finally {
  if (values.logs === true || process.exitCode !== 0) say(await logsOf(made));
  await made.stop();
}
