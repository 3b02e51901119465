// What 50 clients see through real HAProxy and PgBouncer during switchovers, an agent upgrade and the death of a node.
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { BACKENDS } from '../../src/features/routing/haproxy/config.ts';
import { observeServers } from '../../src/features/routing/haproxy/runtime-socket.ts';
import type { Member } from '../../src/local/cluster/member.ts';
import { SUPERVISE } from '../../src/local/cluster/member-processes.ts';
import { KORNAK } from '../../src/local/cluster/product.ts';
import { proxiesFor, ProxyClients } from '../../lab/proxy/cluster-proxies.ts';
import type { Proxies } from '../../src/local/proxy/proxies.ts';
import { missingProxies } from '../../src/local/proxy/proxy-program.ts';
import { until } from '../../src/local/wait.ts';
import { longestGap } from '../../src/local/writer/ledger.ts';
import type { SqlTarget } from '../../src/local/writer/session.ts';
import { BENCH_USER, BenchCluster } from '../cluster.ts';
import { logMoment, wallOffsetMs } from '../failover/chain.ts';
import type { Journal } from '../journal.ts';
import { secondsText, summarise, summaryToText } from '../summary.ts';
import { type Application, nodePool, pgbench, POOLED_TABLE } from './pooled-clients.ts';

