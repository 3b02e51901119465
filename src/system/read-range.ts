import { type FileHandle, open } from 'node:fs/promises';

/** Has fewer bytes if the file ends before. */
export async function bytesAt(file: FileHandle, position: number, length: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read({ buffer: Buffer.alloc(length), position });
  return buffer.subarray(0, bytesRead);
}

/** The same for a file that is not open yet. */
export async function readAt(path: string, position: number, length: number, flags?: number): Promise<Buffer> {
  const file = await open(path, flags);
  try {
    return await bytesAt(file, position, length);
  } finally {
    await file.close();
  }
}
