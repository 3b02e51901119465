import { isSame, type QuorumOp, type QuorumState, union } from './quorum-state.ts';

/** Removes operations that would change nothing. */
function changes(ops: readonly QuorumOp[], state: QuorumState): QuorumOp[] {
  return ops.filter((op) =>
    op.kind === 'names'
      ? op.count !== state.count || !isSame(op.names, state.names)
      : op.leader !== state.leader || op.quorum !== state.quorum || !isSame(op.voters, state.voters),
  );
}

/**
 * Reaches any target from any state in three steps. First /sync lists every standby, with a quorum large enough for
 * both the old and the new setting. Then the setting changes. Once a standby has all earlier commits, /sync gets its
 * final value.
 */
export function universalPath(state: QuorumState): readonly QuorumOp[] {
  const { me, names, active, confirmed } = state;
  const count = Math.min(state.count, names.size);
  const wanted = Math.min(state.wanted, active.size);
  const nobody: QuorumOp = { kind: 'voters', leader: me, quorum: 0, voters: new Set() };
  const target: QuorumOp = { kind: 'names', count: wanted, names: active };
  if (wanted === 0) return changes([nobody, target], state);
  if (isSame(names, active) && count === wanted && state.leader === me) {
    if (confirmed === 0) return [];
    const quorum = active.size - Math.min(wanted, confirmed);
    return changes([{ kind: 'voters', leader: me, quorum, voters: active }], state);
  }
  const all = union(union(state.voters, new Set([state.leader])), union(names, active));
  all.delete(me);
  const quorum = all.size - Math.min(count, wanted);
  const everybody: QuorumOp = quorum < all.size ? { kind: 'voters', leader: me, quorum, voters: all } : nobody;
  return changes([everybody, target], state);
}
