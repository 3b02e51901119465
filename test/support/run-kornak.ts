import { run, type RunResult } from '../../src/local/process/run.ts';
import { kornakCommand } from './kornak-cluster.ts';

/** Runs `kornak` to completion. */
export function runKornak(args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<RunResult> {
  return run(kornakCommand(...args), { env });
}
