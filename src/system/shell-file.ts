// Reads the .sh files that are beside the TypeScript modules.
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { shellQuote } from './shell-quote.ts';

/** A bundle contains its files, so that a running program keeps them when its package is replaced. */
declare const BUNDLED_SHELL_FILES: Readonly<Record<string, string>> | undefined;

/** Replaces each line `source RELATIVE_PATH.sh` with that file, because the other host does not have it. */
function read(path: string): string {
  const bundled = typeof BUNDLED_SHELL_FILES === 'object' ? BUNDLED_SHELL_FILES[path] : undefined;
  const text = bundled ?? readFileSync(new URL(`../${path}`, import.meta.url), 'utf8');
  return text.replaceAll(/^source (\.\S+\.sh)\n/gm, (_line, other: string) => read(join(dirname(path), other)));
}

/**
 * The text of a script, by its path below src/. A script whose arguments another program chooses gets its `settings` as
 * variables, which are assigned after its opening comment.
 */
export function shellFile(path: `${string}.sh`, settings: Readonly<Record<string, string | number>> = {}): string {
  const assignments = Object.entries(settings).map(([name, value]) => `${name}=${shellQuote(String(value))}\n`);
  return read(path).replace(/^(#.*\n)*/, (comment) => comment + assignments.join(''));
}
