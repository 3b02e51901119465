// The CPU time of the checks whose cost grows with the number of tables. They run in this process, so that no other work of the feature
// host is counted. The postmaster accounts for the backends once they have exited.
import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redacted } from '../../src/core/model/redacted.ts';
import type { LocalMember } from '../../src/features/feature.ts';
import { holderFacts } from '../../src/features/health/facts/holders.ts';
import { SchemaScan } from '../../src/features/health/facts/schema-scan.ts';
import { sqlOn } from '../../src/features/host/run-sql.ts';
import { readUsage } from '../../src/features/tables/advice/usage.ts';
import { dueTables } from '../../src/features/tables/analyze/session.ts';
import type { Member } from '../../src/local/cluster/member.ts';
import { KORNAK } from '../../src/local/cluster/product.ts';
import { cpuMs } from './process-cost.ts';
import { type TablesOrder, withTables } from './tables.ts';

const HOUR_MS = 3_600_000;
/** The default `collect_interval`. */
const COLLECT_MS = 30_000;
const SQL_MS = 120_000;
const EXIT_MS = 300;

type Server = Pick<LocalMember, 'sql' | 'dataDir' | 'status'>;

export async function measureTableChecks(order: TablesOrder): Promise<void> {
  for (const tables of order.sizes) await withTables(tables, 'serial', (primary) => measureOn(primary, tables, order));
}

async function measureOn(primary: Member, tables: number, { journal, say }: TablesOrder): Promise<void> {
  // Only a sequence with a large value has its columns looked up.
  await primary.sql(
    'do $$ declare s oid; begin for s in select seqrelid from pg_sequence loop perform setval(s, 1000000); commit; end loop; end $$',
    [],
    SQL_MS,
  );
  const { host, port, user, password } = primary.target;
  const login = { username: user, password: new Redacted(password) };
  const sql = sqlOn({ host, port, database: 'postgres', login }, 'bench');
  const server = { sql, dataDir: primary.dataDir, status: () => undefined };
  const measure = async (part: string, work: () => Promise<unknown>): Promise<number> => {
    const cost = await costOf(server, work);
    journal.add('table-checks', KORNAK, { tables, part, ...cost });
    say(`${tables} tables, ${part}: ${Math.round(cost.tookMs)} ms, with ${Math.round(cost.usedMs)} ms of CPU`);
    return cost.usedMs;
  };
  await measure('one scan', () => new SchemaScan(server).refresh('fresh', SQL_MS));
  await measure('advice', async () => {
    const [skipped] = (await readUsage(server, 'a')).skipped;
    if (skipped !== undefined) throw new Error(skipped.reason);
  });
  await measure('listing the tables to analyze', () => dueTables(server, 'postgres'));
  for (const findings of [0, 1]) {
    if (findings > 0) await primary.sql(`select setval('t0_id_seq', 2000000000)`);
    const usedMs = await measure(`the checks of an hour, findings: ${findings}`, () =>
      checkForAnHour(server, findings),
    );
    say(`  ${((100 * usedMs) / HOUR_MS).toFixed(2)}% of a core`);
  }
}

/** Skips the waits between two readings. It also counts a connection for each reading, which the alerts open anyway. */
async function checkForAnHour(server: Server, findings: number): Promise<void> {
  let skippedMs = 0;
  const scan = new SchemaScan(server, () => performance.now() + skippedMs);
  for (; skippedMs < HOUR_MS; skippedMs += COLLECT_MS) {
    await server.sql({ timeoutMs: SQL_MS }, (query) => holderFacts(query, server));
    await scan.refresh('routine', SQL_MS);
  }
  if (scan.facts?.sequences.length !== findings || scan.facts.errors.length > 0)
    throw new Error(`the scan found ${JSON.stringify(scan.facts)}`);
}

export async function costOf(
  { dataDir }: Pick<Server, 'dataDir'>,
  work: () => Promise<unknown>,
): Promise<{ readonly tookMs: number; readonly usedMs: number }> {
  const postmaster = Number.parseInt(await readFile(`${dataDir}/postmaster.pid`, 'utf8'), 10);
  const used = async (): Promise<number> => {
    await sleep(EXIT_MS);
    return (await cpuMs(postmaster, true)) + (await cpuMs(process.pid));
  };
  const before = await used();
  const startMs = performance.now();
  await work();
  return { tookMs: performance.now() - startMs, usedMs: (await used()) - before };
}
