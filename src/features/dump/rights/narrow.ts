// Takes back what a copy with a new owner would allow, and its original did not. Pure.
// Its groups start with their rights on every relation, and PUBLIC with the right to run every function.
import { identifier } from '../../../core/model/sql-quote.ts';
import { groupName } from '../../admin/roles/groups.ts';
import {
  closedNames,
  closedToGroups,
  closingStatements,
  liftedBy,
  ROW_PRIVILEGES,
  userGroups,
  withReaders,
} from '../../import/adapt/unfiltered.ts';
import { groupedBy, ifAny } from '../../import/lists.ts';
import type { Privilege, RowSecurity } from '../../import/source/row-security.ts';
import { inheritedBy, rolesWith } from '../roles.ts';
import { covers, type DumpedGrant, type DumpedRights, keyOf } from './dumped.ts';

interface Named {
  readonly name: string;
  readonly schema: string;
  readonly bareName: string;
}

/** What the loaded database has. */
export interface Contents {
  readonly security: RowSecurity;
  /** `isReferenced`: a policy, a view or the like calls it, which needs no privilege on its schema. */
  readonly definers: readonly (Named & { readonly isReferenced: boolean })[];
  readonly objects: readonly (Named & { readonly kind: 'TABLE' | 'SEQUENCE' | 'SCHEMA' })[];
}

export interface Copy {
  readonly database: string;
  /** The roles whose policies will apply to its owner. */
  readonly heirs: readonly string[];
  /** For a dump that Kornak took: the database's name there, and the script with the roles. */
  readonly original?: { readonly database: string; readonly roles: string } | undefined;
}

export interface Narrowing {
  /** A refresh runs these before it brings over the earlier copy's grants, and the others after that. */
  readonly first: readonly string[];
  readonly last: readonly string[];
  readonly notes: readonly string[];
}

const GIVEN = {
  'read-write': { TABLE: ROW_PRIVILEGES, SEQUENCE: ['USAGE', 'SELECT'], SCHEMA: ['USAGE'] },
  'read-only': { TABLE: ['SELECT'], SEQUENCE: ['SELECT'], SCHEMA: ['USAGE'] },
} as const;
const ACCESS = ['read-write', 'read-only'] as const;

export function narrowRights(contents: Contents, dumped: DumpedRights, copy: Copy): Narrowing {
  const { database, original } = copy;
  const hadGroups =
    original !== undefined &&
    ACCESS.every((access) => dumped.grants.some(({ role }) => role === groupName(original.database, access)));
  const security = asDumped(contents.security, dumped, original?.roles ?? '');
  const lifted = liftedBy(security, copy.heirs);
  const liftedViews = withReaders(security, lifted.relations);
  const mirrored = hadGroups ? ACCESS.map((access) => mirror(contents, dumped, { ...copy, original }, access)) : [];
  const closed = hadGroups ? [] : closedToGroups(security).filter(({ name }) => !liftedViews.includes(name));
  const hidden = hadGroups
    ? []
    : contents.definers.filter(({ schema, isReferenced }) => !isReferenced && !isOpenSchema(schema, dumped));
  const routines = [...revokedDefiners(contents, dumped), ...hidden.map(({ name }) => name)];
  const closesFuture = dumped.futureRoutines.findLast(({ scope, role }) => scope === '' && role === null)?.isRevoked;
  return {
    first: [
      ...routines.map((name) => `REVOKE ALL ON ROUTINE ${name} FROM PUBLIC`),
      ...(closesFuture === true ? ['ALTER DEFAULT PRIVILEGES REVOKE ALL ON ROUTINES FROM PUBLIC'] : []),
      ...mirrored.flatMap(({ statements }) => statements),
    ],
    last: [
      ...closingStatements(database, closed),
      ...liftedViews.map((name) => `REVOKE ALL ON ${name} FROM ${userGroups(database)}`),
      ...lifted.routines.map((name) => `REVOKE ALL ON ROUTINE ${name} FROM PUBLIC, ${userGroups(database)}`),
    ],
    notes: [
      ...ifAny(
        [...new Set(routines)],
        (names) =>
          `as in the original, PUBLIC cannot run these SECURITY DEFINER functions; grant them as needed: ${names}`,
      ),
      ...(closesFuture === true
        ? ['as in the original, PUBLIC cannot run the functions that the owner creates later']
        : []),
      ...ifAny(
        [...new Set(mirrored.flatMap(({ names }) => names))],
        (names) => `as in the original, the read-write or read-only users lack privileges on ${names}`,
      ),
      ...ifAny(
        closedNames(closed),
        (names) => `these bypass row security, so the read-write and read-only users cannot use them: ${names}`,
      ),
      ...ifAny(
        [...liftedViews, ...lifted.routines],
        (names) =>
          `row security limited these through their owners, and no longer does, so only the new owner can use them: ${names}`,
      ),
      ...(security.relations.length > 0 && dumped.owners.length === 0
        ? [
            'the dump names no owners, so it is not checked whether row security limited a view or a function through its owner',
          ]
        : []),
    ],
  };
}

