// How a call on a node reaches etcd, the members and the primary. This code runs on the host.
import { constants, readFile } from 'node:fs/promises';
import type { Client } from '../../client/client.ts';
import { loadCtlConfig } from '../../client/ctl-config.ts';
import { namedCluster } from '../../client/read-cluster.ts';
import { secretFromText } from '../../config/sources/secret-files.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import { Redacted } from '../../core/model/redacted.ts';
import { realClient } from '../../ctl/real-session.ts';
import type { RunSql } from '../../features/admin/roles/catalog.ts';
import { sqlOn } from '../../features/host/run-sql.ts';
import { type Host, SYSTEM_ROLES } from '../cluster-file/cluster-spec.ts';
import { passwordPath, PATHS } from '../render/layout.ts';
import type { FixedSettings } from '../render/manifest.ts';

/** The servers of which one is the primary. */
export interface Servers {
  readonly addresses: readonly string[];
  readonly port: number;
}

const CONNECT_MS = 4_000;
const QUERY_MS = 30_000;

let client: Client | undefined;

export async function nodeClient(): Promise<Client & { readonly cluster: string }> {
  const options = { configFile: PATHS.member, dcsUrl: undefined, isInsecure: false };
  client ??= await realClient(await loadCtlConfig(options, process.env));
  return { ...client, cluster: namedCluster(undefined, client) };
}

export function serversOf({
  nodes,
  fixed,
}: {
  readonly nodes: readonly Host[];
  readonly fixed: FixedSettings;
}): Servers {
  return { addresses: nodes.map(({ address }) => address), port: fixed['postgresql.port'] };
}

/** Logs in as the superuser. Throws if no server is the primary. */
export async function primarySql({ addresses, port }: Servers): Promise<RunSql> {
  // postgres owns the directory. With a link there, root would send it any file as the password.
  const text = await readFile(passwordPath('superuser'), {
    encoding: 'utf8',
    flag: constants.O_RDONLY | constants.O_NOFOLLOW,
  });
  const password = new Redacted(secretFromText(text));
  const options = { sslmode: 'verify-ca', sslrootcert: PATHS.authority };
  const login = { username: SYSTEM_ROLES.superuser, password, options };
  const failures: string[] = [];
  for (const host of addresses) {
    const sql = sqlOn({ host, port, database: 'postgres', login }, 'setup');
    try {
      const [row] = await sql({ timeoutMs: CONNECT_MS }, (query) => query('SELECT pg_is_in_recovery() AS standby'));
      if (row?.['standby'] === false) return sql;
      failures.push(`${host} is a standby`);
    } catch (error) {
      failures.push(`${host}: ${reasonOf(error)}`);
    }
  }
  throw new Error(`found no primary (${failures.join('; ')})`);
}

/** The first column of a query, which determines its type. A text with several statements gives no rows. */
export async function column<Value = string>(sql: RunSql, text: string, database = 'postgres'): Promise<Value[]> {
  const rows: unknown = await sql({ timeoutMs: QUERY_MS, database }, (query) => query(text));
  return Array.isArray(rows) ? rows.map((row: object) => Object.values(row)[0] as Value) : [];
}
