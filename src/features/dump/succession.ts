// Decides who owns a restored database and who may connect to it. The original's current rights come before those in the dump. Pure.
import { administratorsOf } from '../admin/roles/administered.ts';
import { type Catalog, membersOf, reachedBy, roleNamed } from '../admin/roles/catalog.ts';
import { findGroup, groupName, groupOf } from '../admin/roles/groups.ts';
import type { Membership } from './roles.ts';
import type { DatabaseGrant, DumpedDatabase } from './status.ts';

export interface LiveDatabase {
  readonly oid: string;
  readonly name: string;
  readonly owner: string;
  readonly grants: readonly DatabaseGrant[];
  readonly connectionLimit: number;
  /** The roles that own objects in it. */
  readonly objectOwners: readonly string[];
}

export interface Succession {
  /** Undefined for a file, whose database belongs to the superuser. */
  readonly owner?: string;
  /** Roles of the dump whose objects and privileges pass to the owner. Their names may be unused, or somebody else's. */
  readonly formerOwners: readonly string[];
  /** The other logins with owner access. */
  readonly coOwners: readonly string[];
  /** Undefined if the rights on the database are unknown. */
  readonly grants?: readonly DatabaseGrant[] | undefined;
  readonly original?: LiveDatabase | undefined;
  /** If the original is gone: the roles whose administrators could act as them at the time of the dump too, and so gain nothing. */
  readonly delegated?: readonly string[];
}

interface Facts {
  /** Without `oid` if an upgrade may have changed it. */
  readonly dumped: Pick<DumpedDatabase, 'name' | 'owner' | 'oid' | 'grants'>;
  readonly memberships: readonly Membership[];
  readonly catalog: Catalog;
  readonly databases: readonly LiveDatabase[];
  /** Whether the dump's missing roles will be created. */
  readonly createsRoles: boolean;
}

/** For a dump of this cluster. */
export function successionOf(facts: Facts): Succession {
  const { dumped, memberships, catalog } = facts;
  const group = ownerGroupOf(facts);
  const original = originalOf(facts, group);
  const owner = original?.owner ?? heirOf(facts, group);
  const isSuperuser = (name: string): boolean => roleNamed(catalog, name)?.attributes.includes('SUPERUSER') === true;
  const departed = memberships.filter(({ role, member }) => role === group && !isInGroup(catalog, member, group));
  const owners = new Set([dumped.owner, ...departed.map(({ member }) => member)]);
  // After an ALTER DATABASE by hand, objects may have stayed with their owner. Its functions must not come to run as a superuser.
  const hasHandedOver = (name: string): boolean =>
    isInGroup(catalog, owner, group) || (!isSuperuser(owner) && original?.objectOwners.includes(name) !== true);
  const formerOwners = [...owners].filter((name) => name !== owner && !isSuperuser(name) && hasHandedOver(name));
  const grants =
    original === undefined
      ? dumped.grants?.map((grant) => (formerOwners.includes(grant.role ?? '') ? { ...grant, role: owner } : grant))
      : currentGrants(original, dumped, group !== undefined);
  const delegated = original === undefined ? delegatedRoles(facts) : [];
  return { owner, formerOwners, delegated, coOwners: coOwnersOf(catalog, owner, group), grants, original };
}

function delegatedRoles({ catalog, memberships }: Facts): readonly string[] {
  return [...new Set(memberships.map(({ role }) => role))].filter((name) => {
    const members = new Set([name]);
    for (const each of members) for (const { role, member } of memberships) if (role === each) members.add(member);
    return administratorsOf(catalog, name).every((administrator) => members.has(administrator));
  });
}

export function coOwnersOf(catalog: Catalog, owner: string, group: string | undefined): readonly string[] {
  return membersOf(catalog, owner)
    .filter(({ attributes, memberOf }) => attributes.includes('LOGIN') && memberOf.includes(group ?? ''))
    .map(({ name }) => name);
}

/** The owner group at the time of the dump. A restored copy has none of its own, and shares that of its original. */
function ownerGroupOf({ dumped, memberships, catalog, createsRoles }: Facts): string | undefined {
  const held = [dumped.owner, ...memberships.flatMap(({ role, member }) => (member === dumped.owner ? role : []))];
  const own = groupName(dumped.name, 'owner');
  const isUsable = roleNamed(catalog, own) ? findGroup(catalog, dumped.name, 'owner') !== undefined : createsRoles;
  if (held.includes(own)) return isUsable ? own : undefined;
  const groups = catalog.roles.filter((role) => held.includes(role.name) && groupOf(role)?.access === 'owner');
  return groups.length === 1 ? groups[0]?.name : undefined;
}

/** While "database owner" runs, the membership is briefly reversed. The administrator of a role can do the same. */
function isInGroup(catalog: Catalog, name: string, group: string | undefined): boolean {
  if (group === undefined) return false;
  const isReversed = reachedBy(catalog, group).has(name) && administratorsOf(catalog, name).length === 0;
  return isReversed || reachedBy(catalog, name).has(group);
}

/** The original may have been renamed, and somebody else may have created a database with its name. */
function originalOf({ dumped, databases, catalog }: Facts, group: string | undefined): LiveDatabase | undefined {
  const isSuccessor = ({ owner }: LiveDatabase): boolean =>
    group === undefined ? owner === dumped.owner : isInGroup(catalog, owner, group);
  return (
    databases.find((each) => each.name === dumped.name && isSuccessor(each)) ??
    databases.find(({ oid }) => oid === dumped.oid)
  );
}

/** The owner of a database that no longer exists: the owner login as which all others act, or else their group. */
function heirOf({ dumped: { owner }, catalog }: Facts, group: string | undefined): string {
  if (group === undefined) return owner;
  const members = membersOf(catalog, group);
  if (owner === group && members.length === 1) return group;
  const first = members.find(({ name }) => members.every((each) => reachedBy(catalog, each.name).has(name)));
  // Only a login that has owned it may be a superuser, because the dump's functions run with their owner's rights.
  return first !== undefined && (first.name === owner || !first.attributes.includes('SUPERUSER')) ? first.name : group;
}

/** A database that was created again is open to PUBLIC by default, which is nobody's decision. */
function currentGrants(
  { oid, grants }: LiveDatabase,
  dumped: Facts['dumped'],
  hasGroup: boolean,
): readonly DatabaseGrant[] {
  const wasPublic = (privilege: string): boolean =>
    dumped.grants?.some((grant) => grant.role === null && grant.privilege === privilege) ?? !hasGroup;
  return grants.filter(({ role, privilege }) => role !== null || oid === dumped.oid || wasPublic(privilege));
}
