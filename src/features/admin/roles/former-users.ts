// The group roles outlive their database, so that a restore can give it back to its users. A new database must not inherit them. Pure.
import { identifier } from '../../../core/model/sql-quote.ts';
import { ADMIN_ERRORS } from '../../../errors/features/admin.ts';
import { Refusal } from '../../../system/refusal.ts';
import { type Catalog, membersOf, type Role, roleNamed } from './catalog.ts';
import { findGroup, type GroupAccess, groupName, groupOf, GROUPS, missingGroups, SUFFIXES } from './groups.ts';
import { ownershipOf, renameInSettings } from './ownership.ts';
import { withSuffix } from './steps.ts';

export interface NamedUser {
  readonly name: string;
  readonly access: GroupAccess;
}

interface Release {
  /** The roles as they are after the statements, without those that were renamed. */
  readonly catalog: Catalog;
  /** They only rename the groups, which `undo` reverts. `finish` cannot be reverted. */
  readonly statements: readonly string[];
  readonly undo: readonly string[];
  readonly finish: readonly string[];
  readonly warnings: readonly string[];
}

export function noRelease(catalog: Catalog): Release {
  return { catalog, statements: [], undo: [], finish: [], warnings: [] };
}

export function renameRole(from: string, to: string): readonly string[] {
  return [`ALTER ROLE ${identifier(from)} RENAME TO ${identifier(to)}`, renameInSettings(from, to)];
}

function databasesOf({ grantedOn, neededIn }: Role): readonly string[] {
  return [...grantedOn, ...neededIn];
}

/** The group roles with this database's name that belong to an earlier one. Those of a running import are new. */
export function formerGroups(database: string, catalog: Catalog): readonly Role[] {
  const groups = GROUPS.flatMap((access) => findGroup(catalog, database, access) ?? []);
  if (groups.flatMap(databasesOf).some((name) => name === database || name.startsWith('kornak_import_'))) return [];
  return groups.filter((group) => group !== ownershipOf(database, catalog)?.group);
}

/**
 * Frees the names of the former groups. They are dropped, or renamed if another database uses them, such as a restored copy. If all
 * their members are `named` for the new database, they stay as they are.
 */
export function releaseName(database: string, catalog: Catalog, named: readonly NamedUser[] = []): Release {
  const groups = formerGroups(database, catalog);
  const isNamed = (member: Role, group: Role): boolean =>
    named.some(({ name, access }) => name === member.name && groupName(database, access) === group.name);
  const users = groups.flatMap((group) =>
    membersOf(catalog, group.name)
      .filter((each) => !isNamed(each, group))
      .map(({ name }) => `${name} (${groupOf(group)?.access})`),
  );
  const usedIn = [...new Set(groups.flatMap(databasesOf))];
  if (users.length === 0 && (usedIn.length === 0 || named.length > 0)) return noRelease(catalog);
  // This refuses a role that somebody has given other rights.
  missingGroups(database, '', catalog);
  if (usedIn.some((name) => name.startsWith('kornak_dump_restore_')))
    throw new Refusal(ADMIN_ERRORS.ownerIsLoading({ database }));
  const isUsed = usedIn.length > 0 || groups.some(({ memberOf }) => memberOf.length > 0);
  const base = withSuffix(database, `_old_${groups[0]?.oid}`, SUFFIXES.owner.length);
  const aside = ({ name }: Role): string => base + name.slice(database.length);
  const warnings = [
    ...(users.length === 0
      ? []
      : [
          `these users of an earlier database "${database}" get no access to this one, unless you give it with "kornakctl user access": ${users.join(', ')}`,
        ]),
    ...(usedIn.length === 0
      ? []
      : [`these databases keep their users, through roles whose names now start with ${base}: ${usedIn.join(', ')}`]),
  ];
  const roles = catalog.roles
    .filter((role) => !groups.includes(role))
    .map((role) => ({ ...role, memberOf: role.memberOf.filter((name) => !groups.some((it) => it.name === name)) }));
  return {
    catalog: { ...catalog, roles },
    statements: groups.flatMap((group) => renameRole(group.name, aside(group))),
    undo: groups.flatMap((group) => renameRole(aside(group), group.name)),
    finish: [
      ...separateOwners(database, groups, catalog),
      ...(isUsed ? [] : groups.map((group) => `DROP ROLE ${identifier(aside(group))}`)),
    ],
    warnings,
  };
}

/** A second owner is a member of the first, and would enter the new database with it. That ends, unless they share another database. */
function separateOwners(database: string, groups: readonly Role[], catalog: Catalog): readonly string[] {
  const owners = groups.flatMap(({ name }) => (name === groupName(database, 'owner') ? membersOf(catalog, name) : []));
  const usedIn = new Set(groups.flatMap(databasesOf));
  const isShared = (first: Role, second: Role): boolean =>
    catalog.databases.some(
      ({ name, owner }) =>
        owner === first.name &&
        (usedIn.has(name) || (name !== database && second.memberOf.includes(groupName(name, 'owner')))),
    );
  return owners.flatMap((first) =>
    owners
      .filter((second) => second.memberOf.includes(first.name) && !isShared(first, second))
      .map((second) => `REVOKE ${identifier(first.name)} FROM ${identifier(second.name)}`),
  );
}

/** Those of the `named` users that had the same access to the earlier database. */
export function returningUsers(database: string, catalog: Catalog, named: readonly NamedUser[]): readonly NamedUser[] {
  const groups = formerGroups(database, catalog);
  return named.filter(({ name, access }) =>
    groups.some(
      (group) => groupOf(group)?.access === access && roleNamed(catalog, name)?.memberOf.includes(group.name),
    ),
  );
}
