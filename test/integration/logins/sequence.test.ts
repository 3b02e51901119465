// The short form of test/long/logins/sequences.test.ts.
import { test } from 'vitest';
import { QUICK_COMMANDS } from '../../support/logins/commands.ts';
import { runSequence } from '../../support/logins/sequence.ts';
import { describeVersions } from '../../support/postgres-versions.ts';

describeVersions([15, 18], 'on PostgreSQL %i', (version) => {
  test('each password opens what the model says after every command', () =>
    runSequence(version, version, QUICK_COMMANDS, 1));
});
