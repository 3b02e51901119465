// A shop's clients, on libpq with the URL that `kornakctl connect` prints. The buyers of one way in compete for one row.
import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { PACKAGE_ROOT } from '../../src/local/paths.ts';
import type { DriverLab } from '../drivers/driver-lab.ts';
import type { DriverWriter } from '../drivers/writer.ts';

/** An order locks the product's row, works for 20 ms, inserts a row and commits. `inserts` takes no lock. */
export type Workload = 'orders' | 'inserts';

/** The flags for `kornakctl connect`. */
export const SHOP_WAYS = {
  'Virtual IP': [],
  'Virtual IP, pooled': ['--pooled'],
  'Local proxy': ['--local-proxy'],
  'Local proxy, pooled': ['--local-proxy', '--pooled'],
} as const;
export type ShopWay = keyof typeof SHOP_WAYS;

export interface Buyers {
  readonly way: ShopWay;
  /** Two that keep their connections, and `visitor`. */
  readonly writers: readonly DriverWriter[];
  /** Logs in for each request, as an application without a pool does. */
  readonly visitor: DriverWriter;
}

export interface BuyerTally {
  /** The longest time between two sales of one buyer. */
  readonly waitMs: number;
  readonly failedLogins: number;
  readonly cutSessions: number;
}

export const BUYER = ['/usr/bin/python3', '-u', join(PACKAGE_ROOT, 'lab/shop/buyer.py')];
const PAUSE_MS = { kept: 20, 'per-request': 100 };
const FEED_PAUSE_MS = 5;

/** The local proxy must already run, if a way uses it. `lab.stopClients` ends the buyers. */
export async function startBuyers(
  lab: DriverLab,
  ways: readonly ShopWay[],
  workload: Workload = 'orders',
): Promise<readonly Buyers[]> {
  const { cluster } = lab;
  const primary = await cluster.primary();
  await primary.sql(`CREATE TABLE IF NOT EXISTS stock (product text PRIMARY KEY, sold int DEFAULT 0);
GRANT ALL ON stock TO PUBLIC;
INSERT INTO stock VALUES ${ways.map((way) => `('${way}')`).join(', ')} ON CONFLICT DO NOTHING`);
  const dir = await mkdtemp(join(cluster.dir, 'buyers-'));
  const startWay = async (way: ShopWay): Promise<Buyers> => {
    const url = await lab.printed({ driver: 'psql', flags: SHOP_WAYS[way] });
    const start = async (connection: keyof typeof PAUSE_MS): Promise<DriverWriter> => {
      const command = [...cluster.app.launchPrefix, ...BUYER, url, workload, connection, way];
      const client = await lab.start({ name: way, dir, command, env: { PGPASSWORD: cluster.password } });
      return lab.write(client, (id) => id, PAUSE_MS[connection]);
    };
    const writers = await Promise.all([start('per-request'), start('kept'), start('kept')]);
    return { way, writers, visitor: writers[0] };
  };
  return Promise.all(ways.map(startWay));
}

/** A client that keeps WAL flowing: it commits rows of 1 kB to the table `feed`, almost without a pause. */
export async function startFeed(lab: DriverLab, url: string): Promise<DriverWriter> {
  const { app, dir, password } = lab.cluster;
  await lab.cluster.sql(url, 'CREATE TABLE feed (id uuid, payload text)');
  const command = [...app.launchPrefix, ...BUYER, url, 'feed', 'kept', 'feed'];
  const client = await lab.start({ name: 'Feed', dir, command, env: { PGPASSWORD: password } });
  return lab.write(client, (id) => id, FEED_PAUSE_MS);
}

/** The waits and the errors that ended after `sinceMs`. */
export function tallyBuyers({ writers }: Buyers, sinceMs: number): BuyerTally {
  const errors = writers.flatMap((writer) => writer.errorsSince(sinceMs));
  const failedLogins = errors.filter((error) => error.includes('error login:')).length;
  const waitMs = Math.max(...writers.map((writer) => writer.longestGapMs(sinceMs)));
  return { waitMs, failedLogins, cutSessions: errors.length - failedLogins };
}
