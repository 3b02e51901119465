import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { finding } from '../finding.ts';
import { LENGTH_MAX, readYaml, type YamlFile } from '../yaml/yaml-file.ts';

/** A file, or the `.yml` and `.yaml` files of a directory in the order of their names. What cannot be read is an error in its place. */
export async function readConfigPath(path: string): Promise<readonly YamlFile[]> {
  const file = await readOne(path);
  if (file !== 'directory') return [file];
  try {
    const names = (await readdir(path)).filter((name) => /\.ya?ml$/.test(name)).toSorted();
    const files = await Promise.all(names.map((name) => readOne(join(path, name))));
    const read = files.filter((found) => found !== 'directory');
    return read.length === 0 ? [refused(path, 'is a directory without a .yml or .yaml file')] : read;
  } catch (thrown) {
    return [refused(path, reasonFor(thrown))];
  }
}

async function readOne(path: string): Promise<YamlFile | 'directory'> {
  try {
    const state = await stat(path);
    if (state.isDirectory()) return 'directory';
    if (!state.isFile()) return refused(path, 'is neither a file nor a directory');
    // It would be read as a whole, whatever its size.
    if (state.size > LENGTH_MAX) return refused(path, 'is larger than 1 MiB');
    return readYaml(await readFile(path, 'utf8'), path);
  } catch (thrown) {
    return refused(path, reasonFor(thrown));
  }
}

function reasonFor(thrown: unknown): string {
  const code = thrown instanceof Error && 'code' in thrown ? String(thrown.code) : 'unreadable';
  const reasons: Readonly<Record<string, string>> = {
    ENOENT: 'there is no such file',
    EACCES: 'may not be read by this user',
    ELOOP: 'is a symbolic link that leads nowhere',
  };
  return reasons[code] ?? `cannot be read (${code})`;
}

function refused(path: string, reason: string): YamlFile {
  return { map: undefined, places: new Map(), findings: [finding({ path: [path], reason, severity: 'error' })] };
}
