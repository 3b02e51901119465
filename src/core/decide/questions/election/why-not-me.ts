import { compareRanked, precedence } from '../../../election/order.ts';
import { failoverPriority, isNeverLeader } from '../../../model/tags.ts';
import type { Context } from '../../context/context.ts';

/** Why another member won the election in which this one voted, in Patroni's words. Undefined if that is not known. */
export function whyNotMe({ view, leader, mem, obs, me }: Context): string | undefined {
  if (isNeverLeader(obs.self.tags)) return 'following a different leader because I am not allowed to promote';
  const record = view?.term.value;
  if (record?.from === undefined || record.name !== leader?.name || mem.vote === undefined) return undefined;
  const winner = { name: record.name, position: record.from, priority: record.priority ?? 1 };
  const own = { name: me, position: mem.vote.position, priority: failoverPriority(obs.self.tags) };
  return compareRanked(winner, own) < 0 ? precedence(winner, own) : undefined;
}
