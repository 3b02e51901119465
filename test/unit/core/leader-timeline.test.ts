import { expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import { configKey, leaderKey, member, memory, observation, standby, view } from '../../support/core-builders.ts';

const led = { leader: leaderKey('b'), members: [member('b', { role: 'primary', timeline: 1 })] };

test.each([
  { name: 'a running leader', more: {}, timeline: 1 },
  { name: 'no leader', more: { leader: undefined }, timeline: undefined },
  { name: 'a leader before its promotion', more: { members: [member('b', { timeline: 1 })] }, timeline: undefined },
  {
    name: 'a standby cluster',
    more: { config: configKey({ standby_cluster: { host: 'source' } }) },
    timeline: Infinity,
  },
])('with $name, timelines above $timeline are foreign', ({ more, timeline }) => {
  const { plan } = decide(observation({ postgres: standby(), cluster: view({ ...led, ...more }) }), memory());
  expect(plan.leaderTimeline).toBe(timeline);
});
