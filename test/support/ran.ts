import { resolve } from 'node:path';
import { run, type RunResult } from '../../src/local/process/run.ts';

export const BIN = resolve(import.meta.dirname, '../../bin');

/** Runs a program to completion, with Kornak's commands on its PATH. */
export function ran(command: readonly string[], input = '', env: NodeJS.ProcessEnv = {}): Promise<RunResult> {
  return run(command, { input, env });
}
