// Gives restored data its owner and its users, without widening anybody's access.
import { formerSystemIds, lastRestore } from '../../core/model/restore.ts';
import { identifier, literal } from '../../core/model/sql-quote.ts';
import { shellCommand } from '../../system/shell-quote.ts';
import { type Catalog, reachedBy, readCatalog, roleNamed } from '../admin/roles/catalog.ts';
import { groupName, groupOf } from '../admin/roles/groups.ts';
import { REFERS_HERE } from '../admin/roles/holdings.ts';
import type { Query } from '../feature.ts';
import { administeredAmong, refuseAdministered } from '../import/staging/administered.ts';
import { jsonRows, selectRow, selectRows } from '../query.ts';
import { isOwnDump } from './origin.ts';
import { replaceRole } from './replace-role.ts';
import type { DumpRestoreRequest } from './request.ts';
import {
  createRoles,
  createStandIn,
  droppedRoles,
  membershipsIn,
  missingRoles,
  ownerAdministration,
  type RolePlan,
  rolesWith,
  WITHOUT_RIGHTS,
} from './roles.ts';
import type { Source } from './source.ts';
import type { DatabaseGrant } from './status.ts';
import { coOwnersOf, type LiveDatabase, type Succession, successionOf } from './succession.ts';
import type { Relation } from './table/parts.ts';
import type { Context } from './tools.ts';

export interface Access extends Succession {
  /** Whether the dump was taken in this cluster. */
  readonly isOwn: boolean;
  /** Whether no system identifier confirms that. */
  readonly isGuess?: boolean;
  readonly catalog: Catalog;
}

export interface Restore {
  readonly context: Context;
  readonly source: Source;
  readonly request: DumpRestoreRequest;
}

/** SQL for the privileges on a row of pg_database. */
export const DATABASE_GRANTS = jsonRows(`SELECT pg_get_userbyid(nullif(grantee, 0)) AS role, privilege_type AS privilege
  FROM aclexplode(coalesce(datacl, acldefault('d', datdba)))`);
export const SYSTEM_ID = 'SELECT system_identifier::text AS id FROM pg_control_system()';

export const LIVE_DATABASES = `SELECT oid::text, datname AS name, pg_get_userbyid(datdba) AS owner, ${DATABASE_GRANTS} AS grants, datconnlimit AS "connectionLimit",
    ARRAY(SELECT DISTINCT pg_get_userbyid(refobjid) FROM pg_shdepend WHERE dbid = d.oid AND deptype = 'o') AS "objectOwners"
  FROM pg_database d WHERE datconnlimit <> -2 AND (datname = $1 OR oid::text = $2)`;

const USED_DATABASES = `SELECT datname FROM pg_database d
  WHERE EXISTS (SELECT FROM pg_shdepend WHERE dbid = d.oid AND classid = 'pg_class'::regclass AND deptype = 'o')`;

/** The roles that own something or have privileges in this database, or on the relations in $1. */
const HOLDERS = `SELECT pg_get_userbyid(refobjid) AS name, bool_or(deptype = 'o' AND classid = 'pg_class'::regclass) AS "ownsTables"
  FROM pg_shdepend WHERE ${REFERS_HERE} AND deptype IN ('o', 'a')
    AND ($1::oid[] IS NULL OR classid = 'pg_class'::regclass AND objid = ANY ($1)) GROUP BY refobjid ORDER BY 1`;