/** Gives the loaded objects the dump's owners and grants. Of a file's roles, only postgres is taken to bypass row security. */
function asDumped({ relations, definers }: RowSecurity, { owners, grants }: DumpedRights, script: string): RowSecurity {
  const ownersOf = groupedBy(owners, ({ kind, key }) => kind + key);
  const grantsOn = groupedBy(grants, ({ kind, key }) => kind + key);
  const bypassing = script === '' ? ['postgres'] : ['SUPERUSER', 'BYPASSRLS'].flatMap((it) => rolesWith(script, it));
  const privilegesOf = (grant: DumpedGrant): readonly Privilege[] =>
    ROW_PRIVILEGES.filter((privilege) => grant.privileges === 'ALL' || grant.privileges.includes(privilege)).map(
      (privilege) => ({ role: grant.role, privilege, isOnColumn: !covers(grant, privilege) }),
    );
  const known = {
    relations: relations.map((relation) => {
      const key = `TABLE${keyOf(relation.schema, relation.bareName)}`;
      const owner = ownersOf.get(key)?.[0]?.owner ?? '';
      const given = (grantsOn.get(key) ?? []).filter(({ isRevoked, role }) => !isRevoked && role !== owner);
      return { ...relation, owner, grants: given.flatMap(privilegesOf) };
    }),
    // Overloads are not told apart, so each counts as belonging to all their owners.
    definers: definers.flatMap((routine) =>
      [...new Set(ownersOf.get(`ROUTINE${keyOf(routine.schema, routine.bareName)}`)?.map(({ owner }) => owner))].map(
        (owner) => ({ ...routine, owner }),
      ),
    ),
  };
  const names = new Set([...known.relations, ...known.definers].flatMap(({ owner }) => (owner === '' ? [] : owner)));
  const roles = [...names].map((name) => ({
    name,
    bypasses: bypassing.includes(name),
    inherits: inheritedBy(script, name),
  }));
  return { ...known, roles };
}

function isOpenSchema(schema: string, { grants }: DumpedRights): boolean {
  const last = grants.findLast(
    (it) => it.kind === 'SCHEMA' && it.key === schema && it.role === null && covers(it, 'USAGE'),
  );
  return last === undefined ? schema === 'public' : !last.isRevoked;
}

/** Other functions run with the caller's rights, so nobody gains by them. */
function revokedDefiners({ definers }: Contents, { grants }: DumpedRights): readonly string[] {
  const keys = new Set(definers.map(({ schema, bareName }) => keyOf(schema, bareName)));
  const ofPublic = grants.filter(({ kind, key, role }) => kind === 'ROUTINE' && role === null && keys.has(key));
  const isRevoked = new Map(ofPublic.map((grant) => [grant.object, grant.isRevoked]));
  return [...isRevoked].flatMap(([object, isClosed]) => (isClosed ? object : []));
}

/** Leaves a group of the copy only what the original's group had, also on columns and functions. */
function mirror(
  { objects, definers }: Contents,
  dumped: DumpedRights,
  { database, original }: Copy & { readonly original: NonNullable<Copy['original']> },
  access: (typeof ACCESS)[number],
): { readonly statements: readonly string[]; readonly names: readonly string[] } {
  const group = identifier(groupName(database, access));
  const inherits = inheritedBy(original.roles, groupName(original.database, access));
  const held = dumped.grants.filter(({ isRevoked, role }) => !isRevoked && (role === null || inherits.includes(role)));
  const heldOn = groupedBy(held, ({ key }) => key);
  const lacking = objects.flatMap(({ kind, name, schema, bareName }) => {
    const grants = heldOn.get(kind === 'SCHEMA' ? schema : keyOf(schema, bareName)) ?? [];
    const isHeld = (privilege: string): boolean =>
      inherits.includes(kind === 'SCHEMA' || privilege === 'SELECT' ? 'pg_read_all_data' : 'pg_write_all_data') ||
      grants.some((grant) => grant.kind !== 'ROUTINE' && covers(grant, privilege));
    const privileges = GIVEN[access][kind].filter((privilege) => !isHeld(privilege));
    return privileges.length === 0
      ? []
      : { name, text: `REVOKE ${privileges.join(', ')} ON ${kind} ${name} FROM ${group}` };
  });
  const owned = new Set([...objects, ...definers].map(({ schema, bareName }) => keyOf(schema, bareName)));
  const finer = held.filter(
    ({ kind, key, privileges, role }) =>
      owned.has(key) && (kind === 'ROUTINE' ? role !== null : privileges.includes('(')),
  );
  const future = dumped.futureRoutines.filter(({ isRevoked, role }) => !isRevoked && inherits.includes(role ?? ''));
  return {
    names: lacking.map(({ name }) => name),
    statements: [
      ...lacking.map(({ text }) => text),
      ...finer.map(({ privileges, kind, object }) => `GRANT ${privileges} ON ${kind} ${object} TO ${group}`),
      ...future.map(({ scope }) => `ALTER DEFAULT PRIVILEGES ${scope}GRANT ALL ON ROUTINES TO ${group}`),
    ],
  };
}
