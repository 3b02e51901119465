// Detects a primary whose own pg_hba.conf refuses every standby. It would otherwise continue alone, with no member that could
// replace it, and the same mistake usually locks the application out too. A password or a role is the same on every member, so
// only this file counts.
import type { Member } from '../../../model/cluster.ts';
import { streamRefusal } from '../../../model/fitness.ts';
import { isSameName } from '../../../sync/sync-names.ts';
import type { Context } from '../../context/context.ts';
import { answers, healthyVoters, mayAnswer, mayResign, STANDBYS_MIN, successorAmong } from './broken-link.ts';

/** A refusal that was reported before pg_hba.conf was repaired is withdrawn within this time. */
const LASTS_MS = 3_000;

export interface Lockout {
  readonly standbys: readonly string[];
  readonly successor: string;
}

/** A successor that refuses the standbys too would be no better. */
function isRefusedElsewhere({ data }: Member, me: string): boolean {
  return data.kornak?.refusedLogins?.some(({ purpose, server }) => purpose === 'replication' && server !== me) === true;
}

/** Defined while no member streams from this primary, at least two report that it refuses them, and one of those could take over. */
export function lockout(ctx: Context): Lockout | undefined {
  const { held, primary, view, me } = ctx;
  if (held === undefined || primary === undefined || view === undefined) return undefined;
  const refused = view.members.filter(
    ({ data }) => data.state === 'running' && streamRefusal(data.kornak?.refusedLogins, me)?.cause === 'hba',
  );
  if (refused.length < STANDBYS_MIN || refused.some((member) => isRefusedElsewhere(member, me))) return undefined;
  const isConnected = ({ name }: Member): boolean => primary.senders.some((sender) => isSameName(sender.name, name));
  if (view.members.some((member) => isConnected(member)) || !mayResign(ctx, primary, view)) return undefined;
  const voters = healthyVoters(view).filter((member) => refused.includes(member) && mayAnswer(ctx, member.name));
  const successor = successorAmong(ctx, view, voters);
  return successor === undefined ? undefined : { successor, standbys: refused.map(({ name }) => name) };
}

export function lastingLockout(ctx: Context): Lockout | undefined {
  const { mem, nowMs } = ctx;
  const found = nowMs - (mem.lockedOutMs ?? nowMs) >= LASTS_MS ? lockout(ctx) : undefined;
  return found !== undefined && answers(ctx, found.successor) ? found : undefined;
}
