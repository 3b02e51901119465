// Plans the removal of a user. An owner's objects pass to the owner group of their database. Nothing else is dropped.
import { identifier } from '../../../core/model/sql-quote.ts';
import { ADMIN_ERRORS } from '../../../errors/features/admin.ts';
import type { Problem } from '../../../errors/problem.ts';
import { Refusal } from '../../../system/refusal.ts';
import { shellCommand } from '../../../system/shell-quote.ts';
import { type Catalog, membersOf, reachedBy, type Role, roleNamed, type RunSql } from './catalog.ts';
import { applicationRoles, createdRoles, takeOverGrants } from './createrole.ts';
import { groupOf, markGroup } from './groups.ts';
import { type Holdings, holdingsText, readHoldings } from './holdings.ts';
import {
  actAs,
  checkNoLoad,
  copyOwnershipOf,
  deleteSettings,
  endSessions,
  type Ownership,
  ownershipOf,
  renameInSettings,
  stripLogin,
} from './ownership.ts';
import { moveDefaultPrivileges, reassignSteps } from './reassign.ts';
import { type SqlStep, withWarnings } from './steps.ts';

/** Throws Refusal if the user has objects or privileges that cannot be handed on. */
export async function planDrop(sql: RunSql, name: string, catalog: Catalog): Promise<readonly SqlStep[]> {
  const role = roleNamed(catalog, name);
  if (role === undefined) return [];
  if (groupOf(role) !== undefined) throw new Refusal(ADMIN_ERRORS.noUser({ name }));
  const steps = await dropSteps(role, catalog, (database) => readHoldings(sql, role, database));
  return withWarnings(steps, [...passwordWarnings(role, catalog), ...lossWarnings(role, catalog)]);
}

/** A second owner may be running an application that relies on these. */
function lossWarnings(role: Role, catalog: Catalog): readonly string[] {
  return membersOf(catalog, role.name).flatMap(({ name, memberOf }) => {
    const rights = [
      ...role.attributes.filter((each) => each !== 'LOGIN'),
      ...role.memberOf.filter((each) => !memberOf.includes(each)).map((each) => `membership in ${each}`),
    ];
    return rights.length === 0
      ? []
      : `${name} loses these rights of ${role.name}, unless this plan keeps them: ${rights.join(', ')}`;
  });
}

/** Whoever had this login could set the password of an owner that it acted as, and of the logins that either has created. */
function passwordWarnings(role: Role, catalog: Catalog): readonly string[] {
  const reached = reachedBy(catalog, role.name);
  return catalog.roles
    .filter((each) => each !== role && reached.has(each.name) && each.attributes.includes('LOGIN'))
    .map(
      ({ name }) =>
        `${role.name} was able to set the password of ${name}, so replace that too: ${shellCommand('kornakctl', 'user', 'password', name)}`,
    );
}

async function dropSteps(
  role: Role,
  catalog: Catalog,
  holdingsIn: (database: string) => Promise<Holdings>,
): Promise<readonly SqlStep[]> {
  const { name } = role;
  const heldAs = (find: typeof ownershipOf): readonly Ownership[] =>
    role.neededIn.flatMap((database) => find(database, catalog) ?? []).filter(({ members }) => members.includes(role));
  const originals = heldAs(ownershipOf);
  const held = [...originals, ...heldAs(copyOwnershipOf)];
  for (const ownership of held) checkNoLoad(ownership, catalog);
  const [only, second] = originals;
  if (only !== undefined && second === undefined && canBecomeGroup(role, only, catalog))
    return becomeGroup(role, only, catalog);
  const foreign = role.neededIn.filter(
    (database) => role.namedIn.includes(database) || !held.some((each) => each.database === database),
  );
  const holdings: Holdings[] = [];
  for (const database of foreign) holdings.push(await holdingsIn(database));
  const lasting = holdings.filter(({ isTemporary }) => !isTemporary);
  if (lasting.length > 0) {
    const databases = lasting.map(({ database }) => database).join(', ');
    throw new Refusal(ADMIN_ERRORS.userInUse({ name, databases, statements: lasting.map(holdingsText).join('') }));
  }
  const drop: SqlStep = {
    warnings: createdRoles(role, catalog).map((each) => `role ${each} stays, and loses its administrator ${name}`),
    statements: [...takeOverGrants(role, catalog), ...revokes(role, role.grantedOn), `DROP ROLE ${identifier(name)}`],
  };
  const failure = (detail: string): Problem => ADMIN_ERRORS.dropStopped({ name, role: identifier(name), detail });
  // The first of several steps disables the login.
  const steps = [...(foreign.length > 0 ? endTemporaryObjects(role) : []), ...handOver(role, held), drop].map(
    (step, index) => (index === 0 ? step : { ...step, failure }),
  );
  // Its sessions would keep their rights, and PgBouncer would give them to the next user of this name.
  // They are ended after the commit, when none can begin.
  return [...steps, { statements: [endSessions([role])] }];
}

