import type { Sender } from '../../src/core/model/local-postgres.ts';
import { NO_LAG } from '../../src/core/model/memory/sync.ts';
import type { Observation } from '../../src/core/model/observation.ts';
import type { Lsn } from '../../src/core/model/lsn.ts';
import { withOnlyGrayFault } from '../fault/gray-links.ts';
import type { Mutant } from './mutant.ts';

function withSenders(observation: Observation, change: (sender: Sender, flushLsn: Lsn) => Sender): Observation {
  const { postgres } = observation;
  if (postgres.sql.kind !== 'seen' || postgres.sql.value.kind !== 'primary') return observation;
  const { value } = postgres.sql;
  const senders = value.senders.map((sender) => change(sender, value.flushLsn));
  return { ...observation, postgres: { ...postgres, sql: { ...postgres.sql, value: { ...value, senders } } } };
}

export const GRAY_MUTANTS: readonly Mutant[] = [
  {
    name: 'stalled-standby-kept',
    without: 'the replacement of a synchronous standby that confirms no WAL while its agent answers',
    options: (options) => ({ ...withOnlyGrayFault(options, 'standby-loses-wal'), isQuorum: false }),
    decide: (decide) => (observation, memory) => decide(observation, { ...memory, lagWatch: NO_LAG }),
  },
  {
    name: 'slow-standby-kept',
    without: 'the record of how often each standby was late',
    options: (options) => ({ ...withOnlyGrayFault(options, 'standby-slow'), isQuorum: false }),
    decide: (decide) => (observation, memory) =>
      decide(observation, { ...memory, lagWatch: { ...memory.lagWatch, late: [] } }),
  },
  {
    name: 'replacement-unproven',
    without: 'the requirement that the replacement of a slow standby was never late itself',
    options: (options) => ({ ...withOnlyGrayFault(options, 'all-slow'), isQuorum: false }),
    decide: (decide) => (observation, memory) => {
      const late = memory.lagWatch.late.filter(({ name }) => memory.votingStandbys.includes(name));
      return decide(observation, { ...memory, lagWatch: { ...memory.lagWatch, late } });
    },
  },
  {
    name: 'broken-link-unseen',
    without: "the check of the primary's network link",
    options: (options) => withOnlyGrayFault(options, 'primary-loses-wal'),
    decide: (decide) => (observation, memory) =>
      decide(
        withSenders(observation, (sender) => ({ ...sender, retransmissions: 0 })),
        memory,
      ),
  },
  {
    name: 'link-blamed-for-disks',
    without: 'TCP retransmissions as evidence: any WAL that is not confirmed counts as lost by the network',
    options: (options) => withOnlyGrayFault(options, 'standby-disks-stall'),
    decide: (decide) => (observation, memory) => {
      const blame = (sender: Sender, flushLsn: Lsn): Sender =>
        sender.flushLsn === flushLsn ? sender : { ...sender, retransmissions: observation.nowMs };
      return decide(withSenders(observation, blame), memory);
    },
  },
  {
    name: 'successor-resigns-too',
    without: 'the rule that a leader does not resign over its link before its predecessor has rejoined',
    options: (options) => ({ ...withOnlyGrayFault(options, 'all-lose-wal'), memberCount: 5 }),
    decide: (decide) => (observation, memory) =>
      decide(observation, { ...memory, link: { ...memory.link, predecessor: undefined } }),
  },
];
