import { LOOPBACK } from '../local/network/host.ts';
import { SUPERUSER } from './member-file.ts';

/** A libpq URL that connects to the current primary. It refers to a password file, so the password is never displayed. */
export function connectionString(ports: readonly number[], passwordFile: string): string {
  const hosts = ports.map((port) => `${LOOPBACK}:${port}`).join(',');
  const passfile = encodeURIComponent(passwordFile).replaceAll('%2F', '/');
  const choice = ports.length > 1 ? 'target_session_attrs=read-write&' : '';
  return `postgresql://${SUPERUSER}@${hosts}/postgres?${choice}passfile=${passfile}`;
}

/** Lines of libpq's password file. */
export function passwordFileText(ports: readonly number[], password: string): string {
  return ports.map((port) => `${LOOPBACK}:${port}:*:${SUPERUSER}:${password}\n`).join('');
}
