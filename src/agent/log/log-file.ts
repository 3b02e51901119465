import { constants } from 'node:fs';
import { open, rename, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { LogConfig } from '../../config/sections/log.ts';

/** Symbolic links are not followed: the agent may run as root while another account owns the directory. */
const APPEND = constants.O_WRONLY | constants.O_APPEND | constants.O_CREAT | constants.O_NOFOLLOW;

/** Appends to DIR/patroni.log, and rotates it when it is full. Reopens it for every write, so external rotation works too. */
export async function appendToLog(
  dir: string,
  lines: readonly string[],
  { fileSizeBytes, fileCount, mode }: LogConfig,
): Promise<void> {
  const path = join(dir, 'patroni.log');
  let size = (await stat(path).catch(() => undefined))?.size ?? 0;
  let text = '';
  for (const line of lines) {
    if (fileCount > 0 && size > 0 && size + Buffer.byteLength(line) > fileSizeBytes) {
      await append(path, text, mode);
      await rotate(path, fileCount);
      size = 0;
      text = '';
    }
    size += Buffer.byteLength(line);
    text += line;
  }
  await append(path, text, mode);
}

async function append(path: string, text: string, mode: number | undefined): Promise<void> {
  const file = await open(path, APPEND, mode);
  try {
    // A file that another user owns keeps its mode.
    if (mode !== undefined) await file.chmod(mode).catch(() => undefined);
    await file.writeFile(text);
  } finally {
    await file.close();
  }
}

async function rotate(path: string, count: number): Promise<void> {
  let free = 1;
  while (free < count && (await stat(`${path}.${free}`).catch(() => undefined)) !== undefined) free += 1;
  for (let number = free; number > 1; number -= 1) await rename(`${path}.${number - 1}`, `${path}.${number}`);
  await rename(path, `${path}.1`);
}
