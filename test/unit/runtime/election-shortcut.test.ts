import { expect, test } from 'vitest';
import type { Observation } from '../../../src/core/model/observation.ts';
import type { Plan } from '../../../src/core/model/plan.ts';
import { ElectionShortcut } from '../../../src/runtime/election-shortcut.ts';
import { NOW_MS, observation, primary, standby } from '../../support/core-builders.ts';

const postgres = standby();

function after(kinds: readonly string[], more: Partial<Observation> = {}, isDone = true): ElectionShortcut {
  const shortcut = new ElectionShortcut();
  const plan = { steps: kinds.map((kind) => ({ kind, job: { kind: 'follow' } })) } as unknown as Plan;
  shortcut.take(NOW_MS);
  shortcut.keep({ ...observation({ postgres }), ...more }, plan, isDone);
  return shortcut;
}

test.each(['putVote', 'takeKey'])('the observation of a standby is used once more after %s', (kind) => {
  const shortcut = after([kind]);
  expect(shortcut.take(NOW_MS + 20)).toBe(postgres);
  expect(shortcut.take(NOW_MS + 30)).toBeUndefined();
});

test('PostgreSQL is queried after any other plan, a failed step, or a slow one', () => {
  expect(after(['takeKey', 'startJob']).take(NOW_MS)).toBeUndefined();
  expect(after(['putVote'], {}, false).take(NOW_MS)).toBeUndefined();
  expect(after(['putVote']).take(NOW_MS + 200)).toBeUndefined();
});

test('cycles that only wait share an observation, but not for as long as a polling interval', () => {
  const shortcut = after([]);
  expect(shortcut.take(NOW_MS + 60)).toBe(postgres);
  shortcut.keep(observation({ postgres }), { steps: [] } as unknown as Plan, true);
  expect(shortcut.take(NOW_MS + 100)).toBeUndefined();
});

test('a primary is always queried', () => {
  expect(after(['takeKey'], { postgres: primary() }).take(NOW_MS)).toBeUndefined();
});

test('a change that PostgreSQL reported during the cycle discards the observation', () => {
  const shortcut = after(['putVote']);
  shortcut.noteChange();
  expect(shortcut.take(NOW_MS)).toBeUndefined();
});
