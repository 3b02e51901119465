// An election while /config has a value that the members reject.
import { expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import { config, member, memory, observation, RELEASED, standby, view, voteOf } from '../../support/core-builders.ts';

function ruleWith(mem: Partial<Memory>): string {
  const rejected = { value: undefined, raw: { ttl: 'soon' }, revision: 4 };
  const cluster = view({ members: [member('a')], votes: [voteOf('a', 1000)], config: rejected });
  const obs = observation({ postgres: standby(), vacancy: RELEASED, cluster });
  return decide(obs, memory({ hasStreamed: true, ...mem })).rule;
}

test('a member that has never had a valid configuration does not lead', () => {
  expect(ruleWith({})).toBe('V34');
});

test('a member that has had one leads', () => {
  expect(ruleWith({ lastConfig: config() })).toBe('V80');
});
