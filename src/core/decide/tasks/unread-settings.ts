import type { Memory } from '../../model/memory.ts';
import type { SyncWatch } from '../../model/memory/sync.ts';
import type { SyncMove } from '../../sync/sync-move.ts';
import { LIMITS } from '../context/limits.ts';
import type { EventDraft } from '../context/ruling.ts';

type Unread = SyncWatch['unread'];

/** Tracks how long the same process has not reloaded the setting. Undefined if all have, or if it does not matter. */
export function noteUnread(move: SyncMove | undefined, { syncWatch: { unread } }: Memory, nowMs: number): Unread {
  if (move?.isUnread !== true) return undefined;
  const sinceMs = unread?.why === move.why ? unread.sinceMs : nowMs;
  return { why: move.why, sinceMs, isReported: nowMs - sinceMs >= LIMITS.unreadMs };
}

/** Reported once, so that an operator can find the process that keeps standbys from becoming synchronous. */
export function unreadEvents(now: Unread, { syncWatch: { unread } }: Memory): readonly EventDraft[] {
  const isNothingNew = now?.isReported !== true || (unread?.isReported === true && unread.why === now.why);
  return isNothingNew ? [] : [{ kind: 'sync.blocked', text: now.why }];
}
