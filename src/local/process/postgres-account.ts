// PostgreSQL refuses to run as root. The agent switches to the owner of the data directory, so a lab that runs as root
// gives those directories to `postgres`.
import { execFileSync } from 'node:child_process';
import { chownSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { DEMO_ERRORS } from '../../errors/demo.ts';
import { StartError } from '../start-error.ts';

export interface ServerOwner {
  readonly uid: number;
  readonly gid: number;
}

const ACCOUNT = 'postgres';

/** A command prefix that switches to `postgres` when we are root, and is empty otherwise. */
export const AS_POSTGRES: readonly string[] =
  process.getuid?.() === 0 ? ['setpriv', `--reuid=${ACCOUNT}`, `--regid=${ACCOUNT}`, '--init-groups'] : [];

/** Returns undefined when PostgreSQL can run as the current user. */
export function findServerOwner(): ServerOwner | undefined {
  if (process.getuid?.() !== 0) return undefined;
  try {
    const id = (option: string): number =>
      Number(execFileSync('id', [option, ACCOUNT], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] }));
    return { uid: id('-u'), gid: id('-g') };
  } catch {
    throw new StartError(DEMO_ERRORS.noPostgresAccount({ user: ACCOUNT }));
  }
}

export function giveTo(owner: ServerOwner | undefined, path: string): void {
  if (owner !== undefined) chownSync(path, owner.uid, owner.gid);
}

/** PostgreSQL must be able to enter every directory on the way to its data. */
export function requireReachable(owner: ServerOwner | undefined, path: string): void {
  if (owner === undefined) return;
  for (let dir = path; ; dir = dirname(dir)) {
    if (!canEnter(owner, dir)) {
      throw new StartError(DEMO_ERRORS.directoryNotAccessible({ user: ACCOUNT, dir }));
    }
    if (dir === dirname(dir)) return;
  }
}

function canEnter(owner: ServerOwner, dir: string): boolean {
  const { uid, gid, mode } = statSync(dir);
  if (uid === owner.uid) return (mode & 0o100) !== 0;
  if (gid === owner.gid) return (mode & 0o010) !== 0;
  return (mode & 0o001) !== 0;
}
