// A crash breaker whose keys are in memory. Breakers that share `stored` are members of one cluster.
import type { JsonRecord } from '../../src/core/basics/json-record.ts';
import { type BreakerParts, SharedCrashBreaker } from '../../src/features/host/crash-breaker.ts';
import type { Crash } from '../../src/postgres/observe/health/crash-record.ts';
import { PROCESS_CLOCK } from '../../src/system/process-clock.ts';

export function crashBreaker(change: Partial<BreakerParts> = {}, stored = new Map<string, JsonRecord>()) {
  const world = { crashes: [] as Crash[], hasEtcd: true, writes: 0 };
  const get = (key: string) => {
    const value = stored.get(key);
    return value && { key, value, revision: 1 };
  };
  const keys: BreakerParts['keys'] = {
    get,
    list: () => [...stored.keys()].flatMap((key) => get(key) ?? []),
    read: (key) => Promise.resolve(get(key)),
    update(key, changed) {
      if (!world.hasEtcd) return Promise.reject(new Error('etcd is unreachable'));
      const value = changed(stored.get(key));
      world.writes += 1;
      if (value === undefined) stored.delete(key);
      else stored.set(key, value);
      return Promise.resolve();
    },
  };
  const breaker = new SharedCrashBreaker({
    member: 'a',
    clock: PROCESS_CLOCK,
    log: { log: () => undefined },
    keys,
    hasReadEtcd: () => true,
    crashes: () => Promise.resolve(world.crashes),
    ...change,
  });
  return { breaker, world, stored };
}
