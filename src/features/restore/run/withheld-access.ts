// Decides which access of the target a restore in place does not bring back, because the primary has taken it away since. Pure.
import { identifier, literal } from '../../../core/model/sql-quote.ts';
import { type GroupAccess, groupName, groupOf, GROUPS } from '../../admin/roles/groups.ts';
import { groupedBy } from '../../import/lists.ts';
import { ATTRIBUTES, canLogIn, type Database, type Membership, type Role, type RoleState } from './role-state.ts';

export interface Sides {
  readonly restored: RoleState;
  readonly current: RoleState;
  /** These roles are as they were at the target. */
  readonly revived: ReadonlySet<string>;
  /** These users exist, and have their memberships and CONNECT, as at the target. */
  readonly managed: ReadonlySet<string>;
}

export interface Difference {
  readonly role: string;
  readonly what: string;
  /** The statement with which an operator reverses the decision. */
  readonly undo: string;
}

interface AccessChanges {
  /** For the promoted copy, in this order. They can be repeated, and contain password verifiers. */
  readonly statements: readonly string[];
  readonly withheld: readonly Difference[];
}

interface Decision extends AccessChanges {
  /** The memberships that stay although the primary lacks them. */
  readonly spared: readonly Difference[];
  /** The restored databases that the primary lacks. */
  readonly dropped: readonly string[];
}

interface Named {
  readonly oid: string;
  readonly name: string;
}

interface Comparison extends Sides {
  readonly past: ReadonlyMap<string, Role>;
  readonly now: ReadonlyMap<string, Role>;
  /** What a restored role is on the primary: the role of its name, and the one that it was renamed to. */
  readonly heirsOf: (name: string) => readonly Role[];
  /** Whether a role of the primary existed at the target, under this name or another. */
  readonly existed: (role: Role) => boolean;
  readonly liveDatabase: (name: string) => Database | undefined;
}

const OPTIONS = ['ADMIN', 'INHERIT', 'SET'] as const;

export function withholdAccess(sides: Sides): Decision {
  const { restored, current } = sides;
  const heirsOf = counterparts(restored.roles, current.roles);
  const heirs = new Set(restored.roles.flatMap(({ name }) => heirsOf(name)));
  const both: Comparison = {
    ...sides,
    past: byName(restored.roles),
    now: byName(current.roles),
    heirsOf,
    existed: (role) => heirs.has(role),
    liveDatabase: liveDatabases(sides),
  };
  const { kept, spared, ...memberships } = membershipChanges(both);
  const parts = [
    ...restored.roles.flatMap((role) => (sides.revived.has(role.name) ? [] : roleChanges(role, both))),
    memberships,
    ...restored.databases.map((database) => connectChanges(database, kept, both)),
  ];
  return {
    statements: parts.flatMap((it) => it.statements),
    withheld: parts.flatMap((it) => it.withheld),
    spared,
    dropped: restored.databases.map(({ name }) => name).filter((name) => both.liveDatabase(name) === undefined),
  };
}

function byName<T extends Named>(items: readonly T[]): ReadonlyMap<string, T> {
  return new Map(items.map((item) => [item.name, item]));
}

/** Finds the current roles with the name, and then with the OID, of a restored one. */
function counterparts(restored: readonly Role[], current: readonly Role[]): (name: string) => readonly Role[] {
  const past = byName(restored);
  const now = byName(current);
  const byOid = new Map(current.map((item) => [item.oid, item]));
  return (name) => [now.get(name), byOid.get(past.get(name)?.oid ?? '')].filter((item) => item !== undefined);
}

/**
 * A database that was created again under its name is another one, whose grants say nothing about the restored one. pg_upgrade
 * preserves the OIDs of roles, but those of databases only when it upgrades to PostgreSQL 15 or later.
 */
function liveDatabases({ restored, current }: Sides): (name: string) => Database | undefined {
  const key = restored.major < 14 && current.major !== restored.major ? 'name' : 'oid';
  const past = byName(restored.databases);
  const now = new Map(current.databases.map((database) => [database[key], database]));
  return (name) => now.get(past.get(name)?.[key] ?? '');
}

