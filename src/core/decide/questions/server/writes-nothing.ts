import type { Context } from '../../context/context.ts';
import { mayBecomePrimary } from '../../lease/needs-lease.ts';

/** True only when certain: no server process is left, or the server reports that it is a standby, or it was started as one. */
export function surelyWritesNothing({ obs, standby, mayWrite }: Context): boolean {
  if (mayBecomePrimary(obs)) return false;
  const { postmaster, health, data } = obs.postgres;
  if (postmaster === undefined) return health.leftovers === 0;
  return standby !== undefined || (!mayWrite && data.kind !== 'unreadable');
}
