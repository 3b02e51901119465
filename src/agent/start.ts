// The first steps of the agent. A restarted leader has only seconds to renew its lease, and loading the rest of the program takes
// most of the start, so this file imports only what the renewal needs.
import { loadConfig } from './load-config.ts';
import { AgentLog } from './log/agent-log.ts';
import { openStore } from './open-store.ts';
import { rememberNames } from '../system/remembered-names.ts';
import { renewFirst } from './renew-first.ts';
import { SystemClock } from './system-clock.ts';

const flushMs = 1_000;

/** Returns the exit code. */
export async function start(paths: readonly string[]): Promise<number> {
  rememberNames();
  const loaded = await loadConfig(paths);
  const log = new AgentLog(loaded.config.log);
  try {
    const clock = new SystemClock();
    const store = await openStore(loaded.config.etcd, clock, log.of('dcs'));
    const handOver = await renewFirst(loaded.config, store, clock);
    const { run } = await import('./run.ts');
    return await run(paths, loaded, { store, clock, log, handOver });
  } finally {
    await log.end(flushMs);
  }
}
