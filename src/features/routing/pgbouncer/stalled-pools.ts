// Finds pools whose queue does not move. PgBouncer's maxwait misses them if each waiting client is dropped after a short time.
import type { JsonRecord } from '../../../core/basics/json-record.ts';
import type { AdminConsole } from './console.ts';

export class StalledPools {
  /** When each state of a pool was first seen. */
  #sinceMs: ReadonlyMap<string, number> = new Map();

  reset(): void {
    this.#sinceMs = new Map();
  }

  /**
   * Takes the rows of SHOW POOLS, and returns the longest stall in seconds, if any. A pool stalls if its database completes no
   * transaction. Other users may still work there, so it also stalls if nothing happens on its own connections.
   */
  async read(admin: AdminConsole, pools: readonly JsonRecord[], nowMs: number): Promise<number | undefined> {
    const queued = pools.filter((pool) => Number(pool['cl_waiting']) > 0);
    const [servers, stats] =
      queued.length === 0 ? [[], []] : [await admin.query('SHOW SERVERS'), await admin.query('SHOW STATS')];
    const states = queued
      .flatMap((pool) => [progressOf(pool, stats), occupantsOf(pool, servers)])
      .filter((state) => state !== '');
    this.#sinceMs = new Map(states.map((state) => [state, this.#sinceMs.get(state) ?? nowMs]));
    return Math.round((nowMs - Math.min(nowMs, ...this.#sinceMs.values())) / 1000) || undefined;
  }
}

/** The time grows when a transaction ends. The count of PgBouncer 1.18 includes those that never got a server. */
function progressOf({ database, user }: JsonRecord, stats: readonly JsonRecord[]): string {
  return JSON.stringify([database, user, stats.find((row) => row['database'] === database)?.['total_xact_time']]);
}

/** The time of the last request distinguishes a client that has kept its server from one that has got it again. */
function occupantsOf({ database, user }: JsonRecord, servers: readonly JsonRecord[]): string {
  return servers
    .filter((server) => server['database'] === database && server['user'] === user && server['state'] === 'active')
    .map((server) => JSON.stringify([server['ptr'], server['link'], server['request_time']]))
    .toSorted()
    .join();
}
