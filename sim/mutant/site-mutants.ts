import { comparePositions } from '../../src/core/model/lsn.ts';
import { siteOf } from '../../src/core/model/sites.ts';
import { withElectionRace } from '../fault/election-races.ts';
import { withOnlySiteLosses } from '../sites.ts';
import type { Mutant } from './mutant.ts';
import { ofStandbys } from './vote-mutants.ts';

export const siteBeforeWal: Mutant = {
  name: 'site-before-wal',
  without: "ranking WAL above the site: a member in the last leader's site passes over higher votes from other sites",
  options: (options) => withElectionRace(options, 'remote-voter-ahead'),
  decide: ofStandbys((view, standby, { self }) => {
    if (self.site !== view.status.currentSite) return view;
    const own = { timeline: standby.timeline, lsn: standby.receivedLsn };
    const votes = view.votes.map((vote) =>
      siteOf(view.members, vote.name) !== self.site && comparePositions(vote.position, own) > 0
        ? { ...vote, position: own }
        : vote,
    );
    return { ...view, votes };
  }),
};

export const standbysFromAnySite: Mutant = {
  name: 'standbys-from-any-site',
  without: "synchronous_cross_site: a standby in the primary's site can acknowledge a commit alone",
  options: withOnlySiteLosses,
  decide: (decide) => (observation, memory) => {
    const { cluster } = observation;
    if (cluster.kind !== 'seen' || cluster.value.config.value === undefined) return decide(observation, memory);
    const value = { ...cluster.value.config.value, synchronousCrossSite: 'any' } as const;
    const view = { ...cluster.value, config: { ...cluster.value.config, value } };
    return decide({ ...observation, cluster: { ...cluster, value: view } }, memory);
  },
};
