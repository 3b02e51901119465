// Replaces existing files, keeping their owner and mode.
import { renameSync } from 'node:fs';
import { access, constants, lstat, rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { errorCode } from '../../config/checks/observed.ts';
import { syncDirectory, writeFileIfChanged } from '../../system/write-file.ts';

const SET_GROUP_ID = 0o2000;

/** Undefined if this process can replace the file. */
export async function whyNotReplaceable(path: string): Promise<string | undefined> {
  try {
    const [file, dir] = await Promise.all([lstat(path), stat(dirname(path))]);
    // A link usually means that another tool manages the file.
    if (!file.isFile()) return `${path} is a link or not a regular file`;
    await access(dirname(path), constants.W_OK);
    const uid = process.getuid?.();
    const keepsGroup =
      process.getgroups?.().includes(file.gid) === true || ((dir.mode & SET_GROUP_ID) !== 0 && dir.gid === file.gid);
    return uid === 0 || (file.uid === uid && keepsGroup)
      ? undefined
      : `${path} belongs to another user or group than the agent`;
  } catch (error) {
    return `the agent cannot replace ${path} (${errorCode(error)})`;
  }
}

/** Writes all new contents before it renames any, so that a full disk changes nothing and a key stays with its certificate. */
export async function replaceFiles(texts: ReadonlyMap<string, string>): Promise<void> {
  const staged = (path: string): string => `${path}.kornak-new`;
  try {
    for (const [path, text] of texts) {
      const { mode, uid, gid } = await lstat(path);
      await rm(staged(path), { force: true });
      await writeFileIfChanged({ path: staged(path), mode: mode & 0o777, owner: { uid, gid } }, text);
    }
    for (const path of texts.keys()) renameSync(staged(path), path);
  } finally {
    for (const path of texts.keys()) await rm(staged(path), { force: true });
  }
  for (const dir of new Set([...texts.keys()].map(dirname))) await syncDirectory(dir);
}