/** A session drops its temporary objects before it leaves pg_stat_activity. */
function endTemporaryObjects(role: Role): readonly SqlStep[] {
  const wait = `DO $$ BEGIN FOR attempt IN 1..100 LOOP PERFORM pg_stat_clear_snapshot();
    EXIT WHEN NOT EXISTS (SELECT FROM pg_stat_activity WHERE usesysid = ${role.oid}); PERFORM pg_sleep(0.1); END LOOP; END $$`;
  return [
    {
      notes: [`${role.name} has temporary objects, so its sessions end first`],
      statements: [`ALTER ROLE ${identifier(role.name)} NOLOGIN`],
    },
    { statements: [endSessions([role]), wait.replaceAll(/\s+/g, ' ')] },
  ];
}

function revokes({ name }: Role, databases: readonly string[]): readonly string[] {
  return databases.map((database) => `REVOKE ALL ON DATABASE ${identifier(database)} FROM ${identifier(name)}`);
}

function ownedBy({ name }: Role, { databases }: Catalog): readonly string[] {
  return databases.filter(({ owner }) => owner === name).map((each) => each.name);
}

/** Whether the group has nothing of its own, and the user nothing outside the databases that it owns. */
function canBecomeGroup(role: Role, { owner, group }: Ownership, catalog: Catalog): boolean {
  const owned = ownedBy(role, catalog);
  const isGroupEmpty = group.neededIn.length + group.grantedOn.length === 0;
  return owner === role && isGroupEmpty && role.neededIn.every((database) => owned.includes(database));
}

/** The login turns into the group, so no table is locked, and the sessions of other owner logins continue. */
function becomeGroup(role: Role, { database, group, members }: Ownership, catalog: Catalog): readonly SqlStep[] {
  const name = identifier(role.name);
  const owned = ownedBy(role, catalog);
  const others = members.filter((each) => each !== role);
  const created = createdRoles(role, catalog);
  const statements = [
    ...(created.length < role.adminOf.length ? takeOverGrants(role, catalog) : []),
    `DROP ROLE ${identifier(group.name)}`,
    ...role.memberOf
      .filter((each) => each !== group.name && !created.includes(each))
      .map((each) => `REVOKE ${identifier(each)} FROM ${name}`),
    ...revokes(
      role,
      role.grantedOn.filter((each) => !owned.includes(each)),
    ),
    stripLogin(role.name, role.attributes),
    deleteSettings(role.name),
    `ALTER ROLE ${name} RENAME TO ${identifier(group.name)}`,
    renameInSettings(role.name, group.name),
    markGroup(database, 'owner'),
    ...others.flatMap((other) => actAs(other, group.name, database)),
    ...applicationRoles(role, catalog)
      .filter((each) => !created.includes(each))
      .flatMap((each) =>
        others
          .filter(({ memberOf }) => memberOf.includes(role.name))
          .map((other) => `GRANT ${identifier(each)} TO ${identifier(other.name)}`),
      ),
  ];
  const notes = [
    `user ${role.name} becomes the role ${group.name}, which cannot log in; it keeps its objects, and these databases: ${owned.join(', ')}`,
    ...(created.length === 0
      ? []
      : [`it still administers these roles, as will the next owner: ${created.join(', ')}`]),
    ...(others.length === 0 ? [] : ['"kornakctl database owner" makes one of the other owner logins the owner']),
  ];
  // Sessions from before "database owner" logged in as the role that is the group now.
  return [{ notes, statements }, { statements: [endSessions([role, group])] }];
}

/** The databases change hands first, because REASSIGN OWNED in one of them would take them all. */
function handOver(role: Role, held: readonly Ownership[]): readonly SqlStep[] {
  if (held.length === 0) return [];
  const statements = held
    .filter(({ owner }) => owner === role)
    .map(({ database, group }) => `ALTER DATABASE ${identifier(database)} OWNER TO ${identifier(group.name)}`);
  const notes = held.map(({ database, group }) => `${group.name} takes over the objects in ${database}`);
  return [
    { notes, statements: [`ALTER ROLE ${identifier(role.name)} NOLOGIN`, ...statements] },
    { statements: [endSessions([role])] },
    ...held.flatMap(({ database, group, owner, members }) => {
      const others =
        owner === role || owner === group ? members.filter(({ memberOf }) => memberOf.includes(role.name)) : [];
      const ending = {
        warnings: [`the sessions of ${others.map(({ name }) => name).join(', ')} in ${database} end`],
        statements: [endSessions(others, database)],
      };
      const redirect = others.flatMap((other) => actAs(other, group.name, database));
      const move = { database, from: role.name, to: group.name };
      return [
        ...reassignSteps(move, [moveDefaultPrivileges(move), ...redirect]),
        ...(others.length === 0 ? [] : [ending]),
      ];
    }),
  ];
}
