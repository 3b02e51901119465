// From a prepared place to the exit code: what signals do, and what happens when something breaks.
import type { AgentLog } from './log/agent-log.ts';
import { reasonOf } from '../postgres/job-failure.ts';
import { type Agent, compose, type InitialState } from './compose.ts';
import { dismissGuard } from './guard/dismiss-guard.ts';
import { notifyService } from './notify-service.ts';
import { oneAfterAnother } from './one-after-another.ts';
import { leavePlace } from './prepare.ts';
import { Refusal } from '../system/refusal.ts';
import { reload } from './settings/reload.ts';

const exitStopped = 0;
const exitLeftBehind = 1;
const exitBroken = 70;
const flushMs = 1_000;

/** Resolves with the exit code; rejects with a Refusal where the agent must not start. `paths` are read again by a reload. */
export async function live(paths: readonly string[], initial: InitialState): Promise<number> {
  const { place, log } = initial;
  dieOfTheUnexpected(log);
  const ended = promised<number>();
  const started = promised<undefined>();
  const readAgain = oneAfterAnother(
    async () => {
      await started.promise;
      await agent.duringReload(async () => {
        await notify(`RELOADING=1\nMONOTONIC_USEC=${process.hrtime.bigint() / 1000n}`, log);
        await reload(paths, agent.reconfigure, log.of('config')).finally(() => void notify('READY=1', log));
      });
    },
    (error) => log.log('ERROR', `the configuration was not reloaded: ${reasonOf(error)}`),
  );
  const agent: Agent = compose(initial, { onExit: ended.resolve, onReload: readAgain });
  const stopping = stopOnSignals(agent, log, () => ended.resolve(exitStopped));
  process.on('SIGHUP', readAgain);
  process.on('SIGUSR2', () => agent.runtime.requestUpgrade());
  // Not once the store answers: a service manager would give up on an agent that only waits.
  void notify('READY=1', log);
  try {
    // Whoever waits for a silent store can still be asked to stop.
    await Promise.race([agent.start(() => stopping.isAsked), ended.promise]);
    stopping.isStarted = true;
    started.resolve(undefined);
    const code = await ended.promise;
    // A reload would have what is closed listen again; without any listener the signal would end the wait for the archiver.
    process.on('SIGHUP', () => undefined).off('SIGHUP', readAgain);
    // The agent that follows a broken one is to be there within the leader lease: nothing is waited for.
    if (code !== exitBroken) await agent.close();
    if (code !== exitStopped) return code;
    const finalCode = await afterArchiving(agent, log);
    await dismissGuard(place.stateDir);
    return finalCode;
  } catch (error) {
    if (error instanceof Refusal) leavePlace(place);
    await agent.close();
    throw error;
  }
}

/** The exit code of an agent that has stopped. */
async function afterArchiving(agent: Agent, log: AgentLog): Promise<number> {
  try {
    await agent.awaitArchiver();
    return exitStopped;
  } catch (error) {
    log.log('ERROR', `${reasonOf(error)} It accepts no writes; mend the disk or restart this machine before kornak`);
    return exitLeftBehind;
  }
}

async function notify(state: string, log: AgentLog): Promise<void> {
  await notifyService(state).catch((error: unknown) =>
    log.log('WARNING', `the service manager was not told: ${reasonOf(error)}`),
  );
}

interface Stopping {
  isAsked: boolean;
  /** The loop runs, and it is for it to stop PostgreSQL. */
  isStarted: boolean;
}

/** The first signal asks; further ones only say so again. Nobody kills PostgreSQL by impatience. */
function stopOnSignals(agent: Agent, log: AgentLog, stopNow: () => void): Stopping {
  const stopping: Stopping = { isAsked: false, isStarted: false };
  const stop = (signal: string): void => {
    log.log('INFO', stopping.isAsked ? `${signal}: stopping already` : `${signal}: stopping`);
    if (stopping.isAsked) return;
    stopping.isAsked = true;
    void notify('STOPPING=1', log);
    if (stopping.isStarted) void agent.runtime.requestShutdown();
    else stopNow();
  };
  for (const signal of ['SIGTERM', 'SIGINT'] as const) process.on(signal, () => stop(signal));
  return stopping;
}

/** An error that nobody foresaw: nothing is renewed any more, and the guard ends PostgreSQL unless another agent adopts it. */
function dieOfTheUnexpected(log: AgentLog): void {
  const die = async (error: unknown): Promise<void> => {
    log.log('ERROR', `unexpected: ${reasonOf(error)}`, { error });
    await log.end(flushMs);
    process.exit(exitBroken);
  };
  process.on('uncaughtException', (error) => void die(error));
  process.on('unhandledRejection', (reason) => void die(reason));
}

interface Promised<T> {
  readonly promise: Promise<T>;
  readonly resolve: (value: T) => void;
}

function promised<T>(): Promised<T> {
  let settle: (value: T) => void = () => {};
  const promise = new Promise<T>((resolve) => {
    settle = resolve;
  });
  return { promise, resolve: (value) => settle(value) };
}
