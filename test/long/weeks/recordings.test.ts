// The generator's server is compared with a real one. Each scene runs on both, and the judge must read the same figures.
// They go to build/results/outages/recordings/figures.json.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import { expect, test } from 'vitest';
import { poolRefusalsIn } from '../../../src/features/history/record/pool-refusals.ts';
import { sum } from '../../../src/features/history/series.ts';
import { Directory } from '../../../src/features/history/store/directory.ts';
import { HistoryStore } from '../../../src/features/history/store/store.ts';
import { SLICE_MS, startOf } from '../../../src/features/history/tiers.ts';
import { meanReading, readingOf } from '../../../src/features/history/trouble/reading.ts';
import type { Slice } from '../../../src/features/history/usage.ts';
import { NEEDS_PROXIES } from '../../support/routing.ts';
import { openStage, type Stage } from '../outages/stage.ts';
import { Dice } from './dice.ts';
import { awaitTasks } from './neighbors.ts';
import { Server } from './server.ts';

interface Scene {
  /** Runs until the signal. */
  readonly real: (stage: Stage, end: AbortSignal) => Promise<unknown>;
  readonly model: (server: Server, now: number) => void;
}

/** The first slice of each scene is left out. */
const SLICES = 3;
const DATA = `CREATE FUNCTION fetch_task() RETURNS void LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(5); END'`;
const statement = (text: string) => ({ user: 'shop', text });

function workers(count: number, ...statements: readonly string[]): Scene['real'] {
  const work = async (client: Client, end: AbortSignal): Promise<void> => {
    while (!end.aborted) for (const sql of statements) await client.query(sql);
  };
  return ({ session }, end) => Promise.all(Array.from({ length: count }, async () => work(await session('job'), end)));
}

/** The small shop starts 20 requests a second while `before` is in effect. */
function shopping(before: (stage: Stage) => Promise<() => Promise<unknown>>): Scene['real'] {
  return async (stage, end) => {
    const undo = await before(stage);
    stage.shop.requestsPerS = 20;
    await new Promise((resolve) => end.addEventListener('abort', resolve));
    stage.shop.requestsPerS = 0;
    await undo();
  };
}

function between(first: string, last: string): Scene['real'] {
  return shopping(async ({ session }) => {
    const client = await session('migrate');
    await client.query(first);
    return () => client.query(last);
  });
}

function serve(server: Server, pages: (count: number) => void): void {
  server.run(statement('charges'), 200, 0.1);
  for (const text of ['order', 'sell']) server.run(statement(text), 67, 0.2);
  pages(133);
}

const SCENES: Readonly<Record<string, Scene>> = {
  'a dropped column': {
    real: between('ALTER TABLE products RENAME price TO cost', 'ALTER TABLE products RENAME cost TO price'),
    model: (server) => serve(server, (count) => server.fail(statement('page'), count, 'column "price" does not exist')),
  },
  'a shop': {
    real: between('SELECT', 'SELECT'),
    model: (server) => serve(server, (count) => server.run(statement('page'), count, 0.1)),
  },
  'a stale password': {
    real: shopping(({ shop }) => shop.deploy({ password: 'stale' }).then(() => () => shop.deploy({}))),
    model: (server) => server.refuse({ user: 'shop', address: '127.0.0.1', cause: 'password' }, 200),
  },
  'a lock': {
    real: between('BEGIN; LOCK charges', 'COMMIT'),
    model: (server) => server.hang(statement('charges'), 10, 'Lock'),
  },
  'workers that sleep': {
    real: workers(8, 'SELECT id FROM orders WHERE id < 0', 'SELECT pg_sleep(1)'),
    model: (server, now) => awaitTasks({ user: 'shop', count: 8, style: 'sleep', pauseS: 1 }, now, server),
  },
  'workers that poll in a function': {
    real: workers(8, 'SELECT fetch_task()'),
    model: (server, now) => awaitTasks({ user: 'shop', count: 8, style: 'long poll', pauseS: 5 }, now, server),
  },
};

function figuresOf(slices: readonly Slice[]): Readonly<Record<string, number>> {
  const refused = slices.map(({ details }) => (details?.errors?.['login'] ?? 0) / (SLICE_MS / 1_000) / slices.length);
  return { ...meanReading(slices.map((slice) => readingOf(slice))).figures, refusals: sum(refused) };
}

function modelled({ model }: Scene): readonly Slice[] {
  const server = new Server(new Dice(1));
  return Array.from({ length: 30 }, (_, now) => {
    model(server, now);
    return server.record(0, (line) => poolRefusalsIn(line, 'pg1', [{ key: 'shop\tshop' }])).slice;
  });
}

test.skipIf(NEEDS_PROXIES[0])('generated slices have the figures of recorded ones', { timeout: 600_000 }, async () => {
  const stage = await openStage({ name: 'recordings', data: DATA });
  const startMs = startOf(Date.now(), SLICE_MS) + 3 * SLICE_MS;
  const endOf = (index: number): number => startMs + (index + 1) * SLICES * SLICE_MS;
  await sleep(startMs - Date.now());
  for (const [index, { real }] of Object.values(SCENES).entries())
    await real(stage, AbortSignal.timeout(endOf(index) + 500 - Date.now()));
  await sleep(2_000);

  const store = new HistoryStore(new Directory(`${stage.member.dataDir}.kornak/features/history`));
  const results = [];
  for (const [index, [name, scene]] of Object.entries(SCENES).entries()) {
    const slices = [] as Slice[];
    const period = { from_ms: endOf(index - 1) + SLICE_MS, to_ms: endOf(index) };
    for await (const slice of store.slices(period, SLICE_MS)) slices.push(slice);
    results.push({ name, real: figuresOf(slices), model: figuresOf(modelled(scene)) });
  }
  await writeFile(join(stage.results, 'figures.json'), JSON.stringify(results, null, 2));
  for (const { name, real, model } of results)
    for (const [figure, value] of Object.entries(model)) {
      // The log is read in the background, so the errors of the first slice may be counted in the second.
      const margin = 1.5 + value * (['errors', 'faults', 'refusals'].includes(figure) ? 0.5 : 0.25);
      expect.soft(Math.abs((real[figure] ?? 0) - value), `${name}: ${figure}`).toBeLessThanOrEqual(margin);
    }
});
