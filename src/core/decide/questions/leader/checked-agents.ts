// Whose agents the leader checks in quorum mode, where an election needs their votes.
import type { PeerAddress } from '../../../model/plan.ts';
import type { Context } from '../../context/context.ts';
import { hasAutomaticElections } from '../election/revocable.ts';
import { runningOthers } from '../members/sync-standbys.ts';

/** Empty if no standby could be spared. Patroni's members are not checked, because they do not vote. */
export function agentsToCheck(ctx: Context): readonly PeerAddress[] {
  const { held, primary, config } = ctx;
  if (held === undefined || primary === undefined || config.synchronousMode !== 'quorum' || !hasAutomaticElections(ctx))
    return [];
  const standbys = runningOthers(ctx);
  if (standbys.length <= config.synchronousNodeCount) return [];
  return standbys.flatMap(({ name, data: { apiUrl, kornak } }) =>
    apiUrl === undefined || kornak === undefined ? [] : [{ name, apiUrl }],
  );
}