/**
 * A resumed restore may replay further than the copy that was compared, and so lack a role or a database. A grantor lacks its
 * privilege once an earlier statement has revoked that, with all that it had granted.
 */
function ifPresent(statements: string): string {
  const missing = 'undefined_object OR invalid_catalog_name OR invalid_parameter_value OR insufficient_privilege';
  return `DO ${literal(`BEGIN ${statements}; EXCEPTION WHEN ${missing} THEN NULL; END`)}`;
}

/** Unlike ALTER ROLE, an update cannot be refused by an extension that checks passwords. */
export function updateRole(name: string, assignments: readonly string[]): string {
  return `UPDATE pg_authid SET ${assignments.join(', ')} WHERE rolname = ${literal(name)}`;
}

export function setPassword(verifier: string | null): string {
  return `rolpassword = ${verifier === null ? 'NULL' : literal(verifier)}`;
}

function passwordChanges(role: Role, { verifier, validUntil }: Role): readonly string[] {
  const expiry = `rolvaliduntil = to_timestamp(${validUntil === null ? 'NULL' : literal(validUntil)})`;
  return [
    ...(verifier === role.verifier ? [] : [setPassword(verifier)]),
    ...(validUntil === role.validUntil ? [] : [expiry]),
  ];
}

function roleChanges(role: Role, { now, heirsOf, managed }: Comparison): AccessChanges {
  const { name } = role;
  const namesake = now.get(name);
  const [heir] = heirsOf(name);
  const lost = role.attributes.filter((attribute) => {
    if (namesake === undefined && managed.has(name)) return false;
    return attribute === 'LOGIN' && namesake === undefined ? true : heir?.attributes.includes(attribute) === false;
  });
  const login = canLogIn(role) ? namesake : undefined;
  const isClosed = login?.connectionLimit === 0 && role.connectionLimit !== 0;
  const assignments = [
    ...lost.map((attribute) => `${ATTRIBUTES[attribute]} = false`),
    ...(isClosed ? ['rolconnlimit = 0'] : []),
    ...passwordChanges(role, login ?? role),
  ];
  const clauses = [...lost, ...(isClosed ? [`CONNECTION LIMIT ${role.connectionLimit}`] : [])];
  const what = namesake === undefined ? 'was dropped or renamed' : `has lost ${clauses.join(', ')}`;
  return {
    statements: assignments.length === 0 ? [] : [updateRole(name, assignments)],
    withheld:
      clauses.length === 0 ? [] : [{ role: name, what, undo: `ALTER ROLE ${identifier(name)} ${clauses.join(' ')}` }],
  };
}

/** The roles that one reaches through these memberships, with itself. */
function reachIn(memberships: readonly Membership[]): (name: string) => ReadonlySet<string> {
  const byMember = groupedBy(memberships, ({ member }) => member);
  return (name) => {
    const names = new Set([name]);
    for (const each of names) for (const { role } of byMember.get(each) ?? []) names.add(role);
    return names;
  };
}

interface Level {
  readonly database: string;
  readonly access: GroupAccess;
}

/** The access that a member of the role has. */
function levelOf(role: Role | undefined, { databases }: RoleState): Level | undefined {
  if (role === undefined) return undefined;
  const owned = databases.filter(({ owner }) => owner === role.name && !role.attributes.includes('SUPERUSER'));
  const [only, second] = owned;
  return (
    groupOf(role) ?? (only === undefined || second !== undefined ? undefined : { database: only.name, access: 'owner' })
  );
}

