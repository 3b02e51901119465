// Detects pg_hba.conf lines that would lock out the agent or the other members. Only certain cases are reported: a
// group, a pattern, a host name or an included file may match anyone.
import { BlockList, isIP } from 'node:net';
import type { PostgresOptions } from '../../access/base/options.ts';

type Logins = Pick<PostgresOptions, 'localHost' | 'usesSocket' | 'database' | 'superuser' | 'replication'>;

/** Returns undefined if both may be able to connect, or if the agent does not manage pg_hba.conf. */
export function lockedOut(
  lines: readonly string[],
  { localHost, usesSocket, database, superuser, replication }: Logins,
): string | undefined {
  if (lines.length === 0 || lines.some((line) => /^\s*include|\\$|,\s|"[^"]*\s|\n/.test(line))) return undefined;
  const rules = lines
    .map((line) => line.replace(/#.*/, '').replaceAll('"', '').trim().split(/\s+/))
    .filter((words) => !words.includes('reject'));
  const admitsAgent = ([kind = '', databases, users, address]: readonly string[]): boolean =>
    (usesSocket === true ? kind === 'local' : kind.startsWith('host') && mayBeFrom(address, localHost)) &&
    mayName(databases, ['all', 'sameuser', 'samerole', database]) &&
    mayName(users, ['all', superuser.username]);
  const admitsMembers = ([kind = '', databases, users]: readonly string[]): boolean =>
    kind.startsWith('host') && mayName(databases, ['replication']) && mayName(users, ['all', replication.username]);
  if (!rules.some(admitsAgent))
    return `pg_hba: no line allows the agent to connect as ${superuser.username} ${usesSocket === true ? 'through the socket' : `at ${localHost}`}`;
  return rules.some(admitsMembers)
    ? undefined
    : `pg_hba: no line allows replication connections for ${replication.username}`;
}

function mayName(list: string | undefined, names: readonly string[]): boolean {
  return (list ?? '').split(',').some((each) => names.includes(each) || /^[+@/]/.test(each));
}

/** The source address of a connection is known only for localhost. */
function mayBeFrom(network: string | undefined, host: string): boolean {
  const [address = '', bits = ''] = (network ?? '').split('/');
  const family = isIP(address) === 6 ? 'ipv6' : 'ipv4';
  const isPlain = isIP(address) !== 0 && /^\d+$/.test(bits) && Number(bits) <= (family === 'ipv6' ? 128 : 32);
  if (!isPlain || host !== 'localhost') return true;
  const list = new BlockList();
  list.addSubnet(address, Number(bits), family);
  return list.check(family === 'ipv6' ? '::1' : '127.0.0.1', family);
}
