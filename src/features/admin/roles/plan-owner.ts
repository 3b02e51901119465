// Plans how a login becomes an owner of a database. Where it can, the role that owns the objects takes the login's name and password:
// that locks no table and disturbs no session, whatever the size of the database.
import { ADMIN_ERRORS } from '../../../errors/features/admin.ts';
import { identifier } from '../../../postgres/bootstrap/create-roles.ts';
import { literal } from '../../../postgres/sql/sql-connection.ts';
import { Refusal } from '../../../system/refusal.ts';
import { type Catalog, membersOf, type Role, roleNamed } from './catalog.ts';
import { createGroup, markGroup } from './groups.ts';
import {
  actAs,
  checkNoLoad,
  deleteSettings,
  endSessions,
  hasOtherRights,
  type Ownership,
  requireOwnership,
  stripLogin,
} from './ownership.ts';
import { moveDefaultPrivileges, reassignSteps } from './reassign.ts';
import type { SqlStep } from './steps.ts';

/** Creates the first owner login of a database. `options` are the clauses of CREATE ROLE. */
export function planFirstOwner(name: string, options: string, { database, group }: Ownership): readonly SqlStep[] {
  const [user, owners] = [identifier(name), identifier(group.name)];
  const statements = [
    `ALTER ROLE ${owners} RENAME TO ${user}`,
    `COMMENT ON ROLE ${user} IS NULL`,
    `ALTER ROLE ${user} ${options}`,
    ...createGroup(database, 'owner'),
    `GRANT ${owners} TO ${user}`,
  ];
  return [{ notes: [`the role that owns database ${database} becomes user ${name}`], statements }];
}

/** Gives a login owner access to a database that it will not own itself. */
export function shareOwner(user: Pick<Role, 'name' | 'attributes'>, ownership: Ownership): SqlStep {
  const { database, group, owner } = ownership;
  const joinGroup = owner === group ? [] : [`GRANT ${identifier(group.name)} TO ${identifier(user.name)}`];
  return {
    notes: [`${user.name} acts as ${owner.name} in ${database}`],
    warnings: owner === group ? [] : sharingWarnings([user], owner, ownership),
    statements: [...joinGroup, ...actAs(user, owner.name, database)],
  };
}

function sharingWarnings(others: readonly Pick<Role, 'name'>[], owner: Role, ownership: Ownership): readonly string[] {
  return hasOtherRights(owner, ownership)
    ? others.map(({ name }) => `${name} also gets the rights that ${owner.name} has outside ${ownership.database}`)
    : [];
}

/** Makes an existing login the owner of a database that belongs to its group. Empty if it is the owner already. */
export function planOwner(database: string, name: string, catalog: Catalog): readonly SqlStep[] {
  const isDatabase = (wanted: string): boolean => catalog.databases.some((each) => each.name === wanted);
  if (!isDatabase(database) && isDatabase(name) && roleNamed(catalog, database) !== undefined)
    throw new Refusal(ADMIN_ERRORS.swappedOwner({ user: database, database: name }));
  const ownership = requireOwnership(database, catalog);
  const { group, owner, members } = ownership;
  const user = roleNamed(catalog, name);
  if (user?.attributes.includes('LOGIN') !== true) throw new Refusal(ADMIN_ERRORS.noUser({ name }));
  if (owner === user) return group.memberOf.includes(name) ? [rejoinGroup(name, group.name)] : [];
  if (owner !== group) throw new Refusal(ADMIN_ERRORS.hasOwner({ database, owner: owner.name }));
  if (!members.includes(user)) throw new Refusal(ADMIN_ERRORS.noOwnerAccess({ name, database }));
  checkNoLoad(ownership, catalog);
  const canExchange = !hasOtherRights(user, ownership) && user.grantedOn.length + user.neededIn.length === 0;
  return canExchange ? planExchange(user, ownership, catalog) : planReassignment(user, ownership);
}

