// What docs/internals/safety.md assumes about PostgreSQL: one suite that runs on real servers and on the simulated ones.
import { onTestFinished, test } from 'vitest';
import { COMMITS } from './commits.ts';
import type { PostgresHarness } from './harness.ts';
import { RECEIVERS } from './receivers.ts';
import { RELOADS } from './reloads.ts';
import { RESTARTS } from './restarts.ts';

/** Each sequence gets new servers. None is retried, because that could hide a difference. */
export function postgresContract(part: 'short' | 'all', makeHarness: () => PostgresHarness): void {
  const sequences = [...RECEIVERS, ...COMMITS, ...RELOADS, ...RESTARTS];
  for (const { title, run } of sequences.filter(({ isShort }) => part === 'all' || isShort === true))
    test(title, { retry: 0 }, async () => {
      const db = makeHarness();
      onTestFinished(() => db.dispose());
      await run(db);
    });
}
