// Measures what the load history costs. One-member clusters run at the same time: with it, without it, and from another release.
import { chmod, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import { type Cluster, prepareCluster } from '../../lab/cluster/cluster.ts';
import { HOUR_MS } from '../../src/core/basics/magnitudes.ts';
import type { LoadReport } from '../../src/features/history/model.ts';
import { sum } from '../../src/features/history/series.ts';
import { stepsOf } from '../../src/features/history/tiers.ts';
import { allOf } from '../../src/local/cluster/member-processes.ts';
import type { Member } from '../../src/local/cluster/member.ts';
import { KORNAK, kornakAt, type Product } from '../../src/local/cluster/product.ts';
import { findServerOwner, giveTo } from '../../src/local/process/postgres-account.ts';
import { argumentsOf } from '../../src/local/process/processes.ts';
import { BENCH_USER } from '../cluster.ts';
import type { CostOrder } from '../cost/order.ts';
import { cpuMs, memoryOf } from '../cost/process-cost.ts';
import { newClient } from '../../src/local/writer/session.ts';
import { generateHistory } from './generate.ts';

const SESSIONS = 200;
const LOCK_WAITERS = 20;
const STATEMENTS = 5_000;
const SETTLE_MS = 25_000;
/** The longest period at each resolution, and the longest that has a complete one before it. */
const PERIOD_HOURS = [1, 13, 66, 168, 336];

export async function measureHistory({ seconds, journal, say }: CostOrder, baseline?: string): Promise<void> {
  const note = (figure: string, fields: Readonly<Record<string, number | string>>): void => {
    journal.add(`history-${figure}`, KORNAK, fields);
    const texts = Object.entries(fields).map(([name, it]) => `${name}=${typeof it === 'number' ? it.toFixed(2) : it}`);
    say(`${figure}: ${texts.join(' ')}`);
  };
  const compare = async (figure: string, members: readonly Member[]): Promise<void> => {
    for (const cost of await Promise.all(members.map((member) => costOf(member, seconds)))) note(figure, cost);
  };
  const dir = await mkdtemp(join(tmpdir(), 'kornak-history-'));
  const clusters: Cluster[] = [];
  const start = async (name: string, product: Product, kornak: object): Promise<Member> => {
    const cluster = await oneMember(name, product, kornak);
    clusters.push(cluster);
    return cluster.member(name);
  };
  try {
    const on = await start('on', KORNAK, {});
    const state = `${on.dataDir}.kornak`;
    const history = `${on.dataDir}.kornak/features/history`;
    note('disk', { statements: STATEMENTS, MB: (await generateHistory(history, STATEMENTS)) / 1e6 });
    const owner = findServerOwner();
    for (const path of ['', ...(await readdir(state, { recursive: true }))]) giveTo(owner, join(state, path));
    await chmod(state, 0o700);
    const off = await start('off', KORNAK, { history: { enabled: false } });
    const all = [on, off, ...(baseline === undefined ? [] : [await start('baseline', kornakAt(baseline), {})])];
    for (const member of all) member.start();
    for (const cluster of clusters)
      await (await cluster.primary()).sql(`create extension pg_stat_statements; create role ${BENCH_USER} login`);
    const [bytes] = await Promise.all([generateHistory(dir, 10 * STATEMENTS), sleep(SETTLE_MS)]);
    note('disk', { statements: 10 * STATEMENTS, MB: bytes / 1e6 });
    await compare('idle', all);
    for (const hours of PERIOD_HOURS) note('read', { hours, ...(await readTimes(on, hours)) });
    await underLoad(all, () => compare('busy', all));
    const { sessions } = await reportOf(on, '20s');
    if ((sessions ?? 0) < 0.9 * SESSIONS) throw new Error(`the history has ${sessions} of ${SESSIONS} sessions`);
  } finally {
    await Promise.all([rm(dir, { recursive: true }), ...clusters.map((cluster) => cluster.stop())]);
  }
}

function oneMember(name: string, product: Product, kornak: object): Promise<Cluster> {
  return prepareCluster({
    members: [name],
    seed: true,
    product: () => product,
    firstHbaLines: [`host all ${BENCH_USER} 127.0.0.1/32 trust`],
    dcs: { postgresql: { parameters: { max_connections: SESSIONS + 50 } } },
    parameters: { shared_preload_libraries: 'pg_stat_statements', 'pg_stat_statements.max': STATEMENTS + 500 },
    more: () => ({ kornak: { alerts: { enabled: true }, locks: { end_sessions: true }, ...kornak } }),
  });
}

/** Of the feature host and of PostgreSQL, with the backends that have exited and without the benchmark's own. */
async function costOf(member: Member, seconds: number): Promise<Record<string, number | string>> {
  const pids = (): readonly number[] =>
    allOf(member.processes())
      .map(({ pid }) => [pid, argumentsOf(pid).join(' ')] as const)
      .filter(
        ([, command]) => /bundle\/features\.js|^\S*postgres[ :]/.test(command) && !command.includes(` ${BENCH_USER} `),
      )
      .map(([pid]) => pid);
  const usedMs = async (): Promise<number> => sum(await Promise.all(pids().map((pid) => cpuMs(pid, true))));
  const before = await usedMs();
  await sleep(seconds * 1000);
  const percent = ((await usedMs()) - before) / seconds / 10;
  const memory = await Promise.all(pids().map(memoryOf));
  return { history: member.name, percentOfCore: percent, MiB: sum(memory.map(({ pssMiB }) => pssMiB)) };
}

async function reportOf(member: Member, period: string): Promise<LoadReport> {
  const { code, stdout, stderr } = await member.ctl('stats', 'queries', '--since', period, '--json');
  if (code !== 0) throw new Error(stderr);
  return JSON.parse(stdout) as LoadReport;
}

/** The member's answer, and then the whole command with the start of kornakctl. */
async function readTimes(member: Member, hours: number): Promise<Record<string, number>> {
  const steps = stepsOf({ from_ms: Date.now() - hours * HOUR_MS, to_ms: Date.now() }, Date.now());
  const startMs = performance.now();
  const { status } = await member.api(
    `/kornak/history/load?from_ms=${steps.from_ms}&to_ms=${steps.to_ms}&step_ms=${steps.step_ms}`,
  );
  const answeredMs = performance.now();
  const { queries } = await reportOf(member, `${hours}h`);
  if (status !== 200 || !queries[0]?.query) throw new Error(`no query was named for ${hours} hours`);
  return { requestMs: answeredMs - startMs, commandMs: performance.now() - answeredMs };
}

/** Every session is active, some in a lock queue, and every statement runs between two readings. */
async function underLoad(members: readonly Member[], measure: () => Promise<void>): Promise<void> {
  const columns = (index: number): string =>
    Array.from(index.toString(2), (bit) => (bit === '0' ? 'true' : '1')).join(', ');
  const statements = Array.from({ length: STATEMENTS }, (_, index) => `select ${columns(index)}`).join(';');
  const connect = async ({ target }: Member): Promise<Client> => {
    const client = newClient({ ...target, user: BENCH_USER }, { connectionTimeoutMillis: 30_000 });
    await client.connect();
    return client;
  };
  for (const member of members)
    for (let index = 0; index < SESSIONS; index += 1) {
      const sql = `select pg_advisory_lock(${Math.max(index, LOCK_WAITERS)}), pg_sleep(86400), ${columns(index % 50)}`;
      // It fails when the cluster stops.
      (await connect(member)).query(sql).catch(() => undefined);
    }
  const workers = await Promise.all(members.map(connect));
  const runAll = (): Promise<unknown> => Promise.all([sleep(5_000), ...workers.map((it) => it.query(statements))]);
  await runAll();
  const ended = new AbortController();
  const measured = measure().finally(() => ended.abort());
  while (!ended.signal.aborted) await Promise.race([runAll(), measured]);
  await measured;
}
