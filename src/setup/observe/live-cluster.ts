// Asks a running cluster about itself, with kornakctl and psql on one of its nodes.
import { z } from 'zod';
import { readYaml } from '../../config/yaml/yaml-file.ts';
import { KEPT_TAG } from '../../core/model/restore.ts';
import { AUTH_USER, HAS_HIDDEN_LOOKUP } from '../../features/routing/pgbouncer/auth-sql.ts';
import { SUPERUSER_OPTIONS } from '../../postgres/sql/session-settings.ts';
import { shellCommand, shellQuote } from '../../system/shell-quote.ts';
import { type Host, SYSTEM_ROLES } from '../cluster-file/cluster-spec.ts';
import { binDir, passwordPath, PATHS } from '../render/layout.ts';
import type { FixedSettings } from '../render/manifest.ts';
import type { LiveCluster, MemberState } from './facts.ts';
import { linesOf, parseSections, sectionsScript } from './host-facts.ts';

const MEMBERS = z.array(
  z.object({
    Member: z.string(),
    Role: z.string(),
    State: z.string(),
    'Pending restart': z.string().optional(),
    'Pending restart reason': z.string().optional(),
    Trouble: z.string().optional(),
    Tags: z.record(z.string(), z.unknown()).optional(),
  }),
);

const CATALOG = z.object({
  roles: z.record(z.string(), z.array(z.string())),
  databases: z.array(z.string()),
  hasPoolerAccess: z.boolean(),
  roleStates: z.record(
    z.string(),
    z.object({ canCreateDb: z.boolean(), connectionLimit: z.number(), settings: z.array(z.string()) }),
  ),
  dataBytes: z.number(),
});

const CONTENTS = z.object({ database: z.string(), extensions: z.array(z.string()), hasLookup: z.boolean() });

const CONTENTS_SQL = `SELECT json_build_object('database', current_database(),
  'extensions', ARRAY(SELECT extname FROM pg_extension), 'hasLookup', ${HAS_HIDDEN_LOOKUP})`;

const CATALOG_SQL = `SELECT json_build_object(
  'roles', (SELECT json_object_agg(rolname, ARRAY(SELECT pg_get_userbyid(roleid) FROM pg_auth_members WHERE member = r.oid)) FROM pg_roles r),
  'databases', (SELECT json_agg(datname) FROM pg_database),
  'hasPoolerAccess', CASE WHEN NOT ${HAS_HIDDEN_LOOKUP} THEN false ELSE
    (SELECT bool_and(has_database_privilege('${AUTH_USER}', oid, 'CONNECT')) FROM pg_database WHERE datallowconn AND datconnlimit <> -2) END,
  'roleStates', (SELECT json_object_agg(rolname, json_build_object('canCreateDb', rolcreatedb, 'connectionLimit', rolconnlimit,
    'settings', coalesce(rolconfig, '{}'))) FROM pg_roles),
  'dataBytes', pg_tablespace_size('pg_default'))`;

/** Statements may contain password verifiers. */
const NO_STATEMENT_LOG = '-c log_statement=none -c log_min_error_statement=panic -c log_min_duration_statement=-1';
export const SESSION_OPTIONS = `-c statement_timeout=30s -c client_min_messages=warning -c search_path=pg_catalog ${SUPERUSER_OPTIONS} ${NO_STATEMENT_LOG}`;

export function kornakctl(...args: readonly string[]): string {
  return shellCommand('kornakctl', '-c', PATHS.member, '--strict-exit', ...args);
}

export const LIST_MEMBERS = kornakctl('list', '--format', 'json');

/**
 * psql in the database postgres, on whichever of `nodes` is the primary. Other databases need `psqlOnHost`, because libpq does not
 * try the next host after a replica has answered that it does not have the database yet.
 */
export function psqlOnPrimary(nodes: readonly Host[], fixed: FixedSettings): string {
  return psqlOnHost(shellQuote(nodes.map(({ address }) => address).join(',')), fixed);
}

/** psql as the superuser. `hostWord` is a shell word and is not quoted again. The command fails on a replica. */
export function psqlOnHost(hostWord: string, fixed: FixedSettings, database = 'postgres'): string {
  const settings = {
    PGPORT: String(fixed['postgresql.port']),
    PGUSER: SYSTEM_ROLES.superuser,
    PGDATABASE: database,
    PGTARGETSESSIONATTRS: 'read-write',
    PGCONNECT_TIMEOUT: '3',
    PGSSLMODE: 'verify-ca',
    PGSSLROOTCERT: PATHS.authority,
    PGOPTIONS: SESSION_OPTIONS,
  };
  const variables = Object.entries(settings).map(([name, value]) => `${name}=${shellQuote(value)}`);
  const password = `PGPASSWORD="$(cat ${passwordPath('superuser')})"`;
  return `${password} PGHOST=${hostWord} ${variables.join(' ')} ${binDir(fixed['postgresql.version'])}/psql -XAtqw -v ON_ERROR_STOP=1`;
}

/** Sets the shell variable `primary` to the primary's address. */
export function findPrimary(nodes: readonly Host[], fixed: FixedSettings): string {
  return `primary=$(${psqlOnPrimary(nodes, fixed)} -c ${shellQuote(String.raw`\echo :HOST`)})`;
}

export function clusterScript(nodes: readonly Host[], fixed: FixedSettings, databases: readonly string[]): string {
  const contents = ['postgres', ...databases].map(
    (database) => `${psqlOnHost('"$primary"', fixed, database)} -c ${shellQuote(CONTENTS_SQL)} || :`,
  );
  return sectionsScript({
    members: LIST_MEMBERS,
    config: kornakctl('show-config'),
    catalog: `${psqlOnPrimary(nodes, fixed)} -c ${shellQuote(CATALOG_SQL)}`,
    contents: [`${findPrimary(nodes, fixed)} || exit`, ...contents].join('\n'),
  });
}

/** Undefined if kornakctl could not read etcd. */
export function parseCluster(output: string): LiveCluster | undefined {
  const section = parseSections(output);
  const members = parseMemberStates(section('members'));
  const shared = CATALOG.safeParse(jsonOf(section('catalog'))).data;
  const contents = linesOf(section('contents')).flatMap((line) => CONTENTS.safeParse(jsonOf(line)).data ?? []);
  const catalog = shared && {
    ...shared,
    hasPoolerAccess: shared.hasPoolerAccess && contents.every(({ hasLookup }) => hasLookup),
    extensions: new Map(contents.map(({ database, extensions }) => [database, extensions])),
  };
  const { map } = readYaml(section('config'), 'show-config');
  const config = map === undefined || Object.keys(map).length === 0 ? undefined : map;
  return members && { members, config, catalog, dataBytes: catalog?.dataBytes ?? 0 };
}

export function parseMemberStates(output: string): readonly MemberState[] | undefined {
  return MEMBERS.safeParse(jsonOf(output)).data?.map((row) => ({
    name: row.Member,
    role: row.Role,
    state: row.State,
    hasPendingRestart: row['Pending restart'] === '*',
    pendingParameters: row['Pending restart reason']?.match(/^[\w.]+(?=:)/gm) ?? undefined,
    isKept: row.Tags?.[KEPT_TAG] === true,
    tags: row.Tags,
    trouble: row.Trouble?.split('; '),
  }));
}

export function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
