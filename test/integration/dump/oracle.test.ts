// The short form of test/long/dump/oracle.test.ts. On the loader of 0.10.0, each seed shows lost comments and a needless search path.
import { expect, test } from 'vitest';
import { describeVersions } from '../../support/postgres-versions.ts';
import { checkSeed, startOracle } from '../../support/restore-oracle/check.ts';

describeVersions([15, 18], 'on PostgreSQL %i', (version) => {
  test("each load of a generated database is as good as pg_restore's", async () => {
    const lab = await startOracle(version);
    expect(await checkSeed(lab, version === 15 ? 9 : 6)).toEqual([]);
  });
});
