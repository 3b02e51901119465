// A manual promotion and a later term used the same timeline number. The former primary of one now meets the leader of the other.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { Job } from '../../../src/core/model/job.ts';
import type { ControlState } from '../../../src/core/model/local-postgres.ts';
import {
  at,
  configKey,
  down,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  view,
} from '../../support/core-builders.ts';

/** The fork point and the timeline number are equal, as for two standbys that both had all of one primary's WAL. */
function decided(timeline: number, mem: Partial<Memory> = {}, state: ControlState = 'shut down') {
  const history = timeline === 1 ? [] : [{ timeline: timeline - 1, lsn: at(400), reason: '' }];
  const cluster = view({
    leader: leaderKey('b'),
    config: configKey({ postgresql: { use_pg_rewind: true } }),
    members: [member('a'), member('b', { role: 'primary', timeline })],
    history: { value: history, revision: 11 },
  });
  const ends = { checkpointTimeline: timeline, minRecoveryEndTimeline: timeline, minRecoveryEndLsn: at(900) };
  const postgres = down({ state, checkpointEndLsn: at(950), ...ends }, state !== 'shut down');
  const { rule, why, plan } = decide(observation({ postgres, cluster }), memory(mem));
  const [step] = plan.steps;
  const job: Job | undefined = step?.kind === 'startJob' ? step.job : undefined;
  return { rule, why, job };
}

const recorded = (verdict: 'none' | 'diverged') => ({
  recorded: { id: 'x', verdict, isHeld: false, leader: 'b', atMs: NOW_MS },
});

describe.each([1, 2])('a former primary on timeline %i, like the leader', (timeline) => {
  test('does not follow before the leader’s server has been checked (D55)', () => {
    expect(decided(timeline)).toMatchObject({ rule: 'D55', job: { kind: 'recordDivergence' } });
  });

  test('is reinitialized, because pg_rewind would see no divergence (D60)', () => {
    const { rule, why, job } = decided(timeline, recorded('diverged'));
    expect({ rule, job }).toMatchObject({ rule: 'D60', job: { kind: 'setAside', work: 'diverged', record: 'x' } });
    expect(why).toContain('within one timeline ID');
  });

  test('follows if its last record is in the leader’s WAL, as after a clone (D70)', () => {
    expect(decided(timeline, recorded('none'))).toMatchObject({ rule: 'D70', job: { kind: 'startStandby' } });
  });

  test('follows as usual if it was a standby on that timeline (D70)', () => {
    expect(decided(timeline, {}, 'shut down in recovery')).toMatchObject({
      rule: 'D70',
      job: { kind: 'startStandby' },
    });
  });
});
