import type { Observation } from '../../src/core/model/observation.ts';
import type { Options } from '../options.ts';
import type { Mutant } from './mutant.ts';
import { withTxn } from './renewal-txn.ts';

function losingStandbys(options: Options): Options {
  return { ...options, isSynchronous: true, isStrict: false, requiresStandby: true, losesStandbysEveryMs: 30_000 };
}

const permissionKept: Mutant = {
  name: 'permission-kept',
  without: 'the deletion of the permission to go on alone when a standby becomes synchronous',
  options: losingStandbys,
  store: (store) =>
    withTxn(store, (txn, budgetMs) => {
      const success = txn.success.filter((each) => each.kind !== 'delete' || !each.key.endsWith('kornak/alone'));
      return store.txn({ ...txn, success }, { budgetMs });
    }),
};

const emptySyncPermits: Mutant = {
  name: 'empty-sync-permits',
  without: 'the stored permission to go on alone, for which a /sync without standbys stands in',
  options: losingStandbys,
  decide: (decide) => (observation, memory) => decide(permittedIfEmpty(observation), memory),
};

function permittedIfEmpty(seen: Observation): Observation {
  const { cluster, self } = seen;
  if (cluster.kind !== 'seen' || cluster.value.sync.value.voters.length > 0) return seen;
  const alone = { value: { member: self.name, reason: 'operator' }, revision: cluster.value.sync.revision };
  return { ...seen, cluster: { ...cluster, value: { ...cluster.value, alone } } };
}

export const ALONE_MUTANTS: readonly Mutant[] = [permissionKept, emptySyncPermits];
