// A whole restore, a staging copy, an import and one table are as good as pg_restore's copy of a generated database.
// Repeat a failure with `npm run restore-oracle -- --seed N --versions V`.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { sampleOf } from '../../../scripts/tiers/sample.mjs';
import type { LoginServer } from '../../support/logins/server.ts';
import { describeVersions } from '../../support/postgres-versions.ts';
import { checkSeed, startOracle } from '../../support/restore-oracle/check.ts';

const FOUND_A_FAULT = [7, 10, 17, 119, 128, 145, 146, 1004, 1013];
const OTHERS = Array.from({ length: 15 }, (_, index) => 101 + index);
/** The odd ones run on PostgreSQL 15. */
const SEEDS = [...sampleOf(OTHERS, 3), ...FOUND_A_FAULT];

describeVersions([15, 18], 'on PostgreSQL %i', (version) => {
  const cleanUps: (() => void | Promise<void>)[] = [];
  let lab: LoginServer;
  beforeAll(async () => void (lab = await startOracle(version, (cleanUp) => cleanUps.unshift(cleanUp))));
  afterAll(async () => {
    for (const cleanUp of cleanUps) await cleanUp();
  });

  test.each(SEEDS.filter((seed) => seed % 2 === version % 2))('seed %i', async (seed) => {
    expect(await checkSeed(lab, seed)).toEqual([]);
  });
});