/** Read it again after a load, which can take hours. `earlier` keeps the verdict on the dump's origin, which new roles could change. */
export async function readAccess(
  query: Query,
  { context, source: { stored }, request }: Restore,
  earlier?: Access,
): Promise<Access> {
  const catalog = await readCatalog((_, work) => work(query));
  const foreign = { catalog, isOwn: false, formerOwners: [], coOwners: [] };
  if (stored === undefined) return foreign;
  const { id } = await selectRow<{ id: string }>(query, SYSTEM_ID);
  const { view } = context.cluster();
  const systemIds = [id, ...formerSystemIds(view && lastRestore(view))];
  const cluster = { systemIds, roles: catalog.roles, isEmpty: (await query(USED_DATABASES)).length === 0 };
  const isOwn = earlier?.isOwn ?? isOwnDump(stored.dump, stored.roles, cluster);
  const isGuess = systemIds.every((each) => each !== stored.dump.system_id);
  const { name, owner, grants } = stored.dumped;
  if (!isOwn) return { ...foreign, owner, grants, coOwners: coOwnersOf(catalog, owner, groupName(name, 'owner')) };
  const dumped = stored.dump.system_id === id ? stored.dumped : { ...stored.dumped, oid: undefined };
  const databases = await selectRows<LiveDatabase>(query, LIVE_DATABASES, [name, dumped.oid ?? null]);
  const memberships = membershipsIn(stored.roles);
  const createsRoles = request.roles === true;
  return { catalog, isOwn, isGuess, ...successionOf({ dumped, memberships, catalog, databases, createsRoles }) };
}

/** The roles with access to a database in which a user has tables. A new cluster has no such database. */
async function liveRoles(query: Query, catalog: Catalog): Promise<ReadonlySet<string>> {
  const rows = await query(USED_DATABASES);
  const databases = new Set(rows.map(({ datname }) => datname));
  const direct = catalog.roles.filter((role) =>
    [...role.neededIn, ...role.grantedOn, groupOf(role)?.database].some((name) => databases.has(name)),
  );
  const names = new Set([
    ...direct.map(({ name }) => name),
    ...(databases.size > 0 ? ['pg_read_all_data', 'pg_write_all_data'] : []),
  ]);
  const members = catalog.roles.filter(({ name }) => [...reachedBy(catalog, name)].some((each) => names.has(each)));
  return new Set([...names, ...members.map(({ name }) => name)]);
}

/** Creates the roles that the load needs: stand-ins for dropped owners, and the other missing roles if they were asked for. */
export async function provideRoles(
  query: Query,
  { source, request: { roles, revive = [], allow_administered: allowsAdministered } }: Restore,
  access: Access,
): Promise<Omit<RolePlan, 'statements'>> {
  const { catalog, formerOwners, isOwn } = access;
  const standIns = formerOwners.filter((name) => roleNamed(catalog, name) === undefined && !revive.includes(name));
  const existing = new Set([...catalog.roles.map(({ name }) => name), ...standIns]);
  const script = roles === true ? (source.stored?.roles ?? '') : '';
  const live = await liveRoles(query, catalog);
  const { statements, ...plan } = isOwn
    ? droppedRoles(script, existing, revive, incompleteRoles(catalog))
    : missingRoles(script, existing, ({ role, member }) => live.has(role) && !revive.includes(member));
  const joining = membershipsIn(statements.join('\n')).map(({ member }) => member);
  if (!isOwn && allowsAdministered !== true) refuseAdministered(joining, { catalog });
  const bare = isOwn ? plan.names.filter((name) => !revive.includes(name)) : [];
  await createRoles(query, [
    ...standIns.flatMap(createStandIn),
    ...statements,
    ...keptAdministration(script, bare, access),
  ]);
  return { ...plan, notes: [...plan.notes, ...guessNotes(script, [...standIns, ...bare], access)] };
}

/** The dropped roles that an earlier restore has brought back. */
export function incompleteRoles({ roles }: Catalog): readonly string[] {
  return roles
    .filter(({ comment, attributes }) => comment === WITHOUT_RIGHTS && attributes.length === 0)
    .map(({ name }) => name);
}

/** An application must be able to use or drop a role of its own that comes back under its name. */
function keptAdministration(
  script: string,
  bare: readonly string[],
  { owner, formerOwners }: Access,
): readonly string[] {
  if (owner === undefined || bare.includes(owner)) return [];
  const groups = rolesWith(script, 'NOLOGIN').filter((name) => bare.includes(name));
  return ownerAdministration(script, groups, owner, formerOwners);
}

