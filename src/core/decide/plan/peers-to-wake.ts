import type { PeerAddress } from '../../model/plan.ts';
import { whomToFollow } from '../../topology/whom-to-follow.ts';
import type { Context } from '../context/context.ts';

/**
 * The Patroni members that will stream from this one, in the cycle after its promotion. They may otherwise sleep for 2 s before they
 * follow. A Kornak member needs no request, because every change of the leader key starts a cycle.
 */
export function peersToWake({ obs: { ended }, held, topology, me }: Context): readonly PeerAddress[] {
  if (held === undefined || ended?.job.kind !== 'promote' || ended.outcome.kind !== 'done') return [];
  return topology.members.flatMap(({ name, data: { kornak, apiUrl } }) =>
    kornak === undefined && apiUrl !== undefined && whomToFollow(topology, name) === me ? [{ name, apiUrl }] : [],
  );
}
