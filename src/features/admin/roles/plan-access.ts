// Plans a change of one user's access to one database.
import { identifier } from '../../../core/model/sql-quote.ts';
import { ADMIN_ERRORS } from '../../../errors/features/admin.ts';
import { Refusal } from '../../../system/refusal.ts';
import { jsonRows, selectRow } from '../../query.ts';
import { checkNotAdministered } from './administered.ts';
import {
  type Catalog,
  LIMITED_CREATEROLE_SINCE,
  membersOf,
  ownerOf,
  reachedBy,
  type Role,
  roleNamed,
  type RunSql,
  SQL_TIMEOUT_MS,
} from './catalog.ts';
import { findGroup, groupName, GROUPS } from './groups.ts';
import { type Holdings, readHoldings } from './holdings.ts';
import { endSessions } from './ownership.ts';
import { type Access, memberWarnings, planGrant } from './plan-user.ts';
import { type SqlStep, withWarnings } from './steps.ts';

export interface AccessWish {
  readonly name: string;
  readonly database: string;
  readonly access: Access | 'none';
  readonly allowsAdministered?: boolean | undefined;
}

interface Facts {
  readonly catalog: Catalog;
  /** Undefined if the user has nothing in the database under its own name. */
  readonly holdings: Holdings | undefined;
  /** Whether PUBLIC may connect to the database. */
  readonly isPublic: boolean;
  /** From PostgreSQL 16, a REVOKE must name the grantor, unless that is the first superuser. */
  readonly memberships: readonly { readonly role: string; readonly grantor: string | null }[];
  readonly roleSettings: readonly { readonly role: string; readonly database: string | null }[];
}

const FACTS = `SELECT EXISTS (SELECT FROM pg_database WHERE datname = $2 AND has_database_privilege('public', oid, 'CONNECT')) AS "isPublic",
  ${jsonRows(`SELECT pg_get_userbyid(roleid) AS role, pg_get_userbyid(CASE WHEN $3 THEN nullif(grantor, 10) END) AS grantor
    FROM pg_auth_members WHERE member = $1 ORDER BY 1, 2`)} AS memberships,
  ${jsonRows(`SELECT substr(setting, 6) AS role, datname AS database FROM pg_db_role_setting LEFT JOIN pg_database d ON d.oid = setdatabase,
    unnest(setconfig) setting WHERE setrole = $1 AND setting ~ '^role=' ORDER BY 2`)} AS "roleSettings"`;

/** The strongest comes first. */
const LEVELS = [...GROUPS, 'connect', 'none'] as const;

/** Empty if the user has that access already. Throws Refusal if it would keep more through another role, or as the owner. */
export async function planAccess(sql: RunSql, wish: AccessWish, catalog: Catalog): Promise<readonly SqlStep[]> {
  const { name, database } = wish;
  const role = roleNamed(catalog, name);
  if (role?.attributes.includes('LOGIN') !== true) throw new Refusal(ADMIN_ERRORS.noUser({ name }));
  const values = [role.oid, database, catalog.majorVersion >= LIMITED_CREATEROLE_SINCE];
  const facts = await sql({ timeoutMs: SQL_TIMEOUT_MS }, (query) =>
    selectRow<Omit<Facts, 'catalog' | 'holdings'>>(query, FACTS, values),
  );
  const holdings = role.neededIn.includes(database)
    ? await readHoldings(sql, role, database, { keepsPolicies: true })
    : undefined;
  return accessSteps(role, wish, { ...facts, catalog, holdings });
}

function accessSteps(role: Role, wish: AccessWish, facts: Facts): readonly SqlStep[] {
  const { database, access } = wish;
  const { catalog } = facts;
  const held = GROUPS.filter((level) => role.memberOf.includes(findGroup(catalog, database, level)?.name ?? ''));
  if (ownerOf(catalog, database) === undefined && !GROUPS.some((level) => findGroup(catalog, database, level)))
    throw new Refusal(ADMIN_ERRORS.databaseNotPrepared({ database, reason: 'does not exist' }));
  const left = held.filter((level) => level !== access).map((level) => groupName(database, level));
  const owners = membersOf(catalog, groupName(database, 'owner')).map((each) => each.name);
  const actedAs = left.includes(groupName(database, 'owner'))
    ? role.memberOf.filter((each) => owners.includes(each))
    : [];
  const revoked = [...left, ...actedAs];
  if (access !== 'owner') checkNothingStays(role, wish, revoked, catalog);
  const isReduced = held.some((level) => LEVELS.indexOf(level) < LEVELS.indexOf(access));
  const [gain = { statements: [] }, ...rest] = planGain(role, wish, catalog, isReduced);
  const direct = directRights(role, wish, facts);
  const statements = [...leave(role, revoked, facts), ...direct.statements, ...gain.statements];
  if (statements.length === 0) return unchanged(wish, facts);
  // Sessions end with the change, because a repeated command would find nothing to do, and again after it, for those that began meanwhile.
  const ending = isReduced || access === 'none' ? [endingStep(role, database, revoked, catalog)] : [];
  return withWarnings(
    [
      { ...direct, ...gain, statements: [...statements, ...ending.flatMap((step) => step.statements)] },
      ...rest,
      ...ending,
    ],
    remainders(wish, facts),
  );
}

