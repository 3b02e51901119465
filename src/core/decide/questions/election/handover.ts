// When a change of leader may skip steps of the election (docs/adr/0035-direct-handover.md).
import { rememberedOf } from '../../../election/remembered.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';

/** With a Patroni member in the cluster, every change of leader is a full election. */
export function allowsHandover({ view, paused, config }: Context): boolean {
  if (view === undefined || paused || config.standbyCluster !== undefined) return false;
  return view.members.every(({ data }) => data.kornak !== undefined);
}

/** This member saw the latest term end, and its leader released the lock or has reported that PostgreSQL is stopped. */
export function isHandedOver(ctx: Context): boolean {
  const { vacancy } = ctx.obs;
  if (ctx.leader !== undefined || vacancy?.manner !== 'released') return false;
  return allowsHandover(ctx) && vacancy.previous?.term === ctx.view?.term.revision;
}

/** The last primary has shut down and deleted /failsafe, so no leader relies on a grant from before this agent started. */
export function areOldGrantsVoid(ctx: Context): boolean {
  const { view } = ctx;
  return view?.failsafe.revision === 0 && isHandedOver(ctx) && rememberedOf(view)?.final === true;
}

/** How much longer work that does not help the successor is put off. `sinceMs` is the start of the current phase. */
export function deferralMs({ nowMs }: Context, sinceMs: number | undefined): number {
  return sinceMs === undefined ? 0 : Math.max(0, sinceMs + LIMITS.successorFirstMs - nowMs);
}
