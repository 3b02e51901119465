// A stored synchronous_cross_site that is misspelled.
import { expect, test } from 'vitest';
import { invalidValues } from '../../../../src/core/config-change/invalid-values.ts';
import { makeContext } from '../../../../src/core/decide/context/context.ts';
import { noteConfig } from '../../../../src/core/decide/memory/note-config.ts';
import type { Self } from '../../../../src/core/model/observation.ts';
import { withValidPolicy } from '../../../../src/core/settings/cross-site-policy.ts';
import { configKey, memory, observation, view } from '../../../support/core-builders.ts';

const VALID = { synchronous_cross_site: 'remote_only' };
const MISSPELLED = { synchronous_cross_site: 'prefer-remote', synchronous_mode_strict: true };

/** The configuration in effect after a cycle with each document. */
function after(documents: readonly Record<string, unknown>[], self: Partial<Self> = {}) {
  let mem = memory();
  const configs = documents.map((document) => {
    const obs = observation({
      self: { ...observation().self, ...self },
      cluster: view({ config: configKey(document) }),
    });
    mem = noteConfig(mem, obs).memory;
    return makeContext(obs, mem).config;
  });
  return configs.at(-1);
}

test('the rest of the document applies, with the previous policy', () => {
  expect(after([VALID, MISSPELLED, { ...MISSPELLED, ttl: 40 }])).toMatchObject({
    synchronousCrossSite: 'remote_only',
    synchronousModeStrict: true,
    ttlMs: 40_000,
  });
  expect(after([VALID, MISSPELLED, {}])?.synchronousCrossSite).toBe('any');
});

test('a restarted agent takes the policy from its saved copy, but not from bootstrap.dcs', () => {
  const initialConfig = withValidPolicy(MISSPELLED, 'remote_only');
  expect(after([MISSPELLED], { initialConfig, hasKeptConfig: true })?.synchronousCrossSite).toBe('remote_only');
  expect(after([MISSPELLED], { initialConfig })?.synchronousCrossSite).toBe('any');
});

test('it cannot be written', () => {
  expect(invalidValues(MISSPELLED, 'unsafe')).toEqual([expect.stringMatching(/must be one of .*balanced$/)]);
});
