// A diverged WAL receiver confirms commits that it does not have, so a standby gets no upstream until its WAL is compared.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { Job } from '../../../src/core/model/job.ts';
import type { LocalPostgres } from '../../../src/core/model/local-postgres.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { Observation } from '../../../src/core/model/observation.ts';
import type { Decision } from '../../../src/core/model/plan.ts';
import {
  at,
  configKey,
  down,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  standby,
  view,
} from '../../support/core-builders.ts';

const cluster = view({
  leader: leaderKey('b'),
  members: [member('a'), member('b', { role: 'primary', timeline: 2 })],
  history: { value: [{ timeline: 1, lsn: at(1000), reason: 'r' }], revision: 11 },
});
const REPLAYING = { replayedAll: false, receivedLsn: at(900), replayedLsn: at(900) };

function decided(postgres: LocalPostgres, mem: Partial<Memory> = {}, more: Partial<Observation> = {}): Decision {
  return decide({ ...observation({ postgres, cluster }), ...more }, memory(mem));
}

function jobOf({ plan }: Decision): Job | undefined {
  return plan.steps.find((step) => step.kind === 'startJob')?.job;
}

describe('a running standby on an older timeline than the leader', () => {
  test('does not follow while it replays its own WAL', () => {
    const decision = decided(standby(REPLAYING));
    expect([decision.rule, jobOf(decision)]).toEqual(['R85', undefined]);
  });

  test.each([
    [1000, 'R40'],
    [1001, 'R30'],
  ])('whose WAL turns out to end at %i is handled by %s', (end, rule) => {
    expect(decided(standby({ receivedLsn: at(end) })).rule).toBe(rule);
  });

  test.each(['b', 'c'])('loses the upstream %s that it was started with', (host) => {
    expect(jobOf(decided(standby({ ...REPLAYING, upstream: { host, port: 5432 } })))?.kind).toBe('cutOff');
  });

  test('stops streaming from the former leader before it follows', () => {
    const upstream = { host: 'c', port: 5432 };
    const receiver = { status: 'streaming', upstream, slot: 'a', timeline: 1 } as const;
    expect(decided(standby({ upstream, receiver, receiverRuns: true })).rule).toBe('R20');
    expect(decided(standby({ upstream })).rule).toBe('R40');
  });

  test('has a paused replay resumed', () => {
    expect(decided(standby({ ...REPLAYING, replayPaused: true })).rule).toBe('R57');
  });

  test('has the sessions ended that block its replay, if the leader needs it', () => {
    const synchronous = { ...cluster, config: configKey({ synchronous_mode: true }) };
    const postgres = standby({ ...REPLAYING, replayStall: 'blocked' });
    const decision = decide(
      observation({ postgres, cluster: synchronous }),
      memory({ notStreamingSinceMs: NOW_MS - 5_000 }),
    );
    expect(jobOf(decision)).toMatchObject({ kind: 'follow', follow: undefined, unblocksReplay: true });
  });

  test('is restarted without an upstream', () => {
    const requests = [{ kind: 'restart', id: 1, wish: {} }] as const;
    expect(jobOf(decided(standby(REPLAYING), {}, { requests }))).toMatchObject({ kind: 'restart', follow: undefined });
  });
});

test("a standby that replays the leader's timeline follows at once", () => {
  expect(decided(standby({ ...REPLAYING, timeline: 2 })).rule).toBe('R40');
});

describe('a stopped member', () => {
  const replayedTo = (timeline: number): LocalPostgres =>
    down({ state: 'in archive recovery', minRecoveryEndLsn: at(900), minRecoveryEndTimeline: timeline }, true);
  const FOLLOWING = { kind: 'startStandby', follow: { member: 'b' } };
  const STARTING = { ...replayedTo(1), postmaster: { pid: 42, startTicks: 1 }, starting: true };
  const STUCK = { role: 'replica', startingSinceMs: NOW_MS - 30_000 } as const;
  const ALONE = { kind: 'startStandby', follow: undefined };

  test('starts without an upstream if it may have received WAL beyond the fork', () => {
    expect(jobOf(decided(replayedTo(1)))).toMatchObject(ALONE);
  });

  test("starts with an upstream on the leader's timeline", () => {
    expect(jobOf(decided(replayedTo(2)))).toMatchObject(FOLLOWING);
  });

  test('starts with an upstream if it shut down as the primary at the fork', () => {
    const stopped = down({ state: 'shut down', checkpointLsn: at(888), checkpointEndLsn: at(1000) });
    expect(jobOf(decided(stopped))).toMatchObject(FOLLOWING);
  });

  test('leaves /sync before it is given an upstream to finish starting', () => {
    const listed = {
      ...cluster,
      config: configKey({ synchronous_mode: true }),
      sync: { value: { leader: 'b', voters: ['a'], quorum: 0 }, revision: 12 },
    };
    const decision = decide(observation({ postgres: STARTING, cluster: listed }), memory(STUCK));
    expect([decision.rule, jobOf(decision), decision.memory.stuckStartTerm]).toEqual(['D70', undefined, undefined]);
    expect(decision.plan.publish?.tags).toMatchObject({ nosync: true });
  });

  test('starts with an upstream once it could not finish starting without one in this term', () => {
    const stuck = decided(STARTING, STUCK);
    expect(jobOf(stuck)?.kind).toBe('stop');
    expect(jobOf(decided(replayedTo(1), stuck.memory))).toMatchObject(FOLLOWING);
    expect(jobOf(decided(replayedTo(1), { stuckStartTerm: 1 }))).toMatchObject(ALONE);
  });
});
