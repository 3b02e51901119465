import { expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import { down, memory, observation } from '../../support/core-builders.ts';

test.each([
  [false, 'initdb failed'],
  [true, 'custom bootstrap failed'],
])('a failed bootstrap (custom: %s) shows as "%s" until there are data', (hasCustomBootstrap, state) => {
  const self = { ...observation().self, hasCustomBootstrap };
  const failed = memory({ bootstrapFailed: true });
  const empty = observation({ self, postgres: { ...down(), data: { kind: 'empty' } } });
  expect(decide(empty, failed).plan.publish?.state).toBe(state);
  expect(decide(observation({ self, postgres: down() }), failed).plan.publish?.state).toBe('stopped');
});
