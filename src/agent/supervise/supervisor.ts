// Runs the agent as a child, and restarts it after a crash within its leader lease. The supervisor knows nothing about the
// cluster: the new agent finds PostgreSQL, the guard and the lease by itself.
import { type ChildProcess, spawn } from 'node:child_process';
import type { EventEmitter } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { EXIT_UPGRADE } from '../../core/model/exit-upgrade.ts';
import { restartDelayMs, steadyMs } from './restart-delay.ts';

export interface Supervision {
  /** The agent's program and its arguments. */
  readonly command: readonly [string, ...string[]];
  /** Emits the signals that this process receives. */
  readonly signals: Pick<EventEmitter, 'on'>;
  readonly warn: (text: string) => void;
}

/** How a process ended: with an exit code, by a signal, or without having started. */
type End =
  | { readonly kind: 'code'; readonly code: number }
  | { readonly kind: 'signal'; readonly signal: string }
  | { readonly kind: 'unstarted'; readonly why: string };

/** A clean stop or a refused start. A restart would be refused again. */
const finalCodes: readonly number[] = [0, 1];
const exitBroken = 70;
const passedSignals = ['SIGHUP', 'SIGUSR2'] as const;
const stopSignals = ['SIGTERM', 'SIGINT'] as const;

/**
 * Returns the exit code of the last agent, or 70 if it has none. Signals are forwarded; a stop signal also cancels a pending
 * restart.
 */
export async function supervise({ command, signals, warn }: Supervision): Promise<number> {
  const stopping = new AbortController();
  let agent: ChildProcess | undefined;
  const onStop = (signal: NodeJS.Signals): void => {
    stopping.abort(signal);
    agent?.kill(signal);
  };
  for (const signal of stopSignals) signals.on(signal, onStop);
  for (const signal of passedSignals) signals.on(signal, () => agent?.kill(signal));
  for (let crashes = 0; ;) {
    const startedMs = performance.now();
    agent = startAgent(command);
    const end = await endOf(agent);
    agent = undefined;
    if (end.kind === 'code' && finalCodes.includes(end.code)) return end.code;
    if (stopping.signal.aborted) return codeWhenStopped(end, stopping.signal.reason);
    if (isUpgrade(end)) continue;
    crashes = performance.now() - startedMs >= steadyMs ? 1 : crashes + 1;
    const delayMs = restartDelayMs(crashes);
    warn(`the agent ${textOf(end)}; restarting it${delayMs === 0 ? '' : ` in ${delayMs} ms`}`);
    await sleep(delayMs, undefined, { signal: stopping.signal }).catch(() => undefined);
    if (!stopping.signal.aborted) continue;
    warn('stopping while no agent is running; the guard will kill a running primary when its leader lease expires');
    return exitBroken;
  }
}

function isUpgrade(end: End): boolean {
  return end.kind === 'code' && end.code === EXIT_UPGRADE;
}

/** Uses a new session, so that a signal from the terminal reaches the agent only once, through the supervisor. */
function startAgent([program, ...args]: Supervision['command']): ChildProcess {
  return spawn(program, args, { detached: true, stdio: ['ignore', 'inherit', 'inherit'] });
}

function endOf(agent: ChildProcess): Promise<End> {
  return new Promise((resolve) => {
    agent.once('error', ({ message }) => resolve({ kind: 'unstarted', why: message }));
    agent.once('exit', (code, signal) =>
      resolve(code === null ? { kind: 'signal', signal: signal ?? 'a signal' } : { kind: 'code', code }),
    );
  });
}

/** An agent that was killed before it installed its signal handlers had nothing to stop, so that is a clean exit. */
function codeWhenStopped(end: End, sent: unknown): number {
  if (end.kind === 'code') return end.code;
  return end.kind === 'signal' && end.signal === sent ? 0 : exitBroken;
}

function textOf(end: End): string {
  if (end.kind === 'code') return `exited with code ${end.code}`;
  return end.kind === 'signal' ? `was terminated by ${end.signal}` : `could not be started (${end.why})`;
}
