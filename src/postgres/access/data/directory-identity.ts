// Tells a directory from another one that has taken its path, such as the top of a disk that was mounted on it.
import { existsSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { mountPoints } from '../../../system/mount-points.ts';
import { realPath } from '../processes/find-postmaster.ts';

/** The top directories of two disks often have the same inode, so the creation time follows. Device numbers can change at a reboot. */
const INODE_FORMAT = 'inode-v1';
/** Stands for any directory that is created at the real path that follows. */
const CREATED_FORMAT = 'created-v1';

/** `mayBeReplaced` is for a directory that a user's program fills, because that may delete and create it again. */
export async function identityOf(path: string, mayBeReplaced = false): Promise<string> {
  const found = statSync(path, { bigint: true, throwIfNoEntry: false });
  return found === undefined || (mayBeReplaced && !(await isMountPoint(path)))
    ? `${CREATED_FORMAT} ${futureRealPath(path)}`
    : `${INODE_FORMAT} ${found.ino} ${found.birthtimeNs}`;
}

/** A missing directory has nothing to protect, so it matches every identity. An unknown format matches no other. */
export async function hasIdentity(path: string, identity: string): Promise<boolean> {
  const found = statSync(path, { bigint: true, throwIfNoEntry: false });
  if (found === undefined) return true;
  if (identity === `${CREATED_FORMAT} ${realPath(path)}`) return !(await isMountPoint(path));
  const [format, inode, birth] = identity.split(' ');
  // Without statx, Node.js reports the time of the last change as the creation time.
  const isBirthUnknown = found.birthtimeNs === found.ctimeNs;
  return format === INODE_FORMAT && inode === `${found.ino}` && (isBirthUnknown || birth === `${found.birthtimeNs}`);
}

/** The real path that a directory has, or will have once it is created. */
function futureRealPath(path: string): string {
  return existsSync(path) ? realPath(path) : join(futureRealPath(dirname(path)), basename(path));
}

async function isMountPoint(path: string): Promise<boolean> {
  return (await mountPoints()).includes(realPath(path));
}