function membershipChanges(both: Comparison): Omit<Decision, 'dropped'> & { readonly kept: readonly Membership[] } {
  const { restored, current, past, heirsOf, revived, managed } = both;
  const live = groupedBy(current.memberships, ({ member }) => member);
  const statements: string[] = [];
  const withheld: Difference[] = [];
  const spared: Difference[] = [];
  const reach = reachIn(restored.memberships);
  const cascading = new Set<string>();
  const kept = restored.memberships.flatMap((membership): Membership | readonly [] => {
    const { role, member, grantor, options } = membership;
    const isLogin = past.get(member)?.attributes.includes('LOGIN') === true;
    const heirs = heirsOf(member).filter(({ name }) => !isLogin || name === member);
    // A dropped role keeps its memberships, which nobody can use.
    if (heirs.length === 0 || isAsAtTarget(membership, both)) return membership;
    const held = heirs.flatMap(({ name }) => live.get(name) ?? []);
    const same = held.filter((each) => heirsOf(role).some(({ name }) => name === each.role));
    const group = identifier(role);
    const user = identifier(member);
    const by = options.SET === null ? '' : ` GRANTED BY ${identifier(grantor)}`;
    const revoke = (option: string, what: string, clause: string): void => {
      if (options.SET !== null && options.ADMIN) cascading.add(role);
      statements.push(ifPresent(`REVOKE ${option}${group} FROM ${user}${by} CASCADE`));
      withheld.push({ role: member, what, undo: `GRANT ${group} TO ${user}${clause}` });
    };
    if (same.length > 0) {
      const lost = OPTIONS.filter((it) => options[it] && same.every((each) => each.options[it] === false));
      for (const name of lost) revoke(`${name} OPTION FOR `, `has lost ${name} in ${role}`, ` WITH ${name} OPTION`);
      return withoutOptions(membership, lost);
    }
    const lower = lowerLevel(role, held, both);
    if (lower === role) return membership;
    const reason = lower === undefined ? reasonToSpare(membership, held, reach, both) : undefined;
    if (reason !== undefined) {
      const undo = `REVOKE ${group} FROM ${user}${by} CASCADE`;
      spared.push({ role: member, what: `keeps ${role}, because ${reason}`, undo });
      return membership;
    }
    revoke('', `is no longer a member of ${role}`, '');
    if (lower !== undefined) statements.push(ifPresent(`GRANT ${identifier(lower)} TO ${user}`));
    return [];
  });
  const regained = [...managed, ...revived].flatMap((name) =>
    [...reach(name)].filter((role) => role !== name).map((role) => keepMember(role, name)),
  );
  const repairs = [...grantAgain(kept.filter(({ role }) => cascading.has(role))), ...regained];
  return { kept, withheld, spared, statements: statements.length === 0 ? [] : [...statements, ...repairs] };
}

function isAsAtTarget({ role, member }: Membership, { now, revived, managed }: Comparison): boolean {
  return revived.has(member) || managed.has(member) || (revived.has(role) && !now.has(role));
}

function withoutOptions(membership: Membership, lost: readonly string[]): Membership {
  const cleared = Object.fromEntries(lost.map((name) => [name, false]));
  return { ...membership, options: { ...membership.options, ...cleared } };
}

/** For a membership in one of a database's groups that the primary lacks. A user whose level was changed gets the lower of the two. */
function lowerLevel(role: string, held: readonly Membership[], both: Comparison): string | undefined {
  const { restored, current, past, now } = both;
  const before = levelOf(past.get(role), restored);
  if (before === undefined) return undefined;
  const rank = (level: Level | undefined): number =>
    level?.database === before.database ? GROUPS.indexOf(level.access) : GROUPS.length;
  const [best] = held
    .map((each) => ({ name: each.role, rank: rank(levelOf(now.get(each.role), current)) }))
    .toSorted((a, b) => a.rank - b.rank);
  if (best === undefined || best.rank === GROUPS.length) return undefined;
  return best.rank <= rank(before) ? role : best.name;
}

/** Why a membership that the primary lacks need not mean that the member has lost its access. */
function reasonToSpare(
  { role, member }: Membership,
  held: readonly Membership[],
  reach: (name: string) => ReadonlySet<string>,
  { restored, past, now, heirsOf, existed, liveDatabase }: Comparison,
): string | undefined {
  const level = levelOf(past.get(role), restored);
  if (level !== undefined && liveDatabase(level.database) === undefined) {
    // A second owner is a member of the first, and loses that with the owner group.
    const name = groupName(level.database, level.access);
    const group = past.get(reach(member).has(name) ? name : role);
    if (!heirsOf(group?.name ?? '').some(({ oid }) => oid === group?.oid))
      return `database ${level.database} was dropped with its groups`;
  }
  if ([...reach(role)].some((name) => past.get(name)?.attributes.includes('SUPERUSER'))) return undefined;
  // The creator of a role gets a membership with only ADMIN.
  const successor = held
    .filter(({ options }) => options.INHERIT !== false || options.SET !== false)
    .flatMap((each) => now.get(each.role) ?? [])
    .find((each) => {
      const database = groupOf(each)?.database;
      // The group of a new database does not replace a role in the restored ones.
      return !existed(each) && (database === undefined || restored.databases.some(({ name }) => name === database));
    });
  return successor && `its new role ${successor.name} does not exist in this data`;
}

