import { statSync } from 'node:fs';
import { getPriority } from 'node:os';

/** The system account that runs PostgreSQL when the agent runs as root. */
export interface SystemAccount {
  readonly user: string;
  readonly uid: number;
  readonly gid: number;
  readonly home?: string | undefined;
}

type Command = readonly [program: string, args: readonly string[]];

/** A service manager may give the agent CPU priority. That would be useless if PostgreSQL, a clone or a backup inherited it. */
function atNormalPriority(program: string, args: readonly string[]): Command {
  const priority = getPriority();
  return priority < 0 ? ['nice', ['-n', String(-priority), '--', program, ...args]] : [program, args];
}

/**
 * Wraps a command so that it runs as the PostgreSQL user, at normal priority. setpriv keeps supplementary groups such as ssl-cert, which
 * Node.js drops when it changes the user. It execs the program, so the child's pid is the program's.
 */
export function asAccount(runAs: SystemAccount | undefined, program: string, args: readonly string[]): Command {
  if (runAs === undefined) return atNormalPriority(program, args);
  return atNormalPriority('setpriv', [
    `--reuid=${runAs.uid}`,
    `--regid=${runAs.gid}`,
    '--init-groups',
    '--',
    program,
    ...args,
  ]);
}

/** Whether the mode bits of a directory give the account all of `bits` (1: search, 2: write). Ignores ACLs and other groups. */
export function modeAllows(account: SystemAccount, path: string, bits: number): boolean {
  try {
    const { uid, gid, mode } = statSync(path);
    const shift = uid === account.uid ? 6 : gid === account.gid ? 3 : 0;
    return ((mode >> shift) & bits) === bits;
  } catch {
    return false;
  }
}
