// Ten incidents that others have described in public, rebuilt under Vendure. A model chose them, and wrote down each
// cause and what counts as naming it, before it had read the history's code or seen a report. Three patterns were
// widened afterwards, because they missed the wording of a correct finding.
import { rm } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client, DatabaseError } from 'pg';
import type { Deployment } from '../../../lab/applications/deployment.ts';
import type { LoadFinding } from '../../../src/features/history/model.ts';

export interface Scene {
  readonly deployment: Deployment;
  /** Runs SQL in the shop's database as the superuser, on a connection that stays open. */
  readonly sql: (statements: string) => Promise<unknown>;
  /** Logs in to PostgreSQL as the shop's user. The session ends with the incident. */
  readonly session: (application: string) => Promise<Client>;
  /** 0 lifts the limit. */
  readonly limitDisk: (bytesPerSecond: number) => Promise<void>;
}

export interface Incident {
  readonly name: string;
  /** Where it is described. */
  readonly source: string;
  readonly cause: string;
  /** The first finding names the cause if it matches all of these. */
  readonly named: readonly RegExp[];
  /** SQL that runs before the shop opens. */
  readonly schema?: string;
  /** Work that runs in the calm period too. */
  readonly background?: (scene: Scene, end: AbortSignal) => Promise<unknown>;
  /** Causes the incident, and repairs it at `end`. */
  readonly plant: (scene: Scene, end: AbortSignal) => Promise<unknown>;
}

export function outcomeOf({ named }: Incident, [first]: readonly LoadFinding[]) {
  if (first === undefined) return 'no finding';
  if (first.kind === 'unexplained') return 'cannot tell';
  const text = [first.summary, first.query, first.hint].join(' ');
  return named.every((pattern) => pattern.test(text)) ? 'named' : 'wrong cause';
}

const DEADLOCK = '40P01';
const TOO_MANY_CONNECTIONS = '53300';

async function reached(end: AbortSignal): Promise<void> {
  if (!end.aborted) await new Promise((resolve) => end.addEventListener('abort', resolve));
}

function between(start: readonly string[], repair: readonly string[]): Incident['plant'] {
  return async ({ sql }, end) => {
    for (const statement of start) await sql(statement);
    await reached(end);
    for (const statement of repair) await sql(statement);
  };
}

function tolerate(code: string): (error: DatabaseError) => void {
  return (error) => {
    if (error.code !== code) throw error;
  };
}

/** Copies the first row of a table. `changes` is the SQL of a JSON object with the columns that differ in copy `n`. */
function copies(table: string, count: number, changes: string): string {
  return `INSERT INTO ${table} SELECT copy.* FROM (SELECT to_jsonb(t) AS first FROM ${table} t LIMIT 1) template,
    generate_series(1, ${count}) n, jsonb_populate_record(NULL::${table}, first || ${changes}) copy;`;
}

