// The included file with PgBouncer's databases. Only hosts and ports are changed, so it may have any other settings.
import { access, constants, readFile, realpath, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { HostPort } from '../../../config/values/address.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { ROUTING_ERRORS } from '../../../errors/features/routing.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { replaceIfChanged } from '../../../system/write-file.ts';

const ENTRY = /^(\s*("(?:[^"]|"")+"|[^\s=;#%[]+)\s*=\s*)(.*?)\s*$/;
const PARAMETER = /(\w+)\s*=\s*(?:'(?:[^']|'')*'|\S*)/g;

/** Returns the text with every entry of [databases] pointing at `target`, and the names of the entries. */
export function repointed(text: string, { host, port }: HostPort): { text: string; names: readonly string[] } {
  const names: string[] = [];
  // The file may be included from within the section.
  let section = 'databases';
  const lines = text.split('\n').map((line) => {
    section = /^\s*\[(.*?)\]/.exec(line)?.[1] ?? section;
    const [, start, name = '', parameters = ''] = ENTRY.exec(line) ?? [];
    if (section !== 'databases' || start === undefined) return line;
    names.push(name.replace(/^"(.*)"$/, '$1').replaceAll('""', '"'));
    const others = [...parameters.matchAll(PARAMETER)].filter(([, key]) => key !== 'host' && key !== 'port');
    return [`${start}host=${host} port=${port}`, ...others.map(([parameter]) => parameter)].join(' ');
  });
  return { text: lines.join('\n'), names };
}

/** Replaces the file atomically if it points elsewhere. Fails if it is not writable, even when there is nothing to change. */
export async function pointFileAt(
  file: string,
  target: HostPort,
): Promise<{ readonly isChanged: boolean; readonly names: readonly string[] }> {
  try {
    const path = await realpath(file);
    await Promise.all([access(path, constants.W_OK), access(dirname(path), constants.W_OK)]);
    const [before, { mode, uid, gid }] = await Promise.all([readFile(path, 'utf8'), stat(path)]);
    const { text, names } = repointed(before, target);
    if (!names.some((name) => name !== '*'))
      throw new Error('it needs a named database, by which a reload is verified');
    const owner = process.getuid?.() === 0 ? { uid, gid } : undefined;
    return { isChanged: await replaceIfChanged({ path, mode: mode & 0o777, owner }, before, text), names };
  } catch (error) {
    throw new KornakError(ROUTING_ERRORS.databasesFileUnusable({ file, detail: reasonOf(error) }));
  }
}
