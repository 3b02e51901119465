// A running standby is a good copy even if it cannot stream, and the primary may be at fault. So while no standby streams, they
// are cloned one at a time. A member asks for its turn by publishing the repair stage `clone`, as every release does during a clone.
import { containsName, syncSetOf } from '../../../election/sync-set.ts';
import { holdsCommits } from '../../../model/alone.ts';
import type { Member } from '../../../model/cluster.ts';
import { lacksSpace, type Reclone } from '../../../model/healing.ts';
import type { CloneTurn } from '../../../model/memory/repair.ts';
import { isNeverSync } from '../../../model/sync-tags.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { streamsWithoutRepair } from '../members/streaming.ts';

/** Members that ask at the same moment see each other within this time. */
const SETTLE_MS = 2_000;
/** A member whose repair shows no progress for this long has had its turn. */
const STALLED_MS = 60_000;

export type TurnVerdict =
  | { readonly kind: 'go' }
  | { readonly kind: 'wait'; readonly why: string; readonly turn: CloneTurn };

function otherReplicas({ view, me, leader }: Context): readonly Member[] {
  return (view?.members ?? []).filter(({ name }) => name !== me && name !== leader?.name);
}

/** The member has begun its clone, or has asked at the same time and comes first by name. */
function isAhead({ name, data }: Member, me: string): boolean {
  if (data.state === 'creating replica') return true;
  return data.kornak?.healing?.rung === 'clone' && (data.state !== 'running' || name < me);
}

/** A member that was only restarting waits for those before it, and two members must never wait for each other. */
function keepsTurn({ first }: CloneTurn, member: Member, me: string): boolean {
  return member.name === first?.name && (first.hasBegun || isAhead(member, me));
}

function hasFailed({ data }: Member): boolean {
  const { rung, tries = 0, why } = data.kornak?.healing ?? {};
  return (rung === 'clone' && tries > 1) || lacksSpace(why) || data.state.endsWith('failed');
}

/** A stage of a repair can be too short for a sign of progress, so a change of the state counts too. Patroni reports no progress. */
function turnOf({ obs, nowMs }: Context, before: CloneTurn, { name, data }: Member): CloneTurn {
  const isAdvancing = obs.peers.get(name)?.isAdvancing === true;
  const isSame = before.first?.name === name && before.first.state === data.state && !isAdvancing;
  const hasBegun = data.state === 'creating replica' || (before.first?.name === name && before.first.hasBegun);
  return isSame ? before : { ...before, first: { name, state: data.state, advancedMs: nowMs, hasBegun } };
}

/** Diverged data, or a clone that has never streamed, is not worth keeping in service. */
function mayBeLastCopy({ mem }: Context, cause: Reclone['cause'], others: readonly Member[]): boolean {
  if (cause === 'refused' || mem.unprovenClones > 0) return false;
  return others.length > 0 && !others.some((member) => streamsWithoutRepair(member));
}

/**
 * The members whose clones this one must not wait for. If the primary holds commits, they are all waiting for this member, and the clone of a
 * `nosync` member would not end that. A member that leaves /sync also publishes that tag for a moment, so the tag must last.
 */
function noteNosync(ctx: Context, cause: Reclone['cause'], others: readonly Member[]): CloneTurn['nosync'] {
  const { config, obs, view, mem, nowMs } = ctx;
  const isNeeded = holdsCommits(config, view) && !isNeverSync(obs.self.tags);
  if (cause !== 'walRemoved' || !isNeeded || view === undefined) return [];
  return others
    .filter(({ name, data }) => isNeverSync(data.tags) && !containsName(syncSetOf(view), name))
    .map(({ name }) => mem.cloneTurn?.nosync.find((each) => each.name === name) ?? { name, sinceMs: nowMs });
}

/**
 * WAL that is unreadable even after it was fetched again points at the primary, and so does another member's failed clone. Such a
 * standby keeps its data until another one streams. One that lacks WAL can never catch up, so it waits only for a clone that works.
 */
export function cloneTurn(ctx: Context, cause: Reclone['cause']): TurnVerdict {
  const { mem, me, nowMs } = ctx;
  const others = otherReplicas(ctx);
  if (!mayBeLastCopy(ctx, cause, others)) return { kind: 'go' };
  const asked = { askedMs: nowMs, first: undefined, ...mem.cloneTurn, nosync: noteNosync(ctx, cause, others) };
  const isNosync = ({ name }: Member): boolean =>
    asked.nosync.some((each) => each.name === name && nowMs - each.sinceMs >= LIMITS.leavingMs + SETTLE_MS);
  const candidates = cause === 'broken' ? others : others.filter((member) => !hasFailed(member) && !isNosync(member));
  const first =
    candidates.find((member) => keepsTurn(asked, member, me)) ?? candidates.find((member) => isAhead(member, me));
  if (first === undefined) {
    const why = 'checking whether another standby is being cloned';
    return nowMs - asked.askedMs < SETTLE_MS ? { kind: 'wait', why, turn: asked } : { kind: 'go' };
  }
  const turn = turnOf(ctx, asked, first);
  if (cause !== 'broken' && nowMs - (turn.first?.advancedMs ?? nowMs) >= STALLED_MS) return { kind: 'go' };
  const why = `keeping this copy in service until ${first.name} streams; "kornakctl reinit ${me}" does not wait`;
  return { kind: 'wait', why, turn };
}
