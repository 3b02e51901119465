// Random sequences of the commands that change access. KORNAK_TEST_LOGIN_SEEDS selects other seeds, such as 7,8,9.
import { test } from 'vitest';
import { sampleOf } from '../../../scripts/tiers/sample.mjs';
import { ALL_COMMANDS } from '../../support/logins/commands.ts';
import { runSequence } from '../../support/logins/sequence.ts';
import { describeVersions } from '../../support/postgres-versions.ts';

const SEEDS = process.env['KORNAK_TEST_LOGIN_SEEDS']?.split(',').map(Number) ?? sampleOf([11, 8, 4], 3);

describeVersions([15, 18], 'on PostgreSQL %i', (version) => {
  test.each(SEEDS)(
    'each password opens what the model says, with seed %i',
    (seed) => runSequence(version, seed * 100 + version, ALL_COMMANDS, 3),
    600_000,
  );
});
