// When voters replace a silent leader and when they do not, with one kind of fault at a time.
import { expect, test } from 'vitest';
import type { MemberData } from '../../../src/core/model/cluster.ts';
import type { FaultKind } from '../../../sim/fault/kinds.ts';
import type { Decide, Mutant } from '../../../sim/mutant/mutant.ts';
import type { Options } from '../../../sim/options.ts';
import { type RunResult, simulate } from '../../../sim/run.ts';

interface Trouble {
  readonly faults: readonly FaultKind[];
  readonly more?: Partial<Options>;
  /** What each agent runs instead of the core. */
  readonly decide?: (decide: Decide) => Decide;
}

/** Three members, a quorum of one of two standbys, and a lease long enough for revocation to come first. */
async function run(seed: number, { faults, more, decide }: Trouble): Promise<RunResult> {
  const options = (chosen: Options): Options => ({
    ...chosen,
    memberCount: 3,
    isSynchronous: true,
    isQuorum: true,
    isStrict: false,
    synchronousNodeCount: 1,
    leaderTtlMs: 6_000,
    primaryRaceBackoffMs: 0,
    watchdog: 'off',
    upstreams: new Map(),
    lossRate: 0,
    slowRate: 0,
    networkDelayMs: 0.6,
    lostAnswerRate: 0,
    behavior: { ...chosen.behavior, jobFailureRate: 0, hookFailureRate: 0, cloneMsMax: 1_000 },
    faults: new Map(faults.map((kind) => [kind, 1])),
    faultEveryMs: 25_000,
    faultLengthMs: 8_000,
    leaderBias: 1,
    faultyMs: 300_000,
    ...more,
  });
  const mutant: Mutant = { name: 'one trouble', without: 'nothing', options, ...(decide && { decide }) };
  const result = await simulate({ seed, mutant, isControl: decide === undefined });
  expect(result.violation).toBeUndefined();
  expect(result.faultCount).toBeGreaterThan(0);
  return result;
}

test.each(['machine-freeze', 'machine-crash', 'programs-kill', 'isolation'] as const)(
  '%s of the leader: the voters replace it',
  async (kind) => {
    const { revocations } = await run(1, { faults: [kind] });
    expect(revocations).toBeGreaterThan(3);
  },
);

test('the same with priority and both standbys synchronous', async () => {
  const { revocations } = await run(2, {
    faults: ['machine-freeze'],
    more: { isQuorum: false, synchronousNodeCount: 2 },
  });
  expect(revocations).toBeGreaterThan(3);
});

test('F25: a voter cut off only from the leader does not revoke it, although its vote would suffice', async () => {
  const alone = { faults: ['link-cut', 'link-cut-one-way'], more: { synchronousNodeCount: 2 } } as const;
  const { revocations, leaderChanges } = await run(3, alone);
  expect({ revocations, leaderChanges }).toEqual({ revocations: 0, leaderChanges: 0 });
});

test('F25: the only voter does not revoke a leader that it cannot reach', async () => {
  const { revocations } = await run(4, { faults: ['link-cut'], more: { memberCount: 2, isStrict: true } });
  expect(revocations).toBe(0);
});

test('F27: switchovers, restarts and planned stops cause no revocation', async () => {
  const { revocations } = await run(5, { faults: ['switchover', 'restart', 'agent-stop'] });
  expect(revocations).toBe(0);
});

test('etcd outages and elections cause no revocation', async () => {
  const { revocations } = await run(6, { faults: ['store-outage', 'store-election', 'store-member-cut'] });
  expect(revocations).toBe(0);
});

test('F22: maintenance mode and manual actions in it cause no revocation', async () => {
  const { revocations } = await run(7, { faults: ['pause'] });
  expect(revocations).toBe(0);
});

test('in asynchronous mode, failover waits for the lease', async () => {
  const { revocations, leaderChanges } = await run(8, { faults: ['machine-freeze'], more: { isSynchronous: false } });
  expect(revocations).toBe(0);
  expect(leaderChanges).toBeGreaterThan(0);
});

type Reported = NonNullable<MemberData['kornak']>;

/** Every member except cyd-3 publishes the member data of another version. */
const reportedBy =
  (version: (reported: Reported) => Reported | undefined) =>
  (decide: Decide): Decide =>
  (observation, memory) => {
    const decision = decide(observation, memory);
    const { publish } = decision.plan;
    if (publish?.kornak === undefined || observation.self.name === 'cyd-3') return decision;
    const { kornak, ...rest } = publish;
    const reported = version(kornak);
    return { ...decision, plan: { ...decision.plan, publish: { ...rest, ...(reported && { kornak: reported }) } } };
  };

test('mixed versions: additional capabilities of a later version change nothing', async () => {
  const later = reportedBy((reported) => ({ ...reported, protocol: 2, can: ['more', ...reported.can] }));
  const { revocations } = await run(1, { faults: ['machine-freeze'], decide: later });
  expect(revocations).toBeGreaterThan(3);
});

test('F23: failover waits for the lease among members that publish only the fields of Patroni', async () => {
  const { revocations, leaderChanges } = await run(10, {
    faults: ['machine-freeze'],
    decide: reportedBy(() => undefined),
  });
  expect(revocations).toBe(0);
  expect(leaderChanges).toBeGreaterThan(0);
});
