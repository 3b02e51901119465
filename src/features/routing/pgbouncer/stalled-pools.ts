// Finds pools whose queue does not move. PgBouncer's maxwait misses them if each waiting client is dropped after a short time.
import type { JsonRecord } from '../../../core/model/json-record.ts';

export class StalledPools {
  /** When each pool was first seen with its present occupants. */
  #sinceMs: ReadonlyMap<string, number> = new Map();

  /** Takes the rows of SHOW POOLS in which clients wait, and those of SHOW SERVERS. Returns the longest stall in seconds, if any. */
  note(queued: readonly JsonRecord[], servers: readonly JsonRecord[], nowMs: number): number | undefined {
    const states = queued.map((pool) => occupantsOf(pool, servers)).filter((state) => state !== '');
    this.#sinceMs = new Map(states.map((state) => [state, this.#sinceMs.get(state) ?? nowMs]));
    return Math.round((nowMs - Math.min(nowMs, ...this.#sinceMs.values())) / 1000) || undefined;
  }
}

/** The time of the last request distinguishes a client that has kept its server from one that has got it again. */
function occupantsOf({ database, user }: JsonRecord, servers: readonly JsonRecord[]): string {
  return servers
    .filter((server) => server['database'] === database && server['user'] === user && server['state'] === 'active')
    .map((server) => JSON.stringify([server['ptr'], server['link'], server['request_time']]))
    .toSorted()
    .join();
}
