// Shortens a change of leader (docs/adr/0035-direct-handover.md). If none of these rules matches, the election runs in full.
import { containsName, unionOf } from '../../election/union.ts';
import type { ClusterView } from '../../model/cluster.ts';
import type { Context, Rule, Ruling } from '../context/context.ts';
import { deferralMs, isHandedOver } from '../questions/election/handover.ts';
import { vacant } from '../questions/election/vacant.ts';
import { ownVote } from '../rules/election/vote.ts';

/** A requested candidate needs other votes only for a quorum, and votes from outside /sync are never counted. */
function isVoteNeeded(view: ClusterView, me: string): boolean {
  const candidate = view.failover.value?.candidate;
  if (candidate !== undefined) return candidate === me || view.sync.value.quorum > 0;
  const union = unionOf(view);
  return union.length === 0 || containsName(union, me);
}

/** A member that has not voted can follow the successor with one reload, and without a write to etcd. */
function leaveToSuccessor(ctx: Context): Ruling | undefined {
  const it = isHandedOver(ctx) ? vacant(ctx) : undefined;
  if (it === undefined || it.standby.receiver?.status === 'streaming' || isVoteNeeded(it.view, ctx.me))
    return undefined;
  const wakeInMs = deferralMs(ctx, it.sinceMs);
  if (wakeInMs === 0) return undefined;
  return { why: 'the leader lock was released; waiting for the successor to acquire it', level: 'DEBUG', wakeInMs };
}

/**
 * Runs the rest of the election as if this member had voted. If it wins, the vote need not be written: the takeover would
 * delete it again. Revision 0 makes the transaction check that there is none.
 */
function acquireDirectly(ctx: Context, laterRules: () => readonly Rule[]): Ruling | undefined {
  const { view, obs, me } = ctx;
  const it = isHandedOver(ctx) ? vacant(ctx) : undefined;
  if (view === undefined || it === undefined || obs.undone === 'takeKey') return undefined;
  if (obs.unsettled.has('vote') || view.votes.some(({ name }) => name === me)) return undefined;
  const voted = { ...ctx, view: { ...view, votes: [...view.votes, { ...ownVote(it), name: me, revision: 0 }] } };
  for (const rule of laterRules()) {
    const ruling = rule.match(voted);
    if (ruling !== undefined) return ruling.steps?.[0]?.kind === 'takeKey' ? ruling : undefined;
  }
  return undefined;
}

/** `rulesAfter` returns the rules that rank below the given one. */
export function handoverRules(rulesAfter: (id: Rule['id']) => readonly Rule[]): readonly Rule[] {
  return [
    { id: 'V08', title: 'leave a released lock to the successor without voting', match: leaveToSuccessor },
    {
      id: 'V28',
      title: 'acquire a released lock directly if no further vote is needed',
      match: (ctx) => acquireDirectly(ctx, () => rulesAfter('V28')),
    },
  ];
}
