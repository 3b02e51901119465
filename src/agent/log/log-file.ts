import { constants } from 'node:fs';
import { open, rename, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { LogConfig } from '../../config/sections/log.ts';

/** No link is followed: the agent may be root, and the directory another account's. */
const APPEND = constants.O_WRONLY | constants.O_APPEND | constants.O_CREAT | constants.O_NOFOLLOW;

/** To DIR/patroni.log, which becomes patroni.log.1 when it is full. Opened for each writing, so that others may move it away too. */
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
      [size, text] = [0, ''];
    }
    size += Buffer.byteLength(line);
    text += line;
  }
  await append(path, text, mode);
}

async function append(path: string, text: string, mode: number | undefined): Promise<void> {
  const file = await open(path, APPEND, mode);
  try {
    // One that belongs to somebody else keeps the mode it has.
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
