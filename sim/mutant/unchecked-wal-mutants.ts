import { known } from '../../src/core/model/seen.ts';
import { withDivergedMember } from '../fault/diverged-members.ts';
import { withPostgres } from './altered-observation.ts';
import type { Mutant } from './mutant.ts';

const followedWhileReplaying: Mutant = {
  name: 'followed-while-replaying',
  without: 'waiting for the end of the local WAL before a standby on an older timeline follows the leader',
  options: (options) => withDivergedMember(options, 'former-primary'),
  decide: (decide) => (observation, memory) => {
    const { sql } = observation.postgres;
    const view = known(observation.cluster);
    const timeline = view?.members.find(({ name }) => name === view.leader?.name)?.data.timeline;
    if (sql.kind !== 'seen' || sql.value.kind !== 'standby' || sql.value.replayedAll || timeline === undefined)
      return decide(observation, memory);
    return decide(withPostgres(observation, { sql: { ...sql, value: { ...sql.value, timeline } } }), memory);
  },
};

const startedWithUpstream: Mutant = {
  name: 'started-with-upstream',
  without: 'starting a standby on an older timeline without an upstream',
  options: (options) => withDivergedMember(options, 'voter'),
  decide: (decide) => (observation, memory) =>
    decide(observation, { ...memory, stuckStartTerm: known(observation.cluster)?.leader?.term }),
};

const unsentWalCounted: Mutant = {
  name: 'unsent-wal-counted',
  without: 'passing over a standby that reports more WAL than it was sent',
  options: (options) => withDivergedMember(options, 'unattended'),
  decide: (decide) => (observation, memory) => {
    const { sql } = observation.postgres;
    if (sql.kind !== 'seen') return decide(observation, memory);
    const senders = sql.value.senders.map((sender) => ({ ...sender, sentLsn: undefined }));
    return decide(withPostgres(observation, { sql: { ...sql, value: { ...sql.value, senders } } }), memory);
  },
};

export const UNCHECKED_WAL_MUTANTS: readonly Mutant[] = [followedWhileReplaying, startedWithUpstream, unsentWalCounted];
