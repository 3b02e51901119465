// A second owner login acts as the first, so it is another key to the same account. This says what it inherits, and when that is too much.
import { ADMIN_ERRORS } from '../../../errors/features/admin.ts';
import { Refusal } from '../../../system/refusal.ts';
import {
  type Catalog,
  LIMITED_CREATEROLE_SINCE,
  type Memberships,
  reachedBy,
  type Role,
  roleNamed,
} from './catalog.ts';
import { groupName } from './groups.ts';

/** Their members can use the server's files or programs as its operating system account. */
const SERVER_ACCESS = new Set(['pg_execute_server_program', 'pg_read_server_files', 'pg_write_server_files']);

interface SuperuserPair {
  readonly user: string;
  readonly owner: string;
  readonly database: string;
  readonly reason: string;
}

/** Why a role is a superuser or can become one, as the words that follow its name. Undefined if it cannot. */
export function superuserReason(catalog: Memberships, name: string): string | undefined {
  for (const each of reachedBy(catalog, name)) {
    const attributes = roleNamed(catalog, each)?.attributes ?? [];
    const through = each === name ? '' : `is a member of ${each}, which `;
    if (attributes.includes('SUPERUSER')) return `${through}is a superuser`;
    if (SERVER_ACCESS.has(each)) return `${through}leads to a superuser's rights`;
    if (attributes.includes('CREATEROLE') && catalog.majorVersion < LIMITED_CREATEROLE_SINCE)
      return `${through}can become a superuser with CREATEROLE`;
  }
  return undefined;
}

/** The owner logins that have a superuser's rights through the owner of their database. */
export function superuserPairs(catalog: Memberships): readonly SuperuserPair[] {
  return catalog.databases.flatMap(({ name: database, owner }) => {
    const reason = superuserReason(catalog, owner);
    if (reason === undefined) return [];
    return catalog.roles
      .filter(({ attributes }) => attributes.includes('LOGIN') && !attributes.includes('SUPERUSER'))
      .filter(({ memberOf }) => memberOf.includes(owner) && memberOf.includes(groupName(database, 'owner')))
      .map(({ name: user }) => ({ user, owner, database, reason }));
  });
}

/** The warnings for a plan that makes `name` act as `owner`. Throws Refusal if that would newly give it a superuser's rights. */
export function reviewSharing(name: string, owner: Role, database: string, catalog: Catalog): readonly string[] {
  const reason = superuserReason(catalog, owner.name);
  if (reason !== undefined && !reachedBy(catalog, name).has(owner.name))
    throw new Refusal(ADMIN_ERRORS.superuserOwner({ name, owner: owner.name, database, reason }));
  const group = groupName(database, 'owner');
  if (owner.name === group) return [];
  const databases = [...new Set([...owner.grantedOn, ...owner.neededIn])].filter((each) => each !== database);
  return sharingWarnings(name, owner.name, [
    ...owner.attributes.filter((each) => each !== 'LOGIN'),
    ...owner.memberOf.filter((each) => each !== group).map((each) => `membership in ${each}`),
    ...databases.map((each) => `its rights in database ${each}`),
  ]);
}

/** `rights` are those that the owner has besides the shared database. */
export function sharingWarnings(name: string, owner: string, rights: readonly string[]): readonly string[] {
  const including = rights.length === 0 ? '' : `, including ${rights.join(', ')}`;
  return [
    `${name} inherits every right that ${owner} has or gets later, in any database${including}`,
    `in a session of ${name}, psql's \\password changes the password of ${owner}; use "kornakctl user password" instead`,
  ];
}
