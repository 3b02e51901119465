// Sends health checks at a fixed rate to an agent pinned to one core. Measures errors, latency and event loop delay.
import { execFileSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { BenchCluster } from '../cluster.ts';
import type { Member } from '../../src/local/cluster/member.ts';
import { PRODUCTS } from '../../src/local/cluster/product.ts';
import { quantile } from '../summary.ts';
import type { ApiOrder } from './api.ts';
import { Line } from './http-line.ts';

const [PER_SECOND, CLIENTS] = [2_000, 50];
const GAP_MS = (1_000 * CLIENTS) / PER_SECOND;
const WARM_S = 3;
const PATIENCE_MS = 5_000;

export async function measureRest({ products, seconds, journal, say }: ApiOrder): Promise<void> {
  for (const product of products) {
    const cluster = await BenchCluster.prepare({ product, mode: 'on' });
    try {
      cluster.startAll();
      const leader = await cluster.ready();
      execFileSync('taskset', ['-apc', '0', String(leader.agentPid)]);
      await load(leader.apiPort, WARM_S);
      const before = await delays(leader);
      const found = await load(leader.apiPort, seconds);
      const figures = { seconds, ...found, ...loopFigures(before, await delays(leader)) };
      journal.add('rest', PRODUCTS[product], figures);
      say(`${product}: ${JSON.stringify(figures)}`);
    } finally {
      await cluster.stop();
    }
  }
}

/** Latency counts from when the request was due, so it includes the backlog of a server that falls behind. */
async function load(port: number, seconds: number) {
  const times: number[] = [];
  const faults = { wrong: 0, unanswered: 0 };
  const beganMs = performance.now();
  const client = async (_: unknown, index: number): Promise<void> => {
    const [path, status] = index % 2 === 0 ? ['/primary', '200'] : ['/replica', '503'];
    let line = new Line(port);
    for (
      let dueMs = beganMs + (GAP_MS * index) / CLIENTS;
      performance.now() < beganMs + seconds * 1_000;
      dueMs += GAP_MS
    ) {
      if (dueMs > performance.now()) await sleep(dueMs - performance.now());
      const fromMs = Math.min(dueMs, performance.now());
      if (line.isOver) line = new Line(port);
      const late = setTimeout((it) => it.close(), PATIENCE_MS, line);
      const answer = await line.ask(`GET ${path} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n`);
      clearTimeout(late);
      if (answer.slice(9, 12) === status) times.push(performance.now() - fromMs);
      else faults[answer === '' ? 'unanswered' : 'wrong'] += 1;
    }
    line.close();
  };
  await Promise.all(Array.from({ length: CLIENTS }, client));
  const [p50Ms, p99Ms, maxMs] = [0.5, 0.99, 1].map((part) => quantile(times, part));
  return { perSecond: times.length / seconds, ...faults, p50Ms, p99Ms, maxMs };
}

/** The agent's histogram: buckets by upper bound in seconds, plus `sum` and `count`. Patroni has none. */
async function delays(node: Member): Promise<ReadonlyMap<string, number>> {
  const text = await (await fetch(`http://127.0.0.1:${node.apiPort}/metrics`)).text();
  const lines = text.matchAll(/^kornak_loop_delay_seconds_(\w+)\{.*?(?:le="(.*)")?\} (.*)$/gm);
  return new Map([...lines].map(([, suffix = '', bound = suffix, value]) => [bound, Number(value)]));
}

function loopFigures(before: ReadonlyMap<string, number>, after: ReadonlyMap<string, number>) {
  const added = (key: string): number => (after.get(key) ?? 0) - (before.get(key) ?? 0);
  const cycles = added('count');
  if (cycles === 0) return {};
  const bound = [...after.keys()].find((key) => added(key) === cycles);
  return { cycles, loopMeanMs: (1_000 * added('sum')) / cycles, loopBelowMs: 1_000 * Number(bound) };
}
