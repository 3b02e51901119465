// Finds the roles that a user other than a superuser administers. That user can join such a role, so it gains whatever the role is granted.
import { ADMIN_ERRORS } from '../../../errors/features/admin.ts';
import { Refusal } from '../../../system/refusal.ts';
import { type Catalog, membersOf, reachedBy } from './catalog.ts';

/**
 * The roles with the ADMIN option on `name` or on one of its members, other than superusers. `owner` is the role
 * whose objects are being shared. It is left out, with those that act as it, because they would gain nothing.
 *
 * Before PostgreSQL 16, CREATEROLE alone administers every role. It also leads to a superuser's rights, so it does not count here.
 */
export function administratorsOf(catalog: Catalog, name: string, owner?: string): readonly string[] {
  const holders = new Set([name]);
  for (const each of holders) for (const member of membersOf(catalog, each)) holders.add(member.name);
  return catalog.roles
    .filter(({ attributes, adminOf }) => !attributes.includes('SUPERUSER') && adminOf.some((each) => holders.has(each)))
    .map((role) => role.name)
    .filter((each) => owner === undefined || !reachedBy(catalog, each).has(owner));
}

/** Throws Refusal if a grant to `name` would reach another user. */
export function checkNotAdministered(catalog: Catalog, name: string, owner?: string): void {
  const administrators = administratorsOf(catalog, name, owner).join(', ');
  if (administrators !== '') throw new Refusal(ADMIN_ERRORS.administered({ name, administrators }));
}
