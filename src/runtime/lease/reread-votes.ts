// A renewal says nothing about the votes, and after an outage the watch may not have delivered them yet. So a suspended primary
// reads them before rule F02 may resume it.
import type { Keys } from '../../core/layout/keys.ts';
import { known } from '../../core/model/seen.ts';
import { BUDGETS } from '../budgets.ts';
import type { Mirror } from '../cluster/mirror.ts';
import type { Transactor } from '../cluster/transactor.ts';
import type { LeaseKeeper } from './lease-keeper.ts';
import type { Suspension } from './suspension.ts';

export interface VoteSources {
  readonly keys: Keys;
  readonly mirror: Mirror;
  readonly transactor: Transactor;
  readonly keeper: LeaseKeeper;
  readonly suspension: Suspension;
}

/** Whether the mirror now has the votes from after a renewal during the suspension. While renewals fail, it does not delay the loop. */
export async function rereadVotes({ keys, mirror, transactor, keeper, suspension }: VoteSources): Promise<boolean> {
  const sinceMs = suspension.sinceMs();
  if (sinceMs === undefined) return false;
  const lease = keeper.state();
  const view = known(mirror.view());
  if (view === undefined || lease.kind !== 'held' || lease.failingSinceMs !== undefined) return false;
  if ((lease.confirmedMs ?? -Infinity) <= sinceMs) return false;
  // /sync may spell a name in another case, and a voter's member key may not have arrived yet.
  const names = new Set([...view.sync.value.voters, ...view.members.map(({ name }) => name)]);
  const votes = [...names].map((name) => keys.vote(name));
  return (await transactor.read([keys.leader, keys.sync, ...votes], BUDGETS.range)) !== undefined;
}
