import { expect, test } from 'vitest';
import { CTL_ERRORS } from '../../../src/errors/ctl.ts';
import { assertConfirmed, confirmationOf } from '../../../src/features/upgrade/costs.ts';
import type { UpgradePlan } from '../../../src/features/upgrade/protocol.ts';

const PLAN: UpgradePlan = {
  from: 15,
  to: 18,
  members: [{ name: 'a,b', action: 'link' }],
  holds_clients: true,
  expected_wait_ms: null,
  warnings: [],
  problems: [],
};

test.each<[string, Partial<UpgradePlan>]>([
  ['a replica that is cloned', { members: [{ name: 'a,b', action: 'clone', reason: 'it does not stream' }] }],
  ['clients that are not held', { holds_clients: false }],
  ['a longer stop for the indexes', { reindex_ms: 1 }],
])('an upgrade with %s starts only if that was confirmed, or if nobody was asked', (_, cost) => {
  const costly = { ...PLAN, ...cost };
  expect(() => assertConfirmed(costly, confirmationOf(PLAN))).toThrow(
    expect.objectContaining({ problem: expect.objectContaining({ code: CTL_ERRORS.planChanged.code }) }),
  );
  expect(() => assertConfirmed(costly, confirmationOf(costly))).not.toThrow();
  expect(() => assertConfirmed(PLAN, confirmationOf(costly))).not.toThrow();
  expect(() => assertConfirmed(costly, undefined)).not.toThrow();
});
