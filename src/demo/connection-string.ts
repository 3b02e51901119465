import { LOOPBACK } from '../lab/network/host.ts';
import type { MemberPorts } from './ports.ts';
import { SUPERUSER } from './member-file.ts';

/** A libpq URL that connects to the current primary. It refers to a password file, so the password is never displayed. */
export function connectionString(members: readonly MemberPorts[], passwordFile: string): string {
  const hosts = members.map(({ postgres }) => `${LOOPBACK}:${postgres}`).join(',');
  const passfile = encodeURIComponent(passwordFile).replaceAll('%2F', '/');
  return `postgresql://${SUPERUSER}@${hosts}/postgres?target_session_attrs=read-write&passfile=${passfile}`;
}

/** Lines of libpq's password file. */
export function passwordFileText(members: readonly MemberPorts[], password: string): string {
  return members.map(({ postgres }) => `${LOOPBACK}:${postgres}:*:${SUPERUSER}:${password}\n`).join('');
}