/** From PostgreSQL 16 on, a role that loses ADMIN takes the memberships that it has granted with it. */
function grantAgain(memberships: readonly Membership[]): readonly string[] {
  const pairs = groupedBy(memberships, ({ role, member }) => `${identifier(role)} TO ${identifier(member)}`);
  return [...pairs].map(([pair, grants]) => {
    const { role = '', member = '' } = grants[0] ?? {};
    const held = OPTIONS.filter((name) => grants.some(({ options }) => options[name]));
    const isComplete = ['count(*) > 0', ...held.map((name) => `bool_or(${name.toLowerCase()}_option)`)].join(' AND ');
    const options = OPTIONS.map((name) => `${name} ${held.includes(name)}`).join(', ');
    return ifPresent(`IF NOT (SELECT ${isComplete} FROM pg_auth_members
      WHERE roleid = ${literal(identifier(role))}::regrole AND member = ${literal(identifier(member))}::regrole)
      THEN GRANT ${pair} WITH ${options}; END IF`);
  });
}

/** The user may have had the role through a group that has lost it. */
function keepMember(role: string, user: string): string {
  return ifPresent(`IF NOT pg_has_role(${literal(user)}, ${literal(role)}, 'MEMBER')
    THEN GRANT ${identifier(role)} TO ${identifier(user)}; END IF`);
}

/** Revokes the grants through which a user would connect whom the primary refuses. The other users then get CONNECT themselves. */
function connectChanges(database: Database, memberships: readonly Membership[], both: Comparison): AccessChanges {
  const { now, heirsOf, revived, managed, liveDatabase } = both;
  const live = liveDatabase(database.name);
  const admitted = new Set(live?.users ?? database.users);
  const isRefused = (name: string): boolean =>
    now.get(name)?.attributes.includes('LOGIN') === true &&
    ![admitted, revived, managed].some((names) => names.has(name));
  const refused = database.users.filter(isRefused);
  if (live === undefined || refused.length === 0) return { statements: [], withheld: [] };
  const reach = reachIn(memberships);
  const isLive = (role: string | null): boolean =>
    live.grants.some((it) => it.role === role || heirsOf(role ?? '').some(({ name }) => name === it.role));
  const admits = (role: string | null, user: string): boolean =>
    role === user || (!isLive(role) && (role === null || reach(user).has(role)));
  const stale = database.grants.filter(({ role }) => refused.some((user) => admits(role, user)));
  if (stale.length === 0) return { statements: [], withheld: [] };
  const privilege = `CONNECT ON DATABASE ${identifier(database.name)}`;
  const revokes = stale.map(({ role, grantor }) => {
    const grantee = role === null ? 'PUBLIC' : identifier(role);
    return ifPresent(`SET LOCAL ROLE ${identifier(grantor)}; REVOKE ${privilege} FROM ${grantee} CASCADE; RESET ROLE`);
  });
  const grants = database.users
    .filter((name) => admitted.has(name) || revived.has(name) || managed.has(name))
    .map((name) =>
      ifPresent(`IF NOT has_database_privilege(${literal(name)}, ${literal(database.name)}, 'CONNECT')
        THEN GRANT ${privilege} TO ${identifier(name)}; END IF`),
    );
  const withheld = refused
    .filter((user) => stale.some(({ role }) => admits(role, user)))
    .map((role) => ({
      role,
      what: `has lost CONNECT on ${database.name}`,
      undo: `GRANT ${privilege} TO ${identifier(role)}`,
    }));
  return { statements: [...revokes, ...grants], withheld };
}
