import { shellFile } from '../../system/shell-file.ts';
import { shellCommand } from '../../system/shell-quote.ts';

/**
 * A command for `Shell.run` that runs a file below src/setup in a subshell. The arguments reach no process list, so they
 * may be secrets. Do not use the command as a condition or before `||`, where bash ignores `set -e`.
 */
export function script(path: `${string}.sh`, ...args: readonly (string | number)[]): string {
  return `(\n${shellCommand('set', '--', ...args.map(String))}\n${shellFile(`setup/${path}`)})`;
}
