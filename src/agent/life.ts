// Runs a prepared agent until it exits, and handles signals and uncaught errors.
import { reasonOf } from '../core/basics/thrown.ts';
import { AGENT_ERRORS } from '../errors/agent.ts';
import { KornakError } from '../errors/kornak-error.ts';
import { problemFields } from '../errors/problem.ts';
import type { AgentLog } from './log/agent-log.ts';
import { type Agent, compose, type InitialState } from './compose.ts';
import { dismissGuard } from './guard/dismiss-guard.ts';
import { logProblem } from './log/log-problem.ts';
import { notifyService } from './notify-service.ts';
import { oneAfterAnother } from './one-after-another.ts';
import { leavePlace } from './prepare.ts';
import { Refusal } from '../system/refusal.ts';
import { reload } from './settings/reload.ts';

const exitStopped = 0;
const exitLeftBehind = 1;
const exitBroken = 70;
const flushMs = 1_000;

/** Resolves with the exit code. Rejects with a Refusal if the agent must not start. */
export async function live(initial: InitialState): Promise<number> {
  const { place, log } = initial;
  exitOnUncaughtError(log);
  const ended = promised<number>();
  const started = promised<undefined>();
  const readAgain = oneAfterAnother(
    async () => {
      await started.promise;
      await agent.duringReload(async () => {
        await notify(`RELOADING=1\nMONOTONIC_USEC=${process.hrtime.bigint() / 1000n}`, log);
        await reload(initial.configPaths, agent.reconfigure, log.of('config')).finally(
          () => void notify('READY=1', log),
        );
      });
    },
    (error) =>
      logProblem(
        log,
        'ERROR',
        error instanceof KornakError ? error.problem : AGENT_ERRORS.reloadFailed({ detail: reasonOf(error) }),
      ),
  );
  const agent: Agent = compose(initial, { onExit: ended.resolve, onReload: readAgain });
  const stopping = stopOnSignals(agent, log, () => ended.resolve(exitStopped));
  process.on('SIGHUP', readAgain);
  process.on('SIGUSR2', () => agent.runtime.requestUpgrade());
  // Report readiness without waiting for etcd. Otherwise the service manager would time out during an etcd outage.
  void notify('READY=1\nSTATUS=waiting for etcd', log);
  try {
    // An agent that is waiting for etcd can still be stopped.
    await Promise.race([agent.start(() => stopping.isAsked), ended.promise]);
    stopping.isStarted = true;
    started.resolve(undefined);
    const code = await ended.promise;
    // A reload would reopen the closed REST listener. Without any handler, SIGHUP would end the wait for the archiver.
    process.on('SIGHUP', () => undefined).off('SIGHUP', readAgain);
    // After an internal error, exit without waiting: the next agent must start within the leader lease.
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
    logProblem(log, 'ERROR', AGENT_ERRORS.postgresLeftRunning({ detail: reasonOf(error) }));
    return exitLeftBehind;
  }
}

async function notify(state: string, log: AgentLog): Promise<void> {
  await notifyService(state).catch((error: unknown) =>
    log.log('WARNING', `could not notify the service manager: ${reasonOf(error)}`),
  );
}

interface Stopping {
  isAsked: boolean;
  /** The HA loop is running, and is responsible for stopping PostgreSQL. */
  isStarted: boolean;
}

/** The first signal starts the shutdown. Further signals are only logged, so that repeating one cannot kill PostgreSQL. */
function stopOnSignals(agent: Agent, log: AgentLog, stopNow: () => void): Stopping {
  const stopping: Stopping = { isAsked: false, isStarted: false };
  const stop = (signal: string): void => {
    log.log(
      'INFO',
      stopping.isAsked ? `received ${signal}; already shutting down` : `received ${signal}; shutting down`,
    );
    if (stopping.isAsked) return;
    stopping.isAsked = true;
    void notify('STOPPING=1', log);
    if (stopping.isStarted) void agent.runtime.requestShutdown();
    else stopNow();
  };
  for (const signal of ['SIGTERM', 'SIGINT'] as const) process.on(signal, () => stop(signal));
  return stopping;
}

/** After an uncaught error the lease is no longer renewed. The guard fences PostgreSQL unless a new agent adopts it. */
function exitOnUncaughtError(log: AgentLog): void {
  const die = async (error: unknown): Promise<void> => {
    const problem = AGENT_ERRORS.internal({ detail: reasonOf(error) });
    log.log('ERROR', problem.message, { ...problemFields(problem), error });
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
