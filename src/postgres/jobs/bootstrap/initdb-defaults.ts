// What a new cluster gets where the member's file does not decide: data checksums, and no login without a password.
import type { PostgresOptions } from '../../access/base/options.ts';

type Roles = Pick<PostgresOptions, 'superuser' | 'localHost'>;

const WITH_CHECKSUMS = '--data-checksums';
const WITHOUT_CHECKSUMS = '--no-data-checksums';
const WITHOUT_CHECKSUMS_SINCE = 18;

/** Accepts `--no-data-checksums` for every version, although initdb knows it only where checksums are its own default. */
export function withChecksums(given: readonly string[], majorVersion: number): readonly string[] {
  if (!given.includes(WITHOUT_CHECKSUMS)) return given.includes(WITH_CHECKSUMS) ? given : [...given, WITH_CHECKSUMS];
  return majorVersion >= WITHOUT_CHECKSUMS_SINCE ? given : given.filter((option) => option !== WITHOUT_CHECKSUMS);
}

function has(given: readonly string[], name: string): boolean {
  return given.some((option) => option.startsWith(`--${name}=`));
}

/** Whether initdb would write `trust` lines for these connections. */
function needsMethod(kind: 'local' | 'host', given: readonly string[]): boolean {
  return !has(given, 'auth') && !has(given, `auth-${kind}`);
}

/**
 * The options that replace initdb's `trust` lines. `peer` admits the agent only if its account is named like the superuser.
 * Undefined if the agent could not log in without those lines.
 */
export function authOptions(
  given: readonly string[],
  roles: Roles,
  agentAccount: string,
): readonly string[] | undefined {
  const isPeer = agentAccount === roles.superuser.username;
  const kind = roles.localHost.startsWith('/') ? 'local' : 'host';
  const hasPassword = roles.superuser.password !== undefined;
  if (!hasPassword && !(isPeer && kind === 'local')) return needsMethod(kind, given) ? undefined : [];
  return [
    ...(needsMethod('local', given) ? [`--auth-local=${isPeer ? 'peer' : 'scram-sha-256'}`] : []),
    ...(needsMethod('host', given) ? ['--auth-host=scram-sha-256'] : []),
  ];
}
