import type { Shell, ShellResult } from '../../setup/remote/shell.ts';
import { shellFile } from '../../system/shell-file.ts';
import { shellCommand } from '../../system/shell-quote.ts';

export interface Connection {
  readonly shell: Shell;
  /** The options for ssh that use the connection of `shell`. */
  readonly options: readonly string[];
  readonly destination: string;
}

/** A script for `Shell.run`. Its arguments reach no process list. */
export function nodeScript(path: `${string}.sh`, ...args: readonly string[]): string {
  return `${shellCommand('set', '--', ...args)}\n${shellFile(path)}`;
}

/** The arguments of an ssh that runs `words` as root. sudo logs them. */
export function sshArguments(
  { options, destination }: Connection,
  flags: readonly string[],
  words: readonly string[],
): readonly string[] {
  const asRoot = 'if [ "$(id -u)" = 0 ]; then exec "$@"; else exec sudo -n "$@"; fi';
  return [...options, ...flags, '--', destination, shellCommand('exec', 'sh', '-c', asRoot, 'sh', ...words)];
}

export function failureOf(result: ShellResult): string {
  const text = result.kind === 'exited' ? result.stderr.trim() || `exit code ${result.code}` : result.why;
  return text.replaceAll(/\s+/g, ' ');
}
