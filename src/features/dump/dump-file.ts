// Recognizes a dump file, and checks a plain one before any of it runs.
import { createReadStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { readStart } from '../../system/read-start.ts';

export type DumpFormat = 'custom' | 'plain' | 'gzip';

const OVERLAP_CHARS = 64;
const UTF16_MARKS = new Set([0xfffe, 0xfeff]);

/** Throws an Error that says why the file cannot be restored. */
export async function checkedFormat(path: string, signal: AbortSignal): Promise<DumpFormat> {
  const buffer = await readStart(path, 5);
  if (buffer.length < 5) throw new Error('it is empty');
  if (buffer.toString('latin1') === 'PGDMP') return 'custom';
  if (UTF16_MARKS.has(buffer.readUInt16BE(0)))
    throw new Error('it is in UTF-16, as PowerShell writes it; take the dump again with pg_dump --file');
  const isCompressed = buffer.readUInt16BE(0) === 0x1f8b;
  const text = createReadStream(path);
  await (isCompressed
    ? pipeline(text, createGunzip(), checkScript, { signal })
    : pipeline(text, checkScript, { signal }));
  return isCompressed ? 'gzip' : 'plain';
}

/** psql would accept a truncated script, and would follow \connect into a live database. COPY data has no such line. */
async function checkScript(chunks: AsyncIterable<Buffer>): Promise<void> {
  let [tail, isDump, isComplete] = ['\n', false, false];
  for await (const chunk of chunks) {
    const text = tail + chunk.toString('latin1');
    if (/\n(\xEF\xBB\xBF)?[ \t]*\\c(onnect)?[ \t]/.test(text))
      throw new Error('it connects to other databases, as scripts from pg_dumpall and pg_dump --create do');
    // With --globals-only it has no \connect, but would change or drop the live roles.
    if (/\n-- PostgreSQL database cluster dump\r?\n/.test(text))
      throw new Error('it is from pg_dumpall, and would change the roles of the whole cluster');
    // psql would take the whole file for one comment, and succeed.
    if (/^\n(\xEF\xBB\xBF)?--[^\r\n]*\r[^\n]/.test(text) && tail === '\n')
      throw new Error('its lines end with a carriage return only; convert it with mac2unix');
    if (text.includes('\0')) throw new Error('it is neither SQL nor in the custom format');
    isDump ||= /\n-- PostgreSQL database dump\r?\n/.test(text);
    isComplete ||= /\n-- PostgreSQL database dump complete\r?\n/.test(text);
    tail = text.slice(-OVERLAP_CHARS);
  }
  if (isDump && !isComplete) throw new Error('it is truncated');
}
