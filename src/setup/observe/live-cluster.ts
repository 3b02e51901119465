// Asks a running cluster about itself, on one of its nodes.
import { shownMembers } from '../../api/status/cluster-document.ts';
import { tryRead } from '../../client/read-cluster.ts';
import { parseJson } from '../../core/layout/compact-json.ts';
import { recordFromJson } from '../../core/layout/fields.ts';
import { isRecord } from '../../core/basics/json-record.ts';
import { withoutSecrets } from '../../core/settings/hidden-secrets.ts';
import { readCatalog as readAccess } from '../../features/admin/roles/catalog.ts';
import { LACKS_SCHEDULER_ACCESS } from '../../features/admin/roles/scheduler-access.ts';
import { AUTH_USER, HAS_LOOKUP } from '../../features/routing/pgbouncer/auth-sql.ts';
import { OLD_LOOKUP_DATABASES_SQL } from '../../features/routing/pgbouncer/old-lookup/sql.ts';
import { shellCommand } from '../../system/shell-quote.ts';
import { defineCall } from '../remote/call.ts';
import { PATHS } from '../render/layout.ts';
import type { Catalog, LiveCluster } from './facts.ts';
import { column, nodeClient, primarySql, type Servers } from './node-access.ts';

interface Status extends Pick<LiveCluster, 'members' | 'config' | 'hasTestedRestore'> {
  /** etcd has no key for the cluster. */
  readonly isAbsent?: boolean;
  /** Why etcd could not be read. There are no members then. */
  readonly why?: string;
}

interface Contents {
  readonly extensions: readonly string[];
  readonly hasLookup: boolean;
  readonly lacksScheduler: boolean;
}

const CONTENTS_SQL = `SELECT json_build_object(
  'extensions', ARRAY(SELECT extname FROM pg_extension), 'hasLookup', ${HAS_LOOKUP}, 'lacksScheduler', ${LACKS_SCHEDULER_ACCESS})`;

const CATALOG_SQL = `SELECT json_build_object(
  'roles', (SELECT json_object_agg(rolname, ARRAY(SELECT pg_get_userbyid(roleid) FROM pg_auth_members WHERE member = r.oid)) FROM pg_roles r),
  'databases', (SELECT json_agg(datname) FROM pg_database),
  'hasPoolerAccess', CASE WHEN NOT ${HAS_LOOKUP} THEN false ELSE
    (SELECT bool_and(has_database_privilege('${AUTH_USER}', oid, 'CONNECT')) FROM pg_database WHERE datallowconn AND datconnlimit <> -2) END,
  'hasOldLookup', EXISTS (${OLD_LOOKUP_DATABASES_SQL}),
  'owners', (SELECT json_object_agg(datname, pg_get_userbyid(datdba)) FROM pg_database),
  'roleStates', (SELECT json_object_agg(rolname, json_build_object('canCreateDb', rolcreatedb, 'connectionLimit', rolconnlimit,
    'canCreateRole', rolcreaterole, 'settings', coalesce(rolconfig, '{}'))) FROM pg_roles),
  'verifiers', (SELECT json_object_agg(rolname, coalesce(rolpassword, '')) FROM pg_authid WHERE rolcanlogin),
  'tablespaces', ARRAY(SELECT pg_tablespace_location(oid) FROM pg_tablespace WHERE pg_tablespace_location(oid) LIKE '/%' ORDER BY 1),
  'dataBytes', pg_tablespace_size('pg_default'))`;

export function kornakctl(...args: readonly string[]): string {
  return shellCommand('kornakctl', '-c', PATHS.member, '--strict-exit', ...args);
}

export async function readStatus(): Promise<Status> {
  const client = await nodeClient();
  const reading = await tryRead(client.cluster, client);
  if ('why' in reading) return { members: [], config: undefined, why: reading.why };
  const { view, config = {}, isAbsent = false } = reading;
  const isEmpty = Object.keys(config).length === 0;
  const backups = reading.featureKeys?.('backup').find(({ key }) => key === 'state');
  const hasTestedRestore = isRecord(recordFromJson(backups?.value ?? '')?.['last_successful_drill']);
  return {
    members: shownMembers(view),
    config: isEmpty ? undefined : withoutSecrets(config),
    isAbsent,
    hasTestedRestore,
  };
}

export const READ_STATUS = defineCall({ name: 'read the members', run: readStatus });

/** Undefined if the node cannot read etcd. A cluster without a primary that answers has no catalog. */
export const READ_CLUSTER = defineCall({
  name: 'read the state of the cluster',
  async run(request: Servers & { readonly databases: readonly string[] }): Promise<LiveCluster | undefined> {
    const { members, config, why, hasTestedRestore = false } = await readStatus();
    if (why !== undefined) return undefined;
    const catalog = await readCatalog(request, request.databases).catch(() => undefined);
    return { members, config, catalog, hasTestedRestore, dataBytes: catalog?.dataBytes ?? 0 };
  },
});

export const QUERY_PRIMARY = defineCall({
  name: 'query the primary',
  run: async ({ query, database, ...servers }: Servers & { readonly query: string; readonly database?: string }) =>
    (await column<unknown>(await primarySql(servers), query, database)).map(String),
});

async function readCatalog(servers: Servers, databases: readonly string[]) {
  const sql = await primarySql(servers);
  const [shared] = await column<Catalog & { readonly dataBytes: number }>(sql, CATALOG_SQL);
  if (shared === undefined) return undefined;
  const extensions = new Map<string, readonly string[]>();
  const closedSchedulers: string[] = [];
  let { hasPoolerAccess } = shared;
  for (const database of ['postgres', ...databases].filter((name) => shared.databases.includes(name)))
    // A database may refuse connections.
    for (const contents of await column<Contents>(sql, CONTENTS_SQL, database).catch(() => [])) {
      extensions.set(database, contents.extensions);
      hasPoolerAccess &&= contents.hasLookup;
      if (contents.lacksScheduler) closedSchedulers.push(database);
    }
  return { ...shared, extensions, closedSchedulers, hasPoolerAccess, access: await readAccess(sql) };
}

export function jsonOf(text: string): unknown {
  return parseJson(text)?.value;
}
