// The entry point of kornakctl.
import { ctlProgram } from './program.ts';
import { forwardToNode } from './remote/forwarder.ts';
import { runCtl } from './run.ts';

export function main(argv: readonly string[]): Promise<number> {
  return runCtl(argv, ctlProgram, forwardToNode);
}
