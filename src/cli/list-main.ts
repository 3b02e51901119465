// The entry point of `kornakctl list` and `history`. Scripts poll the first, and every command over SSH begins with the second,
// so they start without loading the others.
import { listCommand } from '../ctl/commands/list/command.ts';
import { historyCommand } from '../ctl/commands/history/command.ts';
import { programWith } from './base-program.ts';
import { runCtl } from './run.ts';

/** Instead of an exit code: bin/run-built.cjs must start the complete program, which can reach a node over SSH. */
const NEEDS_ALL = -1;

export function main(argv: readonly string[]): Promise<number> {
  return runCtl(
    argv,
    (parts, name) => programWith([listCommand, historyCommand], parts, name),
    () => () => Promise.resolve(NEEDS_ALL),
  );
}
