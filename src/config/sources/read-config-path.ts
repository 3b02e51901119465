import { existsSync, readFile, stat } from 'node:fs';
import { lstat, readdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { codeOf } from '../../core/basics/thrown.ts';
import { decodeText, UnsupportedEncoding } from '../../system/decode-text.ts';
import { finding, type FindingKind } from '../finding.ts';
import { LENGTH_MAX, TOO_LARGE } from '../yaml/limits.ts';
import { readYaml, type YamlFile } from '../yaml/yaml-file.ts';
import { CONFIG_PATHS } from '../../system/config-paths.ts';

/** Reads a file, or the `.yml` and `.yaml` files of a directory in name order. An unreadable file yields an error finding. */
export async function readConfigPath(path: string): Promise<readonly YamlFile[]> {
  const file = await readOne(path);
  if (file === 'directory' || file.map !== undefined) CONFIG_PATHS.add(resolve(path));
  if (file !== 'directory') return [file];
  try {
    const names = (await readdir(path)).filter((name) => /\.ya?ml$/.test(name)).toSorted();
    const files = await Promise.all(names.map((name) => readEntry(join(path, name))));
    const read = files.filter((found) => found !== 'directory');
    return read.length === 0 ? [refused(path, 'is a directory without a .yml or .yaml file')] : read;
  } catch (thrown) {
    return [refused(path, reasonFor(thrown))];
  }
}

/** As in Patroni, an entry that is not a file is skipped. Editors leave broken symbolic links as lock files. */
async function readEntry(path: string): Promise<YamlFile | 'directory'> {
  if (existsSync(path)) return readOne(path);
  const skipped = finding({
    kind: 'unreadableFile',
    path: [path],
    reason: 'is a broken symbolic link; ignored',
    severity: 'warning',
  });
  return (await lstat(path)).isSymbolicLink() ? { map: {}, places: new Map(), findings: [skipped] } : readOne(path);
}

async function readOne(path: string): Promise<YamlFile | 'directory'> {
  try {
    // Every kornakctl command gets here, and loading node:fs/promises would take longer than reading the file.
    const state = await promisify(stat)(path);
    if (state.isDirectory()) return 'directory';
    if (!state.isFile()) return refused(path, 'is neither a file nor a directory');
    // Check the size first, because readFile has no limit.
    if (state.size > LENGTH_MAX) return refused(path, TOO_LARGE, 'limitExceeded');
    return readYaml(decodeText(await promisify(readFile)(path), path), path);
  } catch (thrown) {
    if (thrown instanceof UnsupportedEncoding) return refused(path, UnsupportedEncoding.reason, 'invalidEncoding');
    return refused(path, reasonFor(thrown));
  }
}

function reasonFor(thrown: unknown): string {
  const code = codeOf(thrown) ?? 'unreadable';
  const reasons: Readonly<Record<string, string>> = {
    ENOENT: 'there is no such file',
    EACCES: 'permission denied',
    ELOOP: 'too many levels of symbolic links',
  };
  return reasons[code] ?? `cannot be read (${code})`;
}

function refused(path: string, reason: string, kind: FindingKind = 'unreadableFile'): YamlFile {
  return { map: undefined, places: new Map(), findings: [finding({ kind, path: [path], reason, severity: 'error' })] };
}