/** Moves the objects to a login that has rights of its own. Sessions that act as the group would lose theirs, so they are ended. */
export function planReassignment(user: Role, ownership: Ownership): readonly SqlStep[] {
  const { database, group, members } = ownership;
  const [name, others] = [identifier(user.name), members.filter((each) => each !== user)];
  const move = { database, from: group.name, to: user.name };
  const first = {
    database,
    notes: [
      `${user.name} takes over the objects of ${group.name}, one table at a time`,
      'if that stops halfway, the database stays usable, and "kornakctl database owner" continues',
    ],
    warnings: sharingWarnings(others, user, ownership),
    statements: [
      members.includes(user)
        ? `ALTER ROLE ${name} IN DATABASE ${identifier(database)} RESET role`
        : `GRANT ${identifier(group.name)} TO ${name}`,
      ...others.flatMap((other) => actAs(other, user.name, database)),
      moveDefaultPrivileges(move),
    ],
  };
  const ending = {
    warnings: [`the sessions of ${members.map((each) => each.name).join(', ')} in ${database} end`],
    statements: [endSessions(members, database)],
  };
  return [first, ...(members.length === 0 ? [] : [ending]), ...reassignSteps(move)];
}

/** The login and the group exchange their names. Open sessions act as the role that owns the objects, and go on doing so. */
function planExchange(user: Role, { database, group, members }: Ownership, catalog: Catalog): readonly SqlStep[] {
  const [name, owners, between] = [identifier(user.name), identifier(group.name), `kornak_renaming_${user.oid}`];
  const inDatabase = `IN DATABASE ${identifier(database)}`;
  const others = [...new Set([...members, ...membersOf(catalog, user.name)])].filter((each) => each !== user);
  const statements = [
    "SET LOCAL lock_timeout = '3s'",
    // Logins wait for this commit, so it must not wait for a standby. The second step does.
    'SET LOCAL synchronous_commit = local',
    // A login must not read the setting "role" before the commit, and look the name up after it.
    'LOCK TABLE pg_db_role_setting',
    `ALTER ROLE ${name} RENAME TO ${between}`,
    `ALTER ROLE ${owners} RENAME TO ${name}`,
    `ALTER ROLE ${between} RENAME TO ${owners}`,
    `ALTER ROLE ${name} ${[...user.attributes, user.limits].join(' ')}`,
    `ALTER ROLE ${name} PASSWORD ${user.verifier === null ? 'NULL' : literal(user.verifier)}`,
    `COMMENT ON ROLE ${name} IS ${user.comment === null ? 'NULL' : literal(user.comment)}`,
    deleteSettings(user.name),
    `INSERT INTO pg_db_role_setting SELECT setdatabase, ${literal(name)}::regrole, setconfig FROM pg_db_role_setting WHERE setrole = ${literal(owners)}::regrole`,
    `ALTER ROLE ${name} ${inDatabase} RESET role`,
    stripLogin(group.name, user.attributes),
    markGroup(database, 'owner'),
    `ALTER ROLE ${owners} ${inDatabase} SET role = ${literal(user.name)}`,
    ...others.flatMap((other) => [
      `GRANT ${owners} TO ${identifier(other.name)}`,
      ...actAs(other, user.name, database),
    ]),
  ];
  const note = `user ${user.name} and role ${group.name} exchange their names, so that the user owns database ${database}`;
  return [{ notes: [note], statements }, rejoinGroup(user.name, group.name)];
}

/** The second step of the exchange. A login that was in progress during the first one still needs the reverse membership. */
function rejoinGroup(user: string, group: string): SqlStep {
  return {
    statements: [
      'SELECT pg_sleep(1)',
      `REVOKE ${identifier(user)} FROM ${identifier(group)}`,
      `GRANT ${identifier(group)} TO ${identifier(user)}`,
      deleteSettings(group),
    ],
  };
}
