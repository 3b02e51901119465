// Says who owns a database. Its first owner login owns it and its objects, as on a plain server. Without such a login, and in databases
// from earlier releases, the owner group does. Every other owner login acts as the role that owns it, so that they share all objects.
import { identifier, literal } from '../../../core/model/sql-quote.ts';
import { ADMIN_ERRORS } from '../../../errors/features/admin.ts';
import { Refusal } from '../../../system/refusal.ts';
import { type Catalog, membersOf, ownerOf, type Role, roleNamed } from './catalog.ts';
import { findGroup, groupName, groupOf } from './groups.ts';

export interface Ownership {
  readonly database: string;
  readonly group: Role;
  /** The group itself, or one of its members. */
  readonly owner: Role;
  /** The members of the group. */
  readonly members: readonly Role[];
  /** The catalog that these roles come from. */
  readonly catalog: Catalog;
}

/** The temporary users of an import and of `dump restore`. Their records name the owner, so it must keep its name. */
const LOADER = /^kornak_(import|dump_restore)_[0-9a-f]+$/;

/** Undefined if the database is missing, or belongs to a role that Kornak did not give it to. */
export function ownershipOf(database: string, catalog: Catalog): Ownership | undefined {
  const group = findGroup(catalog, database, 'owner');
  const owner = roleNamed(catalog, ownerOf(catalog, database) ?? '');
  if (group === undefined || owner === undefined) return undefined;
  // The group is a member of the owner between the two steps of `planOwner`.
  const isRelated = owner === group || owner.memberOf.includes(group.name) || group.memberOf.includes(owner.name);
  return isRelated ? { database, group, owner, members: membersOf(catalog, group.name), catalog } : undefined;
}

/** A restored copy has no roles of its own. It shares the owners and the read-write and read-only roles of its original. */
export function copyOwnershipOf(database: string, catalog: Catalog): Ownership | undefined {
  const owner = roleNamed(catalog, ownerOf(catalog, database) ?? '');
  if (owner === undefined || LOADER.test(database) || ownershipOf(database, catalog) !== undefined) return undefined;
  const ownerGroups = catalog.roles
    .filter(({ neededIn }) => neededIn.includes(database))
    .flatMap((role) => groupOf(role) ?? [])
    .map((each) => groupName(each.database, 'owner'));
  const [group, second] = catalog.roles.filter(
    (role) =>
      ownerGroups.includes(role.name) &&
      groupOf(role) !== undefined &&
      (role === owner || owner.memberOf.includes(role.name)),
  );
  if (group === undefined || second !== undefined) return undefined;
  return { database, group, owner, members: membersOf(catalog, group.name), catalog };
}

/** Like `ownershipOf`, but throws Refusal. */
export function requireOwnership(database: string, catalog: Catalog): Ownership {
  const ownership = ownershipOf(database, catalog);
  if (ownership !== undefined) return ownership;
  const owner = ownerOf(catalog, database);
  if (owner !== undefined && owner !== groupName(database, 'owner'))
    throw new Refusal(ADMIN_ERRORS.otherOwner({ database, owner }));
  const reason = owner === undefined ? 'does not exist' : 'has no owner role';
  throw new Refusal(ADMIN_ERRORS.databaseNotPrepared({ database, reason }));
}

/** Whether no login has owner access yet. */
export function isVacant({ owner, group, members }: Ownership): boolean {
  return owner === group && members.length === 0;
}

/** Whether a login has more than owner access to this database. Whoever acts as that login has the same. */
export function hasOtherRights({ memberOf, grantedOn, neededIn }: Role, { database, group }: Ownership): boolean {
  return memberOf.some((name) => name !== group.name) || [...grantedOn, ...neededIn].some((name) => name !== database);
}

/** Throws Refusal while an import or a restore loads data as the owner. */
export function checkNoLoad({ database, owner }: Ownership, catalog: Catalog): void {
  if (membersOf(catalog, owner.name).some(({ name }) => LOADER.test(name)))
    throw new Refusal(ADMIN_ERRORS.ownerIsLoading({ database }));
}

/** Makes a role share the objects of `owner`. What it creates must belong to that role, or the default privileges would not apply. */
export function actAs(role: Pick<Role, 'name' | 'attributes'>, owner: string, database: string): readonly string[] {
  const name = identifier(role.name);
  const setRole = `ALTER ROLE ${name} IN DATABASE ${identifier(database)} SET role = ${literal(owner)}`;
  return [`GRANT ${identifier(owner)} TO ${name}`, ...(role.attributes.includes('LOGIN') ? [setRole] : [])];
}

/** Takes a login's attributes and password away, so that it can serve as a group. */
export function stripLogin(name: string, attributes: readonly string[]): string {
  const clauses = [...attributes.map((attribute) => `NO${attribute}`), 'CONNECTION LIMIT -1', 'PASSWORD NULL'];
  return `ALTER ROLE ${identifier(name)} ${clauses.join(' ')} VALID UNTIL 'infinity'`;
}

export function deleteSettings(name: string): string {
  return `DELETE FROM pg_db_role_setting WHERE setrole = ${literal(identifier(name))}::regrole`;
}

/** Follows a renamed role in every setting "role". The owners have one in each restored copy of their database too. */
export function renameInSettings(from: string, to: string): string {
  const [before, after] = [from, to].map((name) => literal(`role=${name}`));
  return `UPDATE pg_db_role_setting SET setconfig = array_replace(setconfig, ${before}, ${after}) WHERE ${before} = ANY (setconfig)`;
}

export function endSessions(roles: readonly Role[], database?: string): string {
  const within = database === undefined ? '' : ` AND datname = ${literal(database)}`;
  const oids = roles.map(({ oid }) => literal(oid)).join(', ');
  return `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usesysid IN (${oids})${within}`;
}
