// Chooses the roles and the passwords of a new rotation.
import { ADMIN_ERRORS } from '../../../errors/features/admin.ts';
import { AGENT_ROLES, type AgentRole } from '../agent-roles.ts';
import { checkPassword, generatePassword } from '../../../postgres/access/sql/password-verifier.ts';
import type { Passwords } from './password-edits.ts';
import type { AdminStatus } from '../status.ts';
import { Refusal } from '../../../system/refusal.ts';

export type Usernames = AdminStatus['usernames'];

/** The user name of each role to change. A role is included if it is the same PostgreSQL user as a wanted one. */
export function rolesToRotate(wanted: readonly AgentRole[], members: ReadonlyMap<string, Usernames>): Usernames {
  const all = [...members.values()];
  const users = new Set(all.flatMap((usernames) => wanted.flatMap((role) => usernames[role] ?? [])));
  const roles = AGENT_ROLES.filter((role) => all.some((usernames) => users.has(usernames[role] ?? '')));
  if (roles.length === 0) throw new Refusal(ADMIN_ERRORS.nothingToRotate({ roles: wanted.join(', ') }));
  for (const role of roles.filter((each) => new Set(all.map((usernames) => usernames[each])).size > 1)) {
    const detail = [...members]
      .map(([name, usernames]) => `${name} has ${usernames[role] ?? 'no password'}`)
      .join(', ');
    throw new Refusal(ADMIN_ERRORS.rolesDiffer({ role, detail }));
  }
  return Object.fromEntries(roles.map((role) => [role, all[0]?.[role]]));
}

/** One password for each user. `read` returns the one that the operator chose for a role; without it they are generated. */
export async function choosePasswords(
  usernames: Usernames,
  read?: (role: AgentRole) => Promise<string>,
): Promise<Passwords> {
  const byUser = new Map<string | undefined, string>();
  const roles = AGENT_ROLES.filter((role) => usernames[role] !== undefined);
  for (const role of roles) {
    const password = byUser.get(usernames[role]) ?? (await read?.(role)) ?? generatePassword();
    checkPassword(password);
    // The configuration would take it for a placeholder.
    if (password.startsWith('#FIXME'))
      throw new Refusal(ADMIN_ERRORS.invalidPassword({ reason: 'it starts with #FIXME' }));
    byUser.set(usernames[role], password);
  }
  return Object.fromEntries(roles.map((role) => [role, byUser.get(usernames[role])]));
}
