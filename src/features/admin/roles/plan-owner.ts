// Plans how a login becomes an owner of a database. Where it can, the role that owns the objects takes the login's name and password:
// that locks no table, whatever the size of the database.
import { identifier, literal } from '../../../core/model/sql-quote.ts';
import { ADMIN_ERRORS } from '../../../errors/features/admin.ts';
import { Refusal } from '../../../system/refusal.ts';
import { administratorsOf } from './administered.ts';
import { type Catalog, membersOf, type Role, roleNamed } from './catalog.ts';
import { createGroup, markGroup } from './groups.ts';
import {
  actAs,
  checkNoLoad,
  deleteSettings,
  endSessions,
  hasOtherRights,
  type Ownership,
  renameInSettings,
  requireOwnership,
  stripLogin,
} from './ownership.ts';
import { moveDefaultPrivileges, reassignSteps } from './reassign.ts';
import { reviewSharing } from './second-owner.ts';
import { type SqlStep, withWarnings } from './steps.ts';

/** Creates the first owner login of a database. `options` are the clauses of CREATE ROLE. */
export function planFirstOwner(name: string, options: string, { database, group }: Ownership): readonly SqlStep[] {
  const user = identifier(name);
  const owners = identifier(group.name);
  const statements = [
    `ALTER ROLE ${owners} RENAME TO ${user}`,
    `COMMENT ON ROLE ${user} IS NULL`,
    `ALTER ROLE ${user} ${options}`,
    ...createGroup(database, 'owner'),
    `GRANT ${owners} TO ${user}`,
  ];
  return [{ notes: [`the role that owns database ${database} becomes user ${name}`], statements }];
}

/** Gives a login owner access to a database that it will not own itself. Throws Refusal if the owner has a superuser's rights. */
export function shareOwner(user: Pick<Role, 'name' | 'attributes'>, ownership: Ownership): SqlStep {
  const { database, group, owner, catalog } = ownership;
  const joinGroup = owner === group ? [] : [`GRANT ${identifier(group.name)} TO ${identifier(user.name)}`];
  return {
    notes: [`${user.name} acts as ${owner.name} in ${database}`],
    warnings: reviewSharing(user.name, owner, database, catalog),
    statements: [...joinGroup, ...actAs(user, owner.name, database)],
  };
}

/** Gives a new login the owner's settings, such as its search_path. Acting as a role does not apply them. */
export function copySettings(name: string, { database, owner, group }: Ownership): readonly string[] {
  if (owner === group) return [];
  const [to, from] = [name, owner.name].map((each) => `${literal(identifier(each))}::regrole`);
  const here = `(SELECT oid FROM pg_database WHERE datname = ${literal(database)})`;
  return [
    `INSERT INTO pg_db_role_setting SELECT setdatabase, ${to}, setconfig FROM pg_db_role_setting WHERE setrole = ${from} AND setdatabase IN (0, ${here})`,
  ];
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
  if (owner === user)
    return group.memberOf.includes(name)
      ? [rejoinGroup(name, group.name, switchesRoles(user, user) ? group : undefined)]
      : [];
  if (owner !== group) throw new Refusal(ADMIN_ERRORS.hasOwner({ database, owner: owner.name }));
  if (!members.includes(user)) throw new Refusal(ADMIN_ERRORS.noOwnerAccess({ name, database }));
  checkNoLoad(ownership, catalog);
  const warnings = members.flatMap((each) => (each === user ? [] : reviewSharing(each.name, user, database, catalog)));
  return withWarnings(
    canExchange(user, ownership) ? planExchange(user, ownership, catalog) : planReassignment(user, ownership),
    warnings,
  );
}

/** The login's role turns into the group, so it must have nothing of its own, and no administrator. */
function canExchange(user: Role, ownership: Ownership): boolean {
  const ties = [...user.grantedOn, ...user.neededIn, ...administratorsOf(ownership.catalog, user.name)];
  return !hasOtherRights(user, ownership) && ties.length === 0;
}

