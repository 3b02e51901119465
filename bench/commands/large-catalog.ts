// Gives the cluster many databases, roles and tables, as a service with one database for each customer has.
import type { InstalledCluster } from '../../lab/installed/cluster.ts';
import { until } from '../../src/local/wait.ts';

export const LARGE = { databases: 300, roles: 2_000, tables: 20_000 };
/** Each customer's database has this many. The shop has the rest. */
const TABLES_EACH = 50;
const CREATE_MS = 600_000;

function createTables(count: number): string {
  const create = 'CREATE TABLE t%s (id serial PRIMARY KEY, amount bigint)';
  return String.raw`SELECT format('${create}', n) FROM generate_series(1, ${count}) n \gexec`;
}

/** The replicas copy the template's files themselves, so the databases need almost no WAL. */
const SQL = String.raw`SET synchronous_commit = off;
SELECT format('CREATE ROLE user%s LOGIN', n) FROM generate_series(1, ${LARGE.roles}) n \gexec
${createTables(LARGE.tables - LARGE.databases * TABLES_EACH)}
VACUUM ANALYZE;
CREATE DATABASE customer1 OWNER user1;
\connect customer1
SET synchronous_commit = off;
${createTables(TABLES_EACH)}
VACUUM ANALYZE;
\connect shop
SET synchronous_commit = off;
SELECT format('CREATE DATABASE customer%s OWNER user%1$s TEMPLATE customer1 %s', n,
  CASE WHEN current_setting('server_version_num')::int >= 150000 THEN 'STRATEGY file_copy' END)
FROM generate_series(2, ${LARGE.databases}) n \gexec`;

export async function createLargeCatalog(cluster: InstalledCluster): Promise<void> {
  await (await cluster.primary()).sql(SQL, 'shop', CREATE_MS);
  for (const node of cluster.nodes)
    await until(`${node.name} has every database`, () => node.sql('SELECT 1', `customer${LARGE.databases}`), CREATE_MS);
}
