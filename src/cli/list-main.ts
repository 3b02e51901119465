// The entry point of `kornakctl list`. Scripts poll that command, so it starts without loading the others.
import { listCommand } from '../ctl/commands/list/command.ts';
import { programWith } from './base-program.ts';
import { runCtl } from './run.ts';

/** Instead of an exit code: bin/run-built.cjs must start the complete program, which can reach a node over SSH. */
const NEEDS_ALL = -1;

export function main(argv: readonly string[]): Promise<number> {
  return runCtl(
    argv,
    (parts, name) => programWith([listCommand], parts, name),
    () => () => Promise.resolve(NEEDS_ALL),
  );
}
