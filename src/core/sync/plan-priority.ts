import { leastQuorum } from './sync-snapshot.ts';
import { markMove } from './in-effect.ts';
import { settingMove } from './setting-move.ts';
import type { SyncMove, SyncContext } from './sync-move.ts';
import { formatSyncNames } from './sync-names.ts';

function isSame(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((name) => b.includes(name));
}

/**
 * Voters that commits keep waiting for. Without a quorum any one of them can be promoted, so each must have every
 * commit.
 */
function keptVoters({ snapshot }: SyncContext, chosen: readonly string[]): readonly string[] {
  const { sync, names, me } = snapshot;
  if (sync.leader !== me) return [];
  const kept = sync.voters.filter((name) => chosen.includes(name) && names.names.includes(name));
  return leastQuorum(kept, snapshot) === 0 ? kept : [];
}

/** The best standbys, and until all of them are in /sync, the voters that they replace. */
function chosenNow({ input, snapshot: { sync }, active, retained }: SyncContext): readonly string[] {
  const best = active.slice(0, Math.max(1, input.count));
  return best.every((name) => sync.voters.includes(name)) ? best : [...new Set([...best, ...retained])];
}

/** Priority mode: commits wait for all chosen standbys, and any of them may be promoted. */
export function planPriority(context: SyncContext): SyncMove | undefined {
  const { snapshot } = context;
  const { me, sync } = snapshot;
  const chosen = chosenNow(context).toSorted();
  const kept = keptVoters(context, chosen);
  const setting = settingMove(context, { names: chosen, count: chosen.length }, formatSyncNames(chosen));

  // I6: a standby leaves /sync before commits stop waiting for it. In the other order it could be elected without the
  // commits in between.
  if (!isSame(kept, sync.voters) || sync.quorum !== 0 || sync.leader !== me) {
    const gone = sync.voters.filter((name) => !kept.includes(name)).join(', ') || sync.leader;
    const writeSync = { leader: me, voters: kept, quorum: 0 };
    return { why: `${gone} is no longer a synchronous standby`, writeSync, ...setting.now };
  }
  if (setting.wait !== undefined) return { why: setting.wait };
  if (setting.now !== undefined)
    return { why: `setting synchronous_standby_names to ${chosen.join(', ') || 'none'}`, ...setting.now };
  const joining = chosen.filter((name) => !kept.includes(name));
  return joining.length === 0 ? undefined : admit(context, joining);
}

/** The setting is written. A standby that has flushed a mark taken under that setting has every acknowledged commit. */
function admit(context: SyncContext, joining: readonly string[]): SyncMove {
  const { snapshot } = context;
  const { me, sync, holders } = snapshot;
  const mark = markMove(context);
  if (mark !== undefined) return mark;
  // I6: the mark is the WAL position taken once the setting was in effect. A standby before it may lack commits that
  // did not wait for it, and in /sync it could be elected without them.
  const passed = joining.filter((name) => holders?.has(name) === true);
  if (passed.length === 0) return { why: `waiting for ${joining.join(', ')} to catch up` };
  const voters = [...sync.voters, ...passed].toSorted();
  return {
    why: `${passed.join(', ')} caught up with every acknowledged commit`,
    writeSync: { leader: me, voters, quorum: 0 },
  };
}