export const PUBLISHED_INCIDENTS: readonly Incident[] = [
  {
    name: 'a plan that flips after ANALYZE',
    source: 'https://clerk.com/blog/2026-02-19-system-outage-postmortem',
    cause: 'New statistics make the planner read all of order_line to find the lines of one order.',
    named: [/slower|plan/i, /order_line|SELECT "line"\./],
    schema: `SET session_replication_role = replica;
      ${copies('order_line', 200_000, `jsonb_build_object('id', -n, 'orderId', -n)`)}
      RESET session_replication_role`,
    plant: between(
      ['ALTER TABLE order_line ALTER "orderId" SET (n_distinct = 1)', 'ANALYZE order_line ("orderId")'],
      ['ALTER TABLE order_line ALTER "orderId" RESET (n_distinct)', 'ANALYZE order_line ("orderId")'],
    ),
  },
  {
    name: 'a queue behind an old snapshot',
    source: 'https://brandur.org/postgres-queues',
    cause: 'A transaction of analytics keeps deleted rows, so each poll of the outbox passes more of them.',
    named: [/analytics/, /snapshot|dead rows|vacuum/i],
    schema: `CREATE TABLE outbox AS SELECT generate_series(1, 1200000) AS id;
      ALTER TABLE outbox ADD PRIMARY KEY (id), OWNER TO vendure`,
    background: ({ session }, end) =>
      Promise.all(
        Array.from({ length: 6 }, async () => {
          const worker = await session('outbox-worker');
          while (!end.aborted) {
            const take = `DELETE FROM outbox WHERE id = ANY (ARRAY(
              SELECT id FROM outbox ORDER BY id LIMIT 400 FOR UPDATE SKIP LOCKED))`;
            await Promise.all([worker.query(take), sleep(100)]);
          }
        }),
      ),
    async plant({ session }, end) {
      const analytics = await session('analytics');
      await analytics.query('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM customer');
      await reached(end);
      await analytics.query('COMMIT');
    },
  },
  {
    name: 'a forgotten prepared transaction',
    source: 'https://richyen.com/postgres/2020/05/25/dont-leave-me-hanging.html',
    cause: 'A prepared transaction, whose session has ended, holds the locks on the stock.',
    named: [/prepared transaction/i],
    async plant({ session, sql }, end) {
      const coordinator = await session('warehouse');
      await coordinator.query(`BEGIN; UPDATE stock_level SET "stockOnHand" = "stockOnHand" + 1;
        PREPARE TRANSACTION 'delivery'`);
      await coordinator.end();
      await reached(end);
      await sql(`ROLLBACK PREPARED 'delivery'`);
    },
  },
  {
    name: 'batches that deadlock',
    source: 'https://paulchobert.com/blog/postgres-deadlocks-insert-into-on-conflict',
    cause: 'Two importers update the stock in opposite orders, and deadlock again and again.',
    named: [/deadlock/i],
    plant: ({ session }, end) =>
      Promise.all(
        [1, -1].map(async (direction) => {
          const importer = await session('stock-import');
          const ids = Array.from({ length: 20 }, (_, n) => n + 1).toSorted((a, b) => direction * (a - b));
          const update = 'UPDATE stock_level SET "stockOnHand" = "stockOnHand" + 1 WHERE "productVariantId" = $1';
          const batch = async (): Promise<void> => {
            for (const id of ids) await importer.query(update, [id]);
          };
          while (!end.aborted) {
            await importer.query('BEGIN');
            await batch().catch(tolerate(DEADLOCK));
            await importer.query('COMMIT');
          }
        }),
      ),
  },
  {
    name: 'JIT compilation of short queries',
    source: 'https://solovyov.net/blog/2020/postgresql-query-jit/',
    cause: 'After a change of jit_above_cost, PostgreSQL compiles queries that take a millisecond to run.',
    named: [/jit/i],
    plant: between(
      ['ALTER SYSTEM SET jit_above_cost = 10', 'SELECT pg_reload_conf()'],
      ['ALTER SYSTEM RESET jit_above_cost', 'SELECT pg_reload_conf()'],
    ),
  },
  {
    name: 'too many partitions',
    source: 'https://www.kylehailey.com/post/postgres-partition-pains-lockmanager-waits',
    cause: 'The table payment gets 1,000 partitions, which each of its queries must plan and lock.',
    named: [/slower|planning|partition/i, /\bpayment\b/],
    schema: `CREATE TABLE old_payments (LIKE payment); ALTER TABLE old_payments OWNER TO vendure;
      DO $$ BEGIN FOR day IN 1..1000 LOOP
        EXECUTE format('CREATE TABLE payments_%s (PRIMARY KEY (id)) INHERITS (old_payments)', day);
        COMMIT;
      END LOOP; END $$`,
    plant: between(['ALTER TABLE old_payments INHERIT payment'], ['ALTER TABLE old_payments NO INHERIT payment']),
  },
  {
    name: 'a slow service called inside a transaction',
    source: 'https://wrocloverb.rubygraph.dev/nodes/connection-pool-contention-from-external-calls',
    cause: 'The shop waits for its payment provider while its transactions are open. PostgreSQL is idle.',
    named: [/idle in|idle transaction|open transaction|transactions? open/i, /vendure/],
    async plant({ deployment }, end) {
      const file = await deployment.save('slow-payments', '');
      await reached(end);
      await rm(file);
    },
  },
  {
    name: 'another program that takes the CPU',
    source:
      'https://linuxpolska.com/en/knowledge-base/blog/ryzen-under-pressure-how-cpu-resource-contention-degrades-postgresql-performance/',
    cause: "Programs other than PostgreSQL use all of the machine's CPU.",
    named: [/CPU/, /other (program|process|than PostgreSQL)|outside PostgreSQL|machine|host/i],
    async plant({ deployment }, end) {
      const programs = Array.from({ length: 5 * availableParallelism() }, () =>
        deployment.launch(['sha256sum', '/dev/zero'], {}, `${deployment.dir}/neighbor.log`),
      );
      await reached(end);
      for (const program of programs) program.signal('SIGKILL');
    },
  },
  {
    name: 'a throttled disk',
    source: 'https://gist.github.com/unnitallman/6ce1789bee1e896eef4471d0d13f2486',
    cause: "The volume has reached its provider's limit, so each commit waits for the disk.",
    named: [/disk|storage/i],
    async plant({ limitDisk }, end) {
      await limitDisk(50_000);
      await reached(end);
      await limitDisk(0);
    },
  },
  {
    name: 'leaked connections',
    source: 'https://infra-pr-548.onrender.com/post-mortems/category/database.html',
    cause: 'Idle sessions of mailer fill max_connections, so the pool cannot replace its connections.',
    named: [/max_connections|connection (limit|slots|was free)/i, /mailer/],
    async plant({ session, sql }, end) {
      const leaked: Client[] = [];
      const leak = async (): Promise<void> => {
        for (;;) leaked.push(await session('mailer'));
      };
      // The pool's connections end one by one, as they do at server_lifetime.
      const recycle = `SELECT pg_terminate_backend(pid) FROM pg_stat_activity
        WHERE usename = 'vendure' AND application_name <> 'mailer' AND state = 'idle' LIMIT 1`;
      while (!end.aborted) {
        await sql(recycle);
        await sleep(10);
        await leak().catch(tolerate(TOO_MANY_CONNECTIONS));
        await sleep(200);
      }
      await Promise.all(leaked.map((client) => client.end()));
    },
  },
];
