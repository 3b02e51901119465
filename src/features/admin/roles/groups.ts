// The three group roles of a database. A user's access is its membership in one of them.
import { identifier, literal } from '../../../core/model/sql-quote.ts';
import { ADMIN_ERRORS } from '../../../errors/features/admin.ts';
import { Refusal } from '../../../system/refusal.ts';
import { type Catalog, type Role, roleNamed } from './catalog.ts';

export const SUFFIXES = { owner: '_owner', 'read-write': '_rw', 'read-only': '_ro' } as const;
export type GroupAccess = keyof typeof SUFFIXES;
export const GROUPS = Object.keys(SUFFIXES) as readonly GroupAccess[];

export function groupName(database: string, access: GroupAccess): string {
  return `${database}${SUFFIXES[access]}`;
}

/** The comment that marks a group role as Kornak's. Another role with the same name may have members who should not get access. */
function groupComment(access: GroupAccess): string {
  return `Kornak: ${access} role`;
}

export function markGroup(database: string, access: GroupAccess): string {
  return `COMMENT ON ROLE ${identifier(groupName(database, access))} IS ${literal(groupComment(access))}`;
}

export function createGroup(database: string, access: GroupAccess): readonly string[] {
  return [`CREATE ROLE ${identifier(groupName(database, access))} NOLOGIN`, markGroup(database, access)];
}

/** The database and access that a role stands for. Undefined unless Kornak created the role. */
export function groupOf({
  name,
  comment,
}: Pick<Role, 'name' | 'comment'>): { readonly database: string; readonly access: GroupAccess } | undefined {
  const access = GROUPS.find((each) => comment === groupComment(each) && name.endsWith(SUFFIXES[each]));
  return access && { database: name.slice(0, -SUFFIXES[access].length), access };
}

/** A database's group role, if Kornak created it. */
export function findGroup(catalog: Catalog, database: string, access: GroupAccess): Role | undefined {
  const role = roleNamed(catalog, groupName(database, access));
  return role !== undefined && groupOf(role) !== undefined ? role : undefined;
}

/** The group roles that a database with this owner lacks, with the statements that create them. */
export function missingGroups(
  database: string,
  owner: string,
  catalog: Catalog,
): readonly { readonly name: string; readonly statements: readonly string[] }[] {
  return GROUPS.filter((access) => access !== 'owner' || owner === groupName(database, access))
    .filter((access) => !hasGroup(catalog, database, access))
    .map((access) => ({ name: groupName(database, access), statements: createGroup(database, access) }));
}

function hasGroup(catalog: Catalog, database: string, access: GroupAccess): boolean {
  const name = groupName(database, access);
  const role = roleNamed(catalog, name);
  if (role === undefined) return false;
  if (groupOf(role) !== undefined && role.attributes.length === 0 && role.grantedOn.includes(database)) return true;
  // A user with CREATEROLE can create a role with this name and comment before the database exists.
  const administrators = catalog.roles.filter(
    ({ attributes, adminOf }) => adminOf.includes(name) && !attributes.includes('SUPERUSER'),
  );
  // The owner group keeps the roles that a dropped owner has created.
  const memberships = role.memberOf.filter((group) => access !== 'owner' || !role.adminOf.includes(group));
  const extra = [
    ...role.attributes,
    ...memberships.map((group) => `membership in ${group}`),
    ...administrators.map((each) => `the administrator ${each.name}`),
  ];
  if (groupOf(role) !== undefined && extra.length === 0) return true;
  const difference = extra.length > 0 ? `it has ${extra.join(', ')}` : 'Kornak did not create it';
  throw new Refusal(ADMIN_ERRORS.roleConflict({ name, difference }));
}
