// Reads the rules of pg_hba.conf and pg_ident.conf. The files that they include exist on one host only, so their contents are written out.
import { posix } from 'node:path';

export interface RuleFiles {
  /** Undefined if it does not exist. */
  readonly read: (path: string) => Promise<string | undefined>;
  readonly list: (dir: string) => Promise<readonly string[]>;
}

const INCLUDE = /^(include|include_if_exists|include_dir) ("[^"]+"|\S+)$/;
/** A field, or an item of a list. */
const WORD = /((?:"[^"]*"|[^\s",])+)/g;
/** As in PostgreSQL. */
const DEPTH_MAX = 10;

/** Each rule on one line, without comments. */
export function ruleLines(text: string): readonly string[] {
  return text
    .replaceAll(/\\\r?\n/g, '')
    .split('\n')
    .map((line) => line.replaceAll(/("[^"]*")|#.*|\s+/g, (_, quoted?: string) => quoted ?? ' ').trim())
    .filter((line) => line !== '');
}

export function includesFile(line: string): boolean {
  return INCLUDE.test(line) || (line.match(WORD) ?? []).some(isReference);
}

function isReference(word: string): boolean {
  return /^@./.test(word);
}

/** `text` is the content of `path`. A reference that cannot be resolved stays as it is. */
export async function inlinedRules(
  text: string,
  path: string,
  files: RuleFiles,
  depth = 0,
): Promise<readonly string[]> {
  if (depth >= DEPTH_MAX) return ruleLines(text);
  const pathOf = (name: string): string => posix.resolve(posix.dirname(path), name.replaceAll('"', ''));
  const rulesIn = async (file: string): Promise<readonly string[] | undefined> => {
    const inner = await files.read(file);
    return inner === undefined ? undefined : inlinedRules(inner, file, files, depth + 1);
  };
  const withNames = async (line: string): Promise<string> => {
    const parts: string[] = [];
    for (const word of line.split(WORD)) {
      const lines = isReference(word) ? await rulesIn(pathOf(word.slice(1))) : undefined;
      parts.push(lines?.join(' ').match(WORD)?.join(',') ?? word);
    }
    return parts.join('');
  };
  const rules: string[] = [];
  for (const line of ruleLines(text)) {
    const [, kind, name = ''] = INCLUDE.exec(line) ?? [];
    const ifMissing = kind === 'include_if_exists' ? [] : [line];
    if (kind === undefined) rules.push(await withNames(line));
    else
      for (const file of await includedPaths(kind, pathOf(name), files))
        rules.push(...((await rulesIn(file)) ?? ifMissing));
  }
  return rules;
}

async function includedPaths(kind: string, path: string, files: RuleFiles): Promise<readonly string[]> {
  if (kind !== 'include_dir') return [path];
  const names = (await files.list(path)).filter((name) => /^[^.].*\.conf$/.test(name));
  return names.toSorted().map((name) => posix.join(path, name));
}