function unchanged({ name, database, access }: AccessWish, { isPublic }: Facts): readonly SqlStep[] {
  if (access !== 'none' || !isPublic) return [];
  throw new Refusal(ADMIN_ERRORS.accessStays({ name, database, reason: publicText(database) }));
}

function publicText(database: string): string {
  return `every user can connect to it until you run: REVOKE CONNECT ON DATABASE ${identifier(database)} FROM PUBLIC`;
}

function planGain(role: Role, wish: AccessWish, catalog: Catalog, isReduced: boolean): readonly SqlStep[] {
  const { name, database, access } = wish;
  if (access === 'none' || ownerOf(catalog, database) === name) return [];
  if (access === 'connect' ? role.grantedOn.includes(database) : role.memberOf.includes(groupName(database, access)))
    return [];
  if (!isReduced && wish.allowsAdministered !== true) checkNotAdministered(catalog, name, ownerOf(catalog, database));
  return withWarnings(planGrant(role, { database, access }, catalog), memberWarnings(name, catalog));
}

/** Revokes memberships, and removes the settings with which the user acted as those roles. */
function leave({ name }: Role, revoked: readonly string[], { memberships, roleSettings }: Facts): readonly string[] {
  const user = identifier(name);
  return [
    ...memberships
      .filter(({ role }) => revoked.includes(role))
      .map(
        ({ role, grantor }) =>
          `REVOKE ${identifier(role)} FROM ${user}${grantor === null ? '' : ` GRANTED BY ${identifier(grantor)}`}`,
      ),
    ...roleSettings
      .filter(({ role }) => revoked.includes(role))
      .map(
        ({ database }) =>
          `ALTER ROLE ${user}${database === null ? '' : ` IN DATABASE ${identifier(database)}`} RESET role`,
      ),
  ];
}

/** Only the removal of all access takes away the user's own grants. */
function directRights({ name, grantedOn }: Role, { database, access }: AccessWish, { holdings }: Facts): SqlStep {
  if (access !== 'none') return { statements: [] };
  const connect = grantedOn.includes(database)
    ? [`REVOKE ALL ON DATABASE ${identifier(database)} FROM ${identifier(name)}`]
    : [];
  return holdings === undefined
    ? { statements: connect }
    : { database, statements: [...holdings.statements, ...connect] };
}

function remainders({ name, database, access }: AccessWish, { holdings, isPublic }: Facts): readonly string[] {
  if (access === 'owner') return [];
  const hasGrants = access !== 'none' && holdings !== undefined && holdings.statements.length > 0;
  return [
    ...(holdings?.isOwner === true ? [`${name} still owns objects in ${database}`] : []),
    ...(hasGrants ? [`${name} keeps what was granted to it by name in ${database}; "--access none" removes that`] : []),
    ...(access === 'none' && isPublic
      ? [`${name} is not locked out of ${database}, because ${publicText(database)}`]
      : []),
  ];
}

/** A session keeps the role that it has switched to, and needs no CONNECT. Restored copies share the roles of their original. */
function endingStep(role: Role, database: string, revoked: readonly string[], catalog: Catalog): SqlStep {
  const users = [role, ...membersOf(catalog, role.name)];
  const databases = [...new Set([database, ...revoked.flatMap((each) => roleNamed(catalog, each)?.grantedOn ?? [])])];
  return {
    warnings: [`the sessions of ${users.map(({ name }) => name).join(', ')} in ${databases.join(', ')} end`],
    statements: databases.map((each) => endSessions(users, each)),
  };
}

function checkNothingStays(
  role: Role,
  { name, database, access }: AccessWish,
  revoked: readonly string[],
  catalog: Catalog,
): void {
  const refuse = (reason: string): never => {
    throw new Refusal(ADMIN_ERRORS.accessStays({ name, database, reason }));
  };
  if (role.attributes.includes('SUPERUSER')) refuse('it is a superuser');
  if (ownerOf(catalog, database) === name) refuse('it owns the database; "kornakctl user drop" hands that on');
  for (const other of catalog.databases)
    if (
      other.name !== database &&
      revoked.includes(other.owner) &&
      role.memberOf.includes(groupName(other.name, 'owner'))
    )
      refuse(`it also acts as ${other.owner} in database "${other.name}"`);
  const stronger = new Set([
    ownerOf(catalog, database),
    ...(access === 'read-only' || access === 'connect' ? ['pg_write_all_data'] : []),
    ...(access === 'connect' ? ['pg_read_all_data'] : []),
    ...GROUPS.slice(0, LEVELS.indexOf(access)).map((level) => findGroup(catalog, database, level)?.name),
    ...catalog.roles.flatMap((each) => (access === 'none' && each.grantedOn.includes(database) ? each.name : [])),
  ]);
  for (const kept of role.memberOf.filter((each) => !revoked.includes(each)))
    if ([...reachedBy(catalog, kept)].some((each) => stronger.has(each)))
      refuse(`it has that access as a member of ${kept}`);
}
