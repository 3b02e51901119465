import type { PeerAnswer } from '../../src/core/model/observation.ts';
import { withDamagedWal } from '../fault/damaged-wal.ts';
import type { Options } from '../options.ts';
import type { Decide, Mutant } from './mutant.ts';

function withLongRecovery(options: Options, longRecoveryMs: number): Options {
  return {
    ...options,
    primaryStartTimeoutMs: 300_000,
    healingMs: options.healingMs + 4 * longRecoveryMs,
    behavior: { ...options.behavior, longRecoveryMs },
  };
}

/** With two members, only the former primary has the commits that a damaged standby lacks. */
function outagesOfPair(options: Options, longRecoveryMs: number): Options {
  return withLongRecovery(
    { ...withDamagedWal(options, ['outage']), memberCount: 2, synchronousNodeCount: 1 },
    longRecoveryMs,
  );
}

function withAnswers(change: Pick<PeerAnswer, 'hasAgentAnswered' | 'isAdvancing'>): (decide: Decide) => Decide {
  return (decide) => (observation, memory) => {
    const peers = new Map([...observation.peers].map(([name, answer]) => [name, { ...answer, ...change }]));
    return decide({ ...observation, peers }, memory);
  };
}

export const PROGRESS_MUTANTS: readonly Mutant[] = [
  {
    name: 'recovery-interrupted',
    without: 'letting a recovery continue while it makes progress',
    options: (options) => ({
      ...withLongRecovery(withDamagedWal(options, ['outage']), 25_000),
      // The election ends while the former primary is still recovering.
      primaryStartTimeoutMs: 20_000,
    }),
    decide: (decide) => (observation, memory) =>
      decide({ ...observation, postgres: { ...observation.postgres, work: undefined } }, memory),
  },
  {
    name: 'checking-member-absent',
    without: 'counting a member that is checking its WAL as answering',
    options: (options) => outagesOfPair(options, 6_000),
    decide: withAnswers({ hasAgentAnswered: false, isAdvancing: false }),
  },
  {
    name: 'recovering-member-not-awaited',
    without: "an election's longer wait for a member whose recovery makes progress",
    options: (options) => outagesOfPair(options, 30_000),
    decide: withAnswers({ isAdvancing: false }),
  },
];
