import { execFile } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { kornakAt, type Product, type ProductName, PRODUCTS } from '../../src/local/cluster/product.ts';
import { PACKAGE_ROOT } from '../../src/local/paths.ts';
import type { Journal } from '../journal.ts';
import { summarise } from '../summary.ts';
import { type Running, sideBySide } from './side-by-side.ts';

const run = promisify(execFile);

export interface ListOrder {
  readonly products: readonly ProductName[];
  readonly runs: number;
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

interface Case {
  readonly title: string;
  readonly command: readonly string[];
  /** Words that the output must contain. */
  readonly expected: readonly string[];
  /** The product whose figure this is in the journal. */
  readonly product?: ProductName;
}

/** Time from the start of the control program until it exits. */
export async function measureList(order: ListOrder): Promise<void> {
  const root = mkdtempSync(join(tmpdir(), 'kornak-bench-list-'));
  try {
    for (const path of ['bin', 'dist/bundle', 'dist/cli', 'package.json'])
      cpSync(join(PACKAGE_ROOT, path), join(root, path), { recursive: true });
    symlinkSync(join(PACKAGE_ROOT, 'node_modules'), join(root, 'node_modules'));
    // With NODE_EXTRA_CA_CERTS, Node.js 20 parses certificates before it runs any script. TMPDIR holds the code cache.
    const env = { ...process.env, NODE_EXTRA_CA_CERTS: undefined, TMPDIR: root };
    const bare = { title: 'node -e 0', command: [process.execPath, '-e', '0'], expected: [] };
    await sideBySide(order.products, (all) =>
      compare(order, [...all.flatMap((running) => casesOf(running, kornakAt(root))), bare], env),
    );
  } finally {
    rmSync(root, { recursive: true });
  }
}

/** In a checkout, kornakctl first compares every source file with the build. An installed package has no sources. */
function casesOf({ product, cluster, primary }: Running, installed: Product): readonly Case[] {
  const expected = cluster.members.map(({ name }) => name);
  const command = PRODUCTS[product].ctl(primary.file, 'list');
  if (product === 'patroni') return [{ title: 'patronictl list', command, expected, product }];
  return [
    { title: 'kornakctl list, installed', command: installed.ctl(primary.file, 'list'), expected, product },
    { title: 'kornakctl list, in a checkout', command, expected },
  ];
}

async function compare({ runs, journal, say }: ListOrder, cases: readonly Case[], env: NodeJS.ProcessEnv) {
  const rows = cases.map((each) => ({ ...each, times: [] as number[] }));
  // The first run only fills the disk cache and the code cache.
  for (const row of rows) await timed(row, env);
  for (let round = 0; round < runs; round += 1) for (const row of rows) row.times.push(await timed(row, env));
  const peer = rows.find(({ product }) => product === 'patroni');
  for (const { title, product, times } of rows) {
    if (product !== undefined) for (const tookMs of times) journal.add('list', PRODUCTS[product], { tookMs });
    const { median, min, max, n } = summarise(times);
    const ratio = peer === undefined ? '' : `, ${(median / summarise(peer.times).median).toFixed(2)} of Patroni's time`;
    say(`${title}: ${Math.round(median)} ms (${Math.round(min)}–${Math.round(max)}), n = ${n}${ratio}`);
  }
}

async function timed({ title, command: [program = '', ...args], expected }: Case, env: NodeJS.ProcessEnv) {
  const fromMs = performance.now();
  const { stdout } = await run(program, args, { env, timeout: 60_000 });
  const tookMs = performance.now() - fromMs;
  if (expected.some((word) => !stdout.includes(word))) throw new Error(`${title} printed: ${stdout}`);
  return tookMs;
}
