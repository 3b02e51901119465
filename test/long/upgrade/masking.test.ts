// What the previous release hides in statements, logs, settings and bundles stays hidden.
import { expect, test } from 'vitest';
import * as current from '../../../src/features/monitor/secrets.ts';
import { KNOWN_SECRETS, newlyShown, noisyText, passwordStatement } from '../../support/password-statements.ts';
import { BUILD_TIMEOUT_MS, buildRelease, historyHasRelease, PREVIOUS_RELEASE } from './released-checkout.ts';

const SEEDS = 100_000;

test.skipIf(!historyHasRelease(PREVIOUS_RELEASE))(
  'no text shows more than in the previous release',
  { timeout: BUILD_TIMEOUT_MS },
  async () => {
    const released = await import(`${await buildRelease(PREVIOUS_RELEASE)}/dist/features/monitor/secrets.js`);
    const masks = [current.withoutStatementSecrets, current.withoutLoggedSecrets, current.withoutSecretText];
    const revealing: string[] = [];
    for (let seed = 0; seed < SEEDS; seed += 1)
      for (const text of [noisyText(seed), `STATEMENT:  ${passwordStatement(seed)}`]) {
        const earlier = released.withoutSecretText(text, KNOWN_SECRETS);
        const setting = { name: text };
        const words = [
          ...masks.flatMap((mask) => newlyShown(mask(text, KNOWN_SECRETS), earlier)),
          ...newlyShown(
            JSON.stringify(current.withoutSecretValues(setting)),
            JSON.stringify(released.withoutSecretValues(setting)),
          ),
        ];
        if (words.length > 0) revealing.push(text);
      }
    expect(revealing).toEqual([]);
  },
);
