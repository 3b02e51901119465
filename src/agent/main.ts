// The entry point of the agent. Each mode loads its modules on demand, so that the supervisor stays small and starts quickly.
import { formatProblem } from '../errors/problem.ts';
import { AgentLog } from './log/agent-log.ts';
import { isJournal, withPriority } from './log/journal.ts';
import { readArguments, usage } from './arguments.ts';
import type { Arguments } from './arguments.ts';
import { ownVersion } from './member-version.ts';
import { Refusal, WrongUsage } from '../system/refusal.ts';
import { runBelowReaper } from './supervise/process-one.ts';
import { supervise } from './supervise/supervisor.ts';
import { chooseHintsFor } from '../system/setup-host.ts';

const exitStopped = 0;
const exitRefused = 1;
const exitUsage = 2;
const flushMs = 1_000;
const noReaper =
  'WARNING: as process 1, kornak cannot reap orphaned processes here: that needs /bin/sh, and either Node.js 22.15 or perl. ' +
  'Start it with `tini -- kornak` or `docker run --init`\n';

/** Returns the exit code. The caller exits with it, even if handles are still open. */
export async function main(args: readonly string[]): Promise<number> {
  // Without a handler, SIGUSR1 would open the Node.js debugger to every local user.
  process.on('SIGUSR1', () => undefined);
  try {
    const wanted = readArguments(args);
    const isProcessOne = process.pid === 1 && (wanted.kind === 'run' || wanted.kind === 'supervise');
    const reaped = isProcessOne ? runBelowReaper(ownCommand(args)) : undefined;
    if (isProcessOne && reaped === undefined) process.stderr.write(noReaper);
    return await (reaped ?? dispatch(wanted));
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    const text = `${formatProblem(error.problem)}\n`;
    process.stderr.write(isJournal(process.stderr.fd) ? withPriority('ERROR', text) : text);
    return error instanceof WrongUsage ? exitUsage : exitRefused;
  }
}

async function dispatch(wanted: Arguments): Promise<number> {
  if (wanted.kind === 'help') process.stdout.write(usage);
  if (wanted.kind === 'version') process.stdout.write(`kornak ${ownVersion()}\n`);
  if (wanted.kind === 'validate') return (await import('./validate.ts')).validate(wanted);
  if (wanted.kind === 'checkUpgrade') await (await import('./upgrade-check.ts')).checkUpgrade(wanted.pid);
  if (wanted.kind === 'walPosition') await (await import('./wal-position.ts')).printWalPosition(wanted.paths);
  if (wanted.kind === 'generate') await (await import('./generate/generate.ts')).generate(wanted);
  if (wanted.kind === 'supervise') return superviseAgent(wanted.agentArgs);
  if (wanted.kind !== 'run') return exitStopped;
  chooseHintsFor(wanted.paths[0]);
  const { start } = await import('./start.ts');
  return start(wanted.paths);
}

/** The same launcher under the same Node.js. */
function ownCommand(args: readonly string[]): readonly [string, ...string[]] {
  return [process.execPath, ...process.execArgv, process.argv[1] ?? '', ...args];
}

async function superviseAgent(agentArgs: readonly string[]): Promise<number> {
  const log = new AgentLog();
  const command = ownCommand(agentArgs);
  const code = await supervise({ command, signals: process, warn: (text) => log.log('WARNING', text) });
  await log.end(flushMs);
  return code;
}
