// What the router and the gate share as programs under a service manager.
import { notifyService } from '../agent/notify-service.ts';
import { AGENT_ERRORS } from '../errors/agent.ts';
import { formatProblem } from '../errors/problem.ts';
import { Refusal, WrongUsage } from '../system/refusal.ts';

export const FLUSH_MS = 1_000;
/** Node.js would exit with 1, which means a refusal to start. A service manager does not retry that. */
const EXIT_CRASHED = 70;

/** Returns the exit code. */
export async function runService(args: readonly string[], usage: string, run: () => Promise<void>): Promise<number> {
  // Without a handler, SIGUSR1 would open the Node.js debugger to every local user.
  process.on('SIGUSR1', () => undefined);
  process.on('uncaughtException', crash);
  try {
    if (args[0] === '--help' || args[0] === '-h') process.stdout.write(usage);
    else await run();
    return 0;
  } catch (error) {
    if (!(error instanceof Refusal)) return crash(error);
    process.stderr.write(`${formatProblem(error.problem)}\n`);
    return error instanceof WrongUsage ? 2 : 1;
  }
}

function crash(error: unknown): never {
  const detail = error instanceof Error ? (error.stack ?? error.message) : String(error);
  process.stderr.write(`${formatProblem(AGENT_ERRORS.internal({ detail }))}\n`);
  process.exit(EXIT_CRASHED);
}

let lastNotice = '';

export async function notify(state: string): Promise<void> {
  if (state === lastNotice) return;
  lastNotice = state;
  await notifyService(state).catch(() => undefined);
}