export interface RoutingOrder {
  /** Switchovers through PgBouncer. The other parts make fewer runs. */
  readonly runs: number;
  /** If empty, every part. */
  readonly only: readonly string[];
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

interface Rig {
  readonly cluster: BenchCluster;
  readonly proxies: Proxies;
  readonly runs: number;
}

interface Outcome {
  readonly text: string;
  readonly fields: Readonly<Record<string, unknown>>;
  readonly isFailure?: boolean;
}

const CLIENTS = 50;
const THINK_MS = 200;
const PASSWORD = 'bench-password';
/** The interval in widely copied guides. */
const GUIDE_CHECKS = 'inter 3s fall 3 rise 2';

const PARTS: Readonly<Record<string, (rig: Rig) => Promise<Outcome>>> = {
  pgbench: (rig) => pooledSwitchovers(rig, pgbench),
  pool: (rig) => pooledSwitchovers(rig, nodePool),
  haproxy: resumption,
  guide: withGuideChecks,
  upgrade,
  // It comes last, because the node stays dead.
  'kill-node': killNode,
};

export const ROUTING_PARTS = Object.keys(PARTS);

export async function measureRouting({ runs, only, journal, say }: RoutingOrder): Promise<void> {
  if (missingProxies().length > 0) throw new Error(`routing needs: apt-get install ${missingProxies().join(' ')}`);
  const cluster = await BenchCluster.prepare({ product: 'kornak', mode: 'on' });
  let proxies: Proxies | undefined;
  const failed: string[] = [];
  try {
    for (const member of cluster.members) member.start([SUPERVISE]);
    const primary = await cluster.ready();
    await primary.sql(`create role ${BENCH_USER} login password '${PASSWORD}';
      create table ${POOLED_TABLE} (at timestamptz default now()); grant all on ${POOLED_TABLE} to public`);
    proxies = await proxiesFor(cluster);
    await proxies.start();
    for (const [part, measure] of Object.entries(PARTS).filter(([it]) => only.length === 0 || only.includes(it))) {
      const { text, fields, isFailure } = await measure({ cluster, proxies, runs });
      journal.add('routing', KORNAK, { part, clients: CLIENTS, ...fields });
      say(`${part.padEnd(9)} ${text} (load ${journal.entries.at(-1)?.load.toFixed(1)})`);
      if (isFailure === true) failed.push(part);
    }
  } finally {
    await proxies?.stop();
    await cluster.stop();
  }
  if (failed.length > 0) throw new Error(`clients saw errors or lost writes in: ${failed.join(', ')}`);
}

function targetOf({ proxies }: Rig, port: 'write' | 'pgbouncer'): SqlTarget {
  return { ...proxies.target(port), user: BENCH_USER, password: PASSWORD };
}

/** Returns the new primary. */
async function switchOver({ cluster }: Rig): Promise<Member> {
  const leader = await cluster.ready();
  const { status, text } = await leader.api('/switchover', { method: 'POST', body: { leader: leader.name } });
  const name = /switched over to "(.*)"/.exec(text)?.[1];
  if (name === undefined) throw new Error(`the switchover failed: ${status} ${text}`);
  return cluster.member(name);
}

async function pooledSwitchovers(rig: Rig, application: Application): Promise<Outcome> {
  const { cluster, runs } = rig;
  const rows = async (): Promise<number> =>
    Number((await (await cluster.primary()).sql(`select count(*) from ${POOLED_TABLE}`))[0]?.['count']);
  const flows = async (): Promise<void> => {
    const from = await rows();
    await until('the clients commit', async () => (await rows()) >= from + CLIENTS);
  };
  const before = await rows();
  const target = targetOf(rig, 'pgbouncer');
  const stop = await application({ target, clients: CLIENTS, thinkMs: THINK_MS, dir: cluster.dir });
  try {
    await flows();
    for (let run = 0; run < runs; run += 1) await switchOver(rig).then(flows);
  } catch (error) {
    await stop();
    throw error;
  }
  const { transactions, failed, longestWaitMs } = await stop();
  const lost = Math.max(0, before + transactions - (await rows()));
  return {
    text: `${runs} switchovers through PgBouncer: ${failed} of ${transactions + failed} transactions failed, ${lost} lost, longest wait ${secondsText(longestWaitMs)}`,
    fields: { switchovers: runs, transactions, failed, lost, longestWaitMs },
    isFailure: failed + lost > 0,
  };
}

/** From the new primary's "ready to accept connections" to the first acknowledged write through HAProxy. */
async function resumption(rig: Rig, checks = 'router'): Promise<Outcome> {
  const clients = await ProxyClients.start(rig.cluster, targetOf(rig, 'write'), CLIENTS, THINK_MS);
  const resumedMs: number[] = [];
  try {
    for (let run = 0; run < Math.ceil(rig.runs / 2); run += 1) {
      // Otherwise the role could return to a former primary that HAProxy still considers up.
      await until('HAProxy knows one primary', async () => {
        const servers = await observeServers(rig.proxies.socket);
        return servers.filter(({ backend, isUp }) => backend === BACKENDS.write && isUp).length === 1;
      });
      const startedAtMs = Date.now();
      const primary = await switchOver(rig);
      await clients.served();
      const log = await readFile(join(primary.dir, KORNAK.serverLog), 'utf8');
      const promotedMs =
        (logMoment(log, startedAtMs, 'database system is ready to accept connections') ?? NaN) - wallOffsetMs();
      const first = clients.ledger.entries.find(({ atMs }) => atMs >= promotedMs);
      if (first === undefined) throw new Error(`found no write after the promotion of ${primary.name}`);
      resumedMs.push(first.atMs - promotedMs);
    }
  } finally {
    await clients.stop();
  }
  const lost = (await clients.lost()).length;
  return {
    text: `HAProxy (${checks}): writes resume ${summaryToText(summarise(resumedMs))} after the promotion, ${lost} lost`,
    fields: { checks, resumedMs, lost },
    isFailure: lost > 0,
  };
}

/** The same backend without a router, and without the rule that refuses clients while two servers are up. */
async function withGuideChecks(rig: Rig): Promise<Outcome> {
  const { router, haproxy } = rig.proxies;
  const generated = await readFile(haproxy.file, 'utf8');
  const restartWith = async (text: string): Promise<void> => {
    await haproxy.stop();
    await writeFile(haproxy.file, text);
    await haproxy.start();
  };
  await router.stop();
  await restartWith(generated.replace(/inter 2s.*?rise 1/, GUIDE_CHECKS).replaceAll(/^ *tcp-request.*\n/gm, ''));
  const outcome = await resumption(rig, GUIDE_CHECKS);
  await restartWith(generated);
  await router.start();
  await until('the router is back', () => rig.proxies.isHealthy());
  return outcome;
}

/** Half of the clients use each proxy. */
async function withBothPaths<T>(rig: Rig, work: (paths: readonly ProxyClients[]) => Promise<T>): Promise<T> {
  const paths: ProxyClients[] = [];
  try {
    for (const port of ['write', 'pgbouncer'] as const)
      paths.push(await ProxyClients.start(rig.cluster, targetOf(rig, port), CLIENTS / 2, THINK_MS));
    return await work(paths);
  } finally {
    await Promise.all(paths.map((clients) => clients.stop()));
  }
}

function upgrade(rig: Rig): Promise<Outcome> {
  return withBothPaths(rig, async (paths) => {
    const leader = await rig.cluster.ready();
    const count = Math.ceil(rig.runs / 4);
    for (let run = 0; run < count; run += 1) {
      const agentPid = (): number | undefined => leader.processes().agent[0]?.pid;
      const before = agentPid();
      leader.signal('SIGUSR2');
      await until(
        'a new agent answers',
        async () => agentPid() !== before && (await leader.api('/primary')).status === 200,
      );
      // One more round of HAProxy's checks, which would close the sessions.
      await sleep(2_500);
      await Promise.all(paths.map((clients) => clients.served()));
    }
    const cut = paths.flatMap(({ failures }) => failures).length;
    const text = `${count} replacements of the leader's agent (SIGUSR2): ${cut} client connections cut`;
    return { text, fields: { replacements: count, cut }, isFailure: cut > 0 };
  });
}

function killNode(rig: Rig): Promise<Outcome> {
  return withBothPaths(rig, async (paths) => {
    const leader = await rig.cluster.ready();
    const killedMs = performance.now();
    await leader.killNode();
    await Promise.all(paths.map((clients) => clients.served()));
    await Promise.all(paths.map((clients) => clients.stop()));
    const results = await Promise.all(
      paths.map(async (clients, index) => ({
        path: index === 0 ? 'HAProxy' : 'PgBouncer',
        acknowledged: clients.ledger.count,
        lost: (await clients.lost()).length,
        outageMs: longestGap(
          clients.ledger.entries.map(({ atMs }) => atMs),
          killedMs,
        ).gapMs,
      })),
    );
    const texts = results.map(
      (it) =>
        `${it.path} lost ${it.lost} of ${it.acknowledged} acknowledged writes, outage ${secondsText(it.outageMs)}`,
    );
    return { text: texts.join('; '), fields: { results }, isFailure: results.some(({ lost }) => lost > 0) };
  });
}
