import { isDamaged } from '../../src/core/model/fitness.ts';
import { comparePositions } from '../../src/core/model/lsn.ts';
import { known } from '../../src/core/model/seen.ts';
import { withOnlyPageDamage } from '../fault/damaged-pages.ts';
import { type KeyChange, withChangedKeys } from './changed-keys.ts';
import type { Mutant } from './mutant.ts';
import { contested, ofStandbys } from './vote-mutants.ts';

function seenAs(change: KeyChange): NonNullable<Mutant['decide']> {
  return (decide) => (observation, memory) => decide(withChangedKeys(observation, change), memory);
}

const IGNORED = [
  ['standby', 'damaged-standby-kept', 'the choice of synchronous standbys'],
  ['failover', 'damaged-member-wins-tie', 'an election'],
  ['switchover', 'damaged-successor-chosen', 'a switchover without a candidate'],
  ['full-disk', 'unfit-leader-picks-damaged', 'the handover of an unfit primary'],
  ['crash', 'crash-hands-to-damaged', 'the choice between a restart and a handover'],
  ['clone-source', 'damaged-replica-cloned', 'the choice among replicas tagged clonefrom'],
  ['clone-leader', 'damaged-leader-cloned', 'the choice of the leader as the source of a clone'],
] as const;

export const PAGE_DAMAGE_MUTANTS: readonly Mutant[] = [
  ...IGNORED.map(([scenario, name, choice]): Mutant => ({
    name,
    without: `counting damaged pages in ${choice}`,
    options: (options) => withOnlyPageDamage(options, scenario),
    decide: seenAs((kornak) => (isDamaged({ kornak }) ? { concerns: [] } : {})),
  })),
  {
    name: 'damaged-next-standby',
    without: "counting damaged pages in the choice of a successor's standby",
    options: (options) => withOnlyPageDamage(options, 'next-standby'),
    decide: (decide) => (observation, memory) => {
      const members = known(observation.cluster)?.members ?? [];
      const standbys = members.filter(({ data }) => isDamaged(data)).map(({ name }) => name);
      return decide(observation, { ...memory, switchover: memory.switchover && { ...memory.switchover, standbys } });
    },
  },
  {
    name: 'damaged-member-barred',
    without: 'using a damaged member if there is no other',
    options: (options) => withOnlyPageDamage(options, 'last-resort'),
    decide: seenAs((kornak) => (isDamaged({ kornak }) ? { unfit: 'failing' } : {})),
  },
  {
    name: 'damage-before-wal',
    without: 'ranking WAL above damage: a member passes over the higher votes of damaged ones',
    options: (options) => ({
      ...contested(options, { 'machine-crash': 4, 'lease-revoked': 2, 'link-cut': 6 }),
      isSynchronous: false,
      pageDamage: 'random',
    }),
    decide: ofStandbys((view, { timeline, receivedLsn: lsn }) => {
      const position = { timeline, lsn };
      const damaged = new Set(view.members.filter(({ data }) => isDamaged(data)).map(({ name }) => name));
      const votes = view.votes.map((vote) =>
        damaged.has(vote.name) && comparePositions(vote.position, position) > 0 ? { ...vote, position } : vote,
      );
      return { ...view, votes };
    }),
  },
];
