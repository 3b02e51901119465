// How role changes and repairs scale with load, data, members and replication slots.
import { KORNAK } from '../../src/local/cluster/product.ts';
import { until } from '../../src/local/wait.ts';
import { fill, keepLoaded } from '../../lab/writer/pgbench.ts';
import { BenchCluster, type ClusterOrder } from '../cluster.ts';
import { type Fault, FAULTS } from '../failover/faults.ts';
import { runText } from '../failover/measure.ts';
import { type FaultRun, once } from '../failover/once.ts';
import { summarise, summaryToText } from '../summary.ts';
import { type GrowthParts, timed, type Trial } from './trial.ts';

const SCALE = 60;
/** Load before each fault, so that there is something to checkpoint. */
const DIRTY_MS = 10_000;
const SLOW_MS = 1_800_000;
const GIB = 2 ** 30;
/** Four of these rows fill a page, and are not compressed. */
const BALLAST = `insert into ballast select repeat('x', 1900) from generate_series(1, 131072)`;

export const ROLE_CHANGE_PARTS: GrowthParts = {
  load: { unit: 'pgbench scale', sizes: [SCALE], measure: measureLoad },
  data: { unit: 'GB', sizes: [1, 10], measure: measureData },
  members: { unit: 'members', sizes: [3, 9], measure: measureMembers },
  slots: { unit: 'slots', sizes: [20, 200], measure: measureSlots },
};

function measureLoad(trial: Trial): Promise<void> {
  return withCluster({}, async (cluster) => {
    await startFilled(cluster, trial.size);
    for (const member of cluster.members.slice(1)) member.start();
    await cluster.streaming(cluster.members.length - 1, SLOW_MS);
    await underLoad(cluster, () => repeat(trial, cluster, 'switchover', DIRTY_MS));
  });
}

/** Two members, to halve the disk space. After its node dies under load, a former primary is rewound. */
function measureData(trial: Trial): Promise<void> {
  return withCluster({ members: 2 }, async (cluster) => {
    await startFilled(cluster, SCALE);
    await growTo(cluster, trial.size * GIB);
    await timed(trial, 'clone', () => {
      cluster.member('n2').start();
      return cluster.streaming(1, SLOW_MS);
    });
    await underLoad(cluster, async () => {
      await repeat(trial, cluster, 'switchover', DIRTY_MS);
      const leader = await cluster.ready();
      await leader.killNode();
      await cluster.primary(SLOW_MS, leader);
      await timed(trial, 'rewind', () => {
        leader.start();
        return cluster.streaming(1, SLOW_MS);
      });
      if (!(await leader.log()).includes('event=member.rewound')) trial.say('  the former primary needed no rewind');
    });
  });
}

function measureMembers(trial: Trial): Promise<void> {
  return withCluster({ members: trial.size }, async (cluster) => {
    await timed(trial, 'new cluster', () => {
      cluster.startAll();
      return cluster.streaming(trial.size - 1, SLOW_MS);
    });
    await repeat(trial, cluster, 'switchover');
    await repeat(trial, cluster, 'node-dies');
  });
}

function measureSlots(trial: Trial): Promise<void> {
  const dcs = { postgresql: { use_pg_rewind: true, parameters: { max_replication_slots: trial.size + 10 } } };
  return withCluster({ dcs }, async (cluster) => {
    cluster.startAll();
    const leader = await cluster.ready();
    const names = Array.from({ length: trial.size }, (_, index) => `slot_${index}`);
    const slots = Object.fromEntries(names.map((name) => [name, { type: 'physical' }]));
    const areCreated = async (): Promise<boolean> => {
      const found = cluster.members.map((it) =>
        it.sql('select from pg_replication_slots where slot_name = any($1)', [names]),
      );
      return (await Promise.all(found)).every((rows) => rows.length === names.length);
    };
    await timed(trial, 'slots created on all members', async () => {
      const { status, text } = await leader.api('/config', { method: 'PATCH', body: { slots } });
      if (status !== 200) throw new Error(`PATCH /config: ${status} ${text}`);
      await until('every member has every slot', areCreated, SLOW_MS);
    });
    await repeat(trial, cluster, 'switchover');
  });
}

async function withCluster(more: Partial<ClusterOrder>, work: (cluster: BenchCluster) => Promise<void>): Promise<void> {
  const cluster = await BenchCluster.prepare({ product: 'kornak', mode: 'on', ...more });
  try {
    await work(cluster);
  } finally {
    await cluster.stop();
  }
}

/** Starts and fills only the first member, so that the others are cloned. */
async function startFilled(cluster: BenchCluster, scale: number): Promise<void> {
  for (const member of cluster.members) await member.edit({ postgresql: { parameters: { shared_buffers: '1GB' } } });
  cluster.member('n1').start();
  await cluster.primary();
  await fill(cluster, scale);
}

async function growTo(cluster: BenchCluster, bytes: number): Promise<void> {
  const client = (await cluster.primary()).client(SLOW_MS);
  const size = async (): Promise<number> =>
    Number((await client.query<{ size: string }>('select pg_database_size(current_database()) as size')).rows[0]?.size);
  await client.connect();
  try {
    await client.query('create table ballast (filler text) with (autovacuum_enabled = off)');
    while ((await size()) < bytes) await client.query(BALLAST);
    await client.query('checkpoint');
  } finally {
    await client.end();
  }
}

async function underLoad(cluster: BenchCluster, work: () => Promise<void>): Promise<void> {
  const over = new AbortController();
  const load = keepLoaded(cluster, over.signal);
  try {
    await work();
  } finally {
    over.abort();
    await load;
  }
}

function faultOf(id: string): Fault {
  const fault = FAULTS.find((each) => each.id === id);
  if (fault === undefined) throw new Error(`unknown fault: ${id}`);
  return fault;
}

async function repeat(trial: Trial, cluster: BenchCluster, id: string, settleMs = 0): Promise<void> {
  const { part, size, journal, say } = trial;
  const fault = { ...faultOf(id), settleMs };
  const results: FaultRun[] = [];
  while (results.length < trial.runs) {
    const result = await once(cluster, fault);
    results.push(result);
    journal.add('growth', KORNAK, { part, size, step: id, ...result });
    say(runText('kornak', 'on', fault, result));
  }
  const outage = summaryToText(summarise(results.map(({ effectiveOutageMs }) => effectiveOutageMs)));
  say(`${part} ${size}: ${fault.title}: outage ${outage}; lost ${results.map(({ lost }) => lost).join(' ')}`);
}
