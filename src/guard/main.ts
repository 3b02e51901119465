// The guard kills the PostgreSQL in a data directory unless its deadline is extended in time. It needs no network, and imports
// no Kornak code from outside this folder. Usage: main.js DATA_DIR STATE_DIR
import { writeFileSync } from 'node:fs';
import { setPriority } from 'node:os';
import { join } from 'node:path';
import { DeadlineWatch } from './deadline-watch.ts';
import { takeLock } from './exclusive-lock.ts';
import { findKillTarget, killRound } from './kill-directory.ts';
import { ALREADY_RUNNING_EXIT_CODE } from './protocol.ts';
import { openQuietLog } from './quiet-log.ts';
import { SocketServer } from './socket-server.ts';
import { leaveStandbySignal } from './standby-signal.ts';
import { openUptimeClock, uptimeStepMs } from './uptime-clock.ts';

const aloneMsMax = 60_000;
const idleCheckMs = 5_000;

function main(dataDir: string, stateDir: string): void {
  const log = openQuietLog();
  const lock = takeLock(join(stateDir, 'guard.lock'));
  if (lock.kind !== 'taken') {
    log(
      lock.kind === 'held'
        ? `another guard (pid ${lock.byPid}) is already watching ${dataDir}`
        : `could not lock guard.lock: ${lock.why}`,
    );
    process.exitCode = lock.kind === 'held' ? ALREADY_RUNNING_EXIT_CODE : 1;
    return;
  }
  // Leave the inherited working directory: it may be the data directory, or a file system that must be unmounted.
  process.chdir('/');
  raisePriority();
  attempt(() => writeFileSync('/proc/thread-self/comm', 'kornak-guard'));
  const nowMs = openUptimeClock();
  const rehearse = (target: Parameters<typeof findKillTarget>[0]): void => void findKillTarget(target);
  const watch = new DeadlineWatch({
    dataDir,
    nowMs,
    clockLagMs: uptimeStepMs,
    killRound,
    rehearse,
    leaveStandbySignal,
    log,
  });
  const server = new SocketServer(watch, dataDir, nowMs, () => exitIfSafe(watch, dataDir));
  surviveWhileArmed(watch, log);
  server.listen(
    stateDir,
    () => log(`watching ${dataDir}`),
    (error) => {
      log(`cannot listen: ${error.message}`);
      if (watch.isIdle) process.exit(1);
    },
  );
  setInterval(() => {
    watch.check();
    if (watch.isIdle && server.aloneMs() >= aloneMsMax) process.exit(0);
  }, idleCheckMs);
}

/** For an agent that has stopped cleanly. Returns why the guard keeps running. */
function exitIfSafe(watch: DeadlineWatch, dataDir: string): string {
  if (!watch.isIdle) return 'a deadline is in effect';
  if (findKillTarget({ dataDir, postmaster: undefined }).length > 0) return 'PostgreSQL is still running';
  return process.exit(0);
}

/** Protects the guard from the OOM killer and raises its CPU priority, if it has the privileges. */
function raisePriority(): void {
  for (const score of ['-900', '-1000']) attempt(() => writeFileSync('/proc/self/oom_score_adj', score));
  attempt(() => setPriority(-10));
}

function attempt(action: () => void): void {
  try {
    action();
  } catch {
    // Not allowed.
  }
}

function surviveWhileArmed(watch: DeadlineWatch, log: (text: string) => void): void {
  // Without handlers, SIGUSR1 would open the Node.js debugger, and the other signals would terminate the guard.
  for (const name of ['SIGHUP', 'SIGUSR1', 'SIGUSR2', 'SIGALRM', 'SIGPIPE'] as const)
    process.on(name, () => watch.check());
  for (const name of ['SIGTERM', 'SIGINT', 'SIGQUIT'] as const) {
    process.on(name, () => {
      watch.check();
      if (watch.isIdle) process.exit(0);
      log(`${name} ignored while armed`);
    });
  }
  process.on('uncaughtException', (error) => {
    watch.check();
    log(`internal error: ${error.stack ?? error.message}`);
  });
}

const [dataDir, stateDir] = process.argv.slice(2);
if (dataDir === undefined || stateDir === undefined) {
  process.stderr.write('usage: main.js DATA_DIR STATE_DIR\n');
  process.exitCode = 2;
} else {
  main(dataDir, stateDir);
}
