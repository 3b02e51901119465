// Finds the ways around row security that open when one role gets all objects, and its groups get rights on all relations. Pure.
import { identifier } from '../../../core/model/sql-quote.ts';
import { groupName } from '../../admin/roles/groups.ts';
import type { Policy, Relation, RoleRights, RowSecurity } from '../source/row-security.ts';

/** Objects that run with their owner's rights. The policies bind that owner, but would not bind the new one in the same way. */
export interface Lifted {
  readonly relations: readonly string[];
  readonly routines: readonly string[];
}

/** What the read-write and read-only roles do not get. */
export interface Closed {
  readonly name: string;
  readonly privileges: readonly string[];
}

export const ROW_PRIVILEGES = ['SELECT', 'INSERT', 'UPDATE', 'DELETE'];
const ALL_DATA = ['pg_read_all_data', 'pg_write_all_data'];

type Lookup = (names: readonly string[]) => readonly Relation[];

function lookupIn(relations: readonly Relation[]): Lookup {
  const byName = new Map(relations.map((relation) => [relation.name, relation]));
  return (names) => names.flatMap((name) => byName.get(name) ?? []);
}

/** The tables with row security among `first`, and among all that `next` leads to from there. */
function securedFrom(first: readonly Relation[], next: (relation: Relation) => readonly Relation[]): Relation[] {
  const reached = new Set(first);
  for (const relation of reached) for (const other of next(relation)) reached.add(other);
  return [...reached].filter(({ policies }) => policies !== null);
}

function appliesTo({ roles }: Policy, inherits: readonly string[]): boolean {
  return roles.some((role) => role === null || inherits.includes(role));
}

/** Whether the new owner, to which the policies of the `heir` roles apply, would reach rows of the table that `role` does not. */
function gains(table: Relation, role: RoleRights, heir: readonly string[]): boolean {
  const { policies, isForced, owner } = table;
  if (policies === null || role.bypasses || (!isForced && role.inherits.includes(owner))) return false;
  const applied = policies.filter((policy) => appliesTo(policy, role.inherits));
  if (!isForced) return !(applied.some((it) => it.allowsAll) && applied.every((it) => it.isPermissive));
  return policies.some((policy) =>
    policy.isPermissive
      ? appliesTo(policy, heir) && !applied.includes(policy)
      : applied.includes(policy) && !appliesTo(policy, heir),
  );
}

/** The catalog does not say what a function reads, so every table counts on which its owner has a privilege. */
export function liftedBy({ relations, definers, roles }: RowSecurity, heir: readonly string[]): Lifted {
  const named = lookupIn(relations);
  const rights = new Map(roles.map((role) => [role.name, role]));
  const isLifted = ({ kind, reads, ruleTargets, owner }: Relation): boolean => {
    const role = rights.get(owner);
    // A view with security_invoker acts as the session's user, which during a refresh is the materialized view's owner.
    const through = (inner: Relation): readonly Relation[] =>
      kind === 'materialized view' && inner.kind === 'invoker view' ? named(inner.reads) : [];
    const tables = securedFrom(named([...(kind === 'invoker view' ? [] : reads), ...ruleTargets]), through);
    return role !== undefined && tables.some((table) => gains(table, role, heir));
  };
  const canUse = ({ inherits }: RoleRights, { owner, grants }: Relation): boolean =>
    [owner, ...ALL_DATA, ...grants.map(({ role }) => role)].some((role) => role === null || inherits.includes(role));
  const limited = roles.filter((role) => relations.some((table) => gains(table, role, heir) && canUse(role, table)));
  return {
    relations: relations.filter(isLifted).map(({ name }) => name),
    routines: definers.filter(({ owner }) => limited.some(({ name }) => name === owner)).map(({ name }) => name),
  };
}

/** These relations, and the views that pass their rows on. */
export function withReaders({ relations }: RowSecurity, names: readonly string[]): readonly string[] {
  const all = new Set(names);
  for (const name of all) for (const view of relations) if (view.reads.includes(name)) all.add(view.name);
  return [...all];
}

/**
 * A view of the owner, a materialized view and a partition show a table's rows without its policies. The groups get a privilege on
 * one only if it was granted at the source, and to every role that had it on the table.
 */
export function closedToGroups({ relations }: RowSecurity): readonly Closed[] {
  const named = lookupIn(relations);
  const viewOwners = new Set(relations.flatMap(({ kind, owner }) => (kind === 'view' ? owner : [])));
  return relations.flatMap((relation) => {
    const tables = bypassedBy(relation, named);
    const isShared = (privilege: string): boolean => {
      const holders = relation.grants.flatMap((it) => (it.privilege === privilege && !it.isOnColumn ? [it.role] : []));
      const others = tables
        .flatMap(({ grants }) => grants)
        .filter((it) => it.privilege === privilege && !viewOwners.has(it.role ?? '') && !holders.includes(it.role));
      return holders.includes(null) || (holders.length > 0 && others.length === 0);
    };
    const possible = relation.kind === 'materialized view' ? ['SELECT'] : ROW_PRIVILEGES;
    const privileges = tables.length === 0 ? [] : possible.filter((privilege) => !isShared(privilege));
    return privileges.length === 0 ? [] : { name: relation.name, privileges };
  });
}

/** The tables whose policies do not apply to a user of the relation. */
function bypassedBy(relation: Relation, named: Lookup): readonly Relation[] {
  const bypassed = new Set<Relation>();
  const seen = { live: new Set<Relation>(), stored: new Set<Relation>() };
  const visit = (each: Relation, how: keyof typeof seen): void => {
    if (seen[how].has(each)) return;
    seen[how].add(each);
    if (each.policies !== null) {
      if (each !== relation && (how === 'stored' || !each.isForced)) bypassed.add(each);
      return;
    }
    for (const table of securedFrom(named(each.parents), ({ parents }) => named(parents))) bypassed.add(table);
    if (each.kind === 'invoker view' && how === 'live') return;
    for (const inner of named(each.reads)) visit(inner, each.kind === 'materialized view' ? 'stored' : how);
  };
  visit(relation, 'live');
  return [...bypassed];
}

/** The read-write and read-only roles of a database, for SQL. */
export function userGroups(database: string): string {
  return (['read-write', 'read-only'] as const).map((access) => identifier(groupName(database, access))).join(', ');
}

export function closingStatements(database: string, closed: readonly Closed[]): readonly string[] {
  return closed.map(
    ({ name, privileges }) => `REVOKE ${privileges.join(', ')} ON ${name} FROM ${userGroups(database)}`,
  );
}

/** Such as "public.totals, public.profiles (UPDATE/DELETE)". */
export function closedNames(closed: readonly Closed[]): readonly string[] {
  return closed.map(({ name, privileges }) =>
    privileges.includes('SELECT') ? name : `${name} (${privileges.join('/')})`,
  );
}