/** Where the origin is certain, nothing may suggest reviving a login, whose password may have leaked. */
function guessNotes(script: string, dropped: readonly string[], { isGuess }: Access): readonly string[] {
  if (isGuess !== true || !rolesWith(script, 'LOGIN').some((name) => dropped.includes(name))) return [];
  const options = shellCommand(...dropped.flatMap((name) => ['--revive', name]));
  return [`the dump seems to be from this cluster; only if it is from another one, repeat the restore with ${options}`];
}

/** Runs in the loaded database. Returns the former owners that had something in it. */
export async function handOver(
  query: Query,
  { owner, formerOwners, catalog }: Access,
  database: string,
): Promise<readonly string[]> {
  if (owner === undefined) return [];
  const named = formerOwners.filter((name) => roleNamed(catalog, name)?.neededIn.includes(database));
  for (const from of named) await replaceRole(query, { database, from, to: owner });
  return named;
}

/** Whether `checkHolders` could refuse this dump. */
export function hasAdministeredRoles({ catalog, owner, original }: Access): boolean {
  const names = catalog.roles.map(({ name }) => name);
  return administeredAmong(names, { catalog, owner, database: original?.name }).length > 0;
}

/**
 * Runs in the loaded database. Throws Refusal if it, or the table with these parts, would give rights to a role that another user
 * administers. The roles that this restore has `created` were asked for.
 */
export async function checkHolders(
  query: Query,
  access: Access,
  created: readonly string[],
  parts?: readonly Relation[],
): Promise<void> {
  const { catalog, original, grants = [], delegated = [] } = access;
  const accepted = new Set([...created, ...delegated]);
  const holders = await holdersOf(query, parts);
  const [only, second] = holders.filter(({ ownsTables }) => ownsTables);
  const owner = access.owner ?? (second === undefined ? only?.name : undefined);
  const admitted = parts === undefined ? [owner ?? [], ...grants.map(({ role }) => role ?? [])].flat() : [];
  const names = [...holders.map(({ name }) => name), ...admitted].filter((name) => !accepted.has(name));
  refuseAdministered(names, { catalog, owner, database: original?.name });
}

function holdersOf(query: Query, parts?: readonly Relation[]): Promise<{ name: string; ownsTables: boolean }[]> {
  return selectRows(query, HOLDERS, [parts?.map(({ oid }) => oid) ?? null]);
}

/** Runs in the loaded database. Returns the statements that open it, for the transaction that renames it. */
export async function openingStatements(query: Query, access: Access, scratch: string): Promise<readonly string[]> {
  const { catalog, owner, coOwners, original } = access;
  const holders = new Set((await holdersOf(query)).map(({ name }) => name));
  const inferred = catalog.roles
    .filter(({ name }) => holders.has(name))
    .flatMap((role): readonly DatabaseGrant[] => [
      { role: role.name, privilege: 'CONNECT' },
      ...(groupOf(role)?.access === 'read-only' ? [] : [{ role: role.name, privilege: 'TEMPORARY' }]),
    ]);
  const grants = (access.grants ?? inferred).filter(
    ({ role }) => role === null || role.startsWith('pg_') || roleNamed(catalog, role) !== undefined,
  );
  const database = `DATABASE ${scratch}`;
  const ownerStatements = (name: string): readonly string[] => [
    `ALTER ${database} OWNER TO ${identifier(name)}`,
    ...(access.grants === undefined ? [] : [`REVOKE ALL ON ${database} FROM ${identifier(name)}`]),
    ...coOwners.map((other) => `ALTER ROLE ${identifier(other)} IN ${database} SET role = ${literal(name)}`),
  ];
  return [
    ...(owner === undefined ? [] : ownerStatements(owner)),
    ...grants.map(
      ({ role, privilege }) =>
        `GRANT ${identifier(privilege.toLowerCase())} ON ${database} TO ${role === null ? 'PUBLIC' : identifier(role)}`,
    ),
    `ALTER ${database} CONNECTION LIMIT ${original?.connectionLimit ?? -1}`,
  ];
}
