import type { RunOptions } from '../client/operations/recorded.ts';
import { OWNER_TTL_MS } from '../client/record/record-store.ts';
import type { Terminal } from './terminal/terminal.ts';

/** Long enough for the record of a command that was just interrupted to expire. */
const QUEUE_MS = OWNER_TTL_MS + 3_000;

/** Runs a confirmed operation in this process. It continues if the terminal is closed or the SSH connection is lost. */
export async function runFromTerminal<Result>(
  terminal: Terminal,
  run: (options: RunOptions) => Promise<Result>,
): Promise<Result> {
  const ignore = (): void => undefined;
  process.on('SIGHUP', ignore);
  try {
    return await run({ observer: terminal, waitMs: QUEUE_MS });
  } finally {
    process.off('SIGHUP', ignore);
  }
}
