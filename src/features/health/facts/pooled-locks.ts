// Finds session advisory locks in PgBouncer's server connections. The client's unlock goes to any connection of the pool, so such a
// lock can stay for as long as its connection is in use. pg_locks shows a session's lock and a transaction's alike.
import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import type { Shape } from '../../../client/endpoint.ts';
import { SqlFailure } from '../../../postgres/access/base/sql-failure.ts';
import type { LocalMember, Query } from '../../feature.ts';
import { selectRows } from '../../query.ts';
import type { PoolServer } from '../../routing/pgbouncer/clients.ts';

export const POOLED_LOCK = z.object({
  /** The arguments of pg_advisory_lock, such as `42` or `1, 2`. */
  key: z.string(),
  pid: z.number(),
  user: z.string(),
  database: z.string(),
  /** The host of the PgBouncer. */
  router: z.string(),
});
export type PooledLock = Shape<typeof POOLED_LOCK>;

interface HeldLock extends Omit<PooledLock, 'router'> {
  readonly isExclusive: boolean;
  readonly isIdle: boolean;
  /** The session's count of transactions. 0 between two of them. */
  readonly transaction: number;
}

type Server = Pick<LocalMember, 'sql'>;

const WATCH_MS = 500;
const SQL_MS = 1_500;
/** Each test takes a connection. */
const TESTED_MAX = 3;
const LOCK_NOT_AVAILABLE = '55P03';

/** The limit leaves each session its first locks. */
const HELD = `
  select pid, usename as user, datname as database, mode = 'ExclusiveLock' as "isExclusive",
    case objsubid when 1 then (classid::int8 << 32 | objid::int8)::text else format('%s, %s', classid::int4, objid::int4) end as key,
    split_part(virtualtransaction, '/', 2)::int8 as transaction, state = 'idle' and virtualtransaction like '%/0' as "isIdle"
  from pg_locks join pg_stat_activity using (pid)
  where locktype = 'advisory' and granted and backend_type = 'client backend' and application_name not like 'Kornak %'
  order by row_number() over (partition by pid order by classid, objid) limit 1000`;

async function heldLocks(query: Query): Promise<ReadonlyMap<string, HeldLock>> {
  return new Map((await selectRows<HeldLock>(query, HELD)).map((lock) => [idOf(lock), lock]));
}

function idOf({ pid, key }: HeldLock): string {
  return `${pid} ${key}`;
}

/** Returns one lock for each connection. `ask` says which of the backends belong to a PgBouncer. */
export async function pooledLocks(
  server: Server,
  ask: (pids: readonly number[]) => Promise<readonly PoolServer[]>,
): Promise<readonly PooledLock[]> {
  const lasting = await server.sql({ timeoutMs: SQL_MS }, lastingLocks);
  if (lasting.length === 0) return [];
  const connections = await ask([...new Set(lasting.map(({ pid }) => pid))]);
  const pooled = lasting.flatMap((lock) => {
    const router = connections.find(({ pid, user }) => pid === lock.pid && user === lock.user)?.router;
    return router === undefined ? [] : { ...lock, router };
  });
  const busy = pooled.filter(({ isIdle, isExclusive }) => !isIdle && isExclusive).slice(0, TESTED_MAX);
  const outlasts = await Promise.all(busy.map((lock) => outlastsTransactions(server, lock)));
  const found = [...pooled.filter(({ isIdle }) => isIdle), ...busy.filter((_, index) => outlasts[index])];
  return found
    .filter(({ pid }, index) => found.findIndex((it) => it.pid === pid) === index)
    .map(({ key, pid, user, database, router }) => ({ key, pid, user, database, router }));
}

/** The locks that a session has in two readings, unless both fall into one transaction. `isIdle` is about either reading. */
async function lastingLocks(query: Query): Promise<readonly HeldLock[]> {
  const before = await heldLocks(query);
  if (before.size === 0) return [];
  await sleep(WATCH_MS);
  return [...(await heldLocks(query))].flatMap(([id, lock]) => {
    const first = before.get(id);
    const isIdle = lock.isIdle || first?.isIdle === true;
    return first !== undefined && (isIdle || first.transaction !== lock.transaction) ? { ...lock, isIdle } : [];
  });
}

/**
 * A connection of a busy pool is hardly ever idle, and each of its transactions may take the same lock. So this waits for the lock,
 * which a transaction would pass on when it ends. The statement releases it at once.
 */
function outlastsTransactions(server: Server, lock: HeldLock): Promise<boolean> {
  const keys = lock.key.split(', ');
  const wait = `select pg_advisory_xact_lock_shared(${keys.length === 1 ? '$1::int8' : '$1::int4, $2::int4'})`;
  return server.sql({ timeoutMs: SQL_MS, database: lock.database }, async (query) => {
    await query(`SET lock_timeout = ${WATCH_MS}`);
    const before = (await heldLocks(query)).get(idOf(lock));
    if (before === undefined || before.isIdle) return before !== undefined;
    try {
      await query(wait, keys);
      return false;
    } catch (error) {
      if (!(error instanceof SqlFailure && error.code === LOCK_NOT_AVAILABLE)) throw error;
    }
    const after = (await heldLocks(query)).get(idOf(lock));
    // One transaction can have ended just outside the wait.
    return (
      after !== undefined && (after.isIdle || (before.transaction > 0 && after.transaction > before.transaction + 1))
    );
  });
}