/** Moves the objects to a login that has rights of its own. Sessions that act as the group would lose theirs, so they are ended. */
export function planReassignment(user: Role, ownership: Ownership): readonly SqlStep[] {
  const { database, group, members } = ownership;
  const name = identifier(user.name);
  const others = members.filter((each) => each !== user);
  const move = { database, from: group.name, to: user.name };
  const first = {
    database,
    notes: [
      `${user.name} takes over the objects of ${group.name}, one table at a time`,
      'if that stops halfway, the database stays usable, and "kornakctl database owner" continues',
    ],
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
  const name = identifier(user.name);
  const owners = identifier(group.name);
  const between = `kornak_renaming_${user.oid}`;
  const inDatabase = `IN DATABASE ${identifier(database)}`;
  const others = [...new Set([...members, ...membersOf(catalog, user.name)])].filter((each) => each !== user);
  const statements = [
    "SET LOCAL lock_timeout = '3s'",
    // The shorter this commit is, the fewer logins overlap it. The second step waits for the standbys.
    'SET LOCAL synchronous_commit = local',
    `ALTER ROLE ${name} RENAME TO ${between}`,
    `ALTER ROLE ${owners} RENAME TO ${name}`,
    `ALTER ROLE ${between} RENAME TO ${owners}`,
    `ALTER ROLE ${name} ${[...user.attributes, user.limits].join(' ')}`,
    `ALTER ROLE ${name} PASSWORD ${user.verifier === null ? 'NULL' : literal(user.verifier)}`,
    `COMMENT ON ROLE ${name} IS ${user.comment === null ? 'NULL' : literal(user.comment)}`,
    renameInSettings(group.name, user.name),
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
  const ended = switchesRoles(user, group) ? user : undefined;
  const notes = [
    note,
    `${ended === undefined ? 'open' : "other users'"} sessions continue, except one of an owner that is logging in at that very moment`,
    ...(ended === undefined
      ? [`a session of ${user.name} that is open now must reconnect before it can use SET ROLE`]
      : []),
  ];
  return [
    { notes, isAlone: true, statements: endingOverlaps(statements, [user, ...others]) },
    rejoinGroup(user.name, group.name, ended),
  ];
}

/**
 * Runs a transaction, and a second later ends the sessions whose login overlapped its commit. Such a login can read its setting "role"
 * before the exchange and look the name up after it, and would stay without rights. A lock on the settings would prevent that, but
 * standbys replay it, and then admit nobody while it waits behind a pg_dump.
 */
function endingOverlaps(statements: readonly string[], roles: readonly Role[]): readonly string[] {
  return [
    'BEGIN',
    ...statements,
    "SELECT set_config('kornak.open_sessions', ARRAY(SELECT pid FROM pg_stat_activity WHERE usesysid IS NOT NULL)::text, false)",
    'COMMIT',
    "SELECT set_config('kornak.committed', extract(epoch FROM now())::text, false), pg_sleep(1)",
    `${endSessions(roles)} AND pid <> ALL (current_setting('kornak.open_sessions')::int[]) AND backend_start < to_timestamp(current_setting('kornak.committed')::float8)`,
  ];
}

/** Whether the application has roles to switch to, or can create some. `owner` is the role that owns its objects. */
function switchesRoles(login: Role, owner: Role): boolean {
  return owner.memberOf.length > 0 || login.attributes.includes('CREATEROLE');
}

/**
 * The second step of the exchange. A login that was in progress during the first one still needs the reverse membership. Without it,
 * the sessions that logged in as the role that is the group now cannot use SET ROLE. Those of `ended` are therefore ended.
 */
function rejoinGroup(user: string, group: string, ended: Role | undefined): SqlStep {
  return {
    warnings:
      ended === undefined ? [] : [`the open sessions of ${user} end, because they could no longer use SET ROLE`],
    statements: [
      `REVOKE ${identifier(user)} FROM ${identifier(group)}`,
      `GRANT ${identifier(group)} TO ${identifier(user)}`,
      deleteSettings(group),
      ...(ended === undefined ? [] : [endSessions([ended])]),
    ],
  };
}
