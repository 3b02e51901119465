// Reads a file or a pipe that a user has named. A wrong path can be a dump or a device, which would fill the memory.
import { closeSync, openSync, readSync } from 'node:fs';

export const INPUT_BYTES_MAX = 64 * 2 ** 20;
const CHUNK_BYTES = 65_536;

export class InputTooLarge extends Error {
  constructor(source: string) {
    super(`${source} is larger than ${INPUT_BYTES_MAX / 2 ** 20} MiB`);
  }
}

/** Throws InputTooLarge. `source` names the stream in that message. */
export async function readInput(stream: AsyncIterable<Buffer>, source: string): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of stream) {
    bytes += chunk.length;
    if (bytes > INPUT_BYTES_MAX) throw new InputTooLarge(source);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/** Throws InputTooLarge, or the error of the file system. */
export function readInputSync(path: string): Buffer {
  const chunks: Buffer[] = [];
  const fd = openSync(path, 'r');
  try {
    for (let bytes = 0; bytes <= INPUT_BYTES_MAX;) {
      const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
      const length = readSync(fd, chunk);
      if (length === 0) return Buffer.concat(chunks);
      chunks.push(chunk.subarray(0, length));
      bytes += length;
    }
    throw new InputTooLarge(path);
  } finally {
    closeSync(fd);
  }
}
