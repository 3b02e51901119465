// A whole restore, a staging copy, an import and one table are as good as pg_restore's copy of a generated database.
// Repeat a failure with `npm run restore-oracle -- --seed N --versions V`.
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { LoginServer } from '../../support/logins/server.ts';
import { describeVersions } from '../../support/postgres-versions.ts';
import { checkSeed, startOracle } from '../../support/restore-oracle/check.ts';

describeVersions([15, 18], 'on PostgreSQL %i', (version) => {
  const cleanUps: (() => void | Promise<void>)[] = [];
  let lab: LoginServer;
  beforeAll(async () => void (lab = await startOracle(version, (cleanUp) => cleanUps.unshift(cleanUp))));
  afterAll(async () => {
    for (const cleanUp of cleanUps) await cleanUp();
  });

  // The odd seeds from 101 on run on 15, and the even ones on 18.
  test.each(Array.from({ length: 12 }, (_, index) => 102 - (version % 2) + 2 * index))('seed %i', async (seed) => {
    expect(await checkSeed(lab, seed)).toEqual([]);
  });
});
