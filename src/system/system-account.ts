import { execFileSync } from 'node:child_process';
import type { SystemAccount } from './as-account.ts';

/** Finds an account by its name or number. getent also knows those that are not in /etc/passwd. */
export function lookUpAccount(nameOrUid: string): SystemAccount | undefined {
  try {
    const row = execFileSync('getent', ['passwd', nameOrUid], { encoding: 'utf8', timeout: 5_000 }).trim().split(':');
    const [user, , uid, gid, , home] = row;
    return user === undefined ? undefined : { user, uid: Number(uid), gid: Number(gid), home };
  } catch {
    return undefined;
  }
}

/** Lets root run `work` with the file permissions of `account`. This affects the whole process, so nothing else may be running. */
export async function withRightsOf<T>(account: SystemAccount | undefined, work: () => Promise<T>): Promise<T> {
  if (account === undefined) return work();
  const gid = process.getegid?.() ?? 0;
  const groups = process.getgroups?.() ?? [];
  try {
    process.setgroups?.([account.gid]);
    process.setegid?.(account.gid);
    process.seteuid?.(account.uid);
    return await work();
  } finally {
    process.seteuid?.(0);
    process.setegid?.(gid);
    process.setgroups?.(groups);
  }
}
