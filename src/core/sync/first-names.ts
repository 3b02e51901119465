import type { SyncState } from '../model/cluster.ts';
import type { SynchronousMode } from '../settings/dynamic-config.ts';
import { formatAnyOf, formatPlaceholder, formatSyncNames, isSameName, parseSyncNames } from './sync-names.ts';

interface SyncMode {
  readonly mode: SynchronousMode;
  readonly strict: boolean;
}

function textOf(names: readonly string[], count: number, { mode, strict }: SyncMode): string | undefined {
  if (names.length === 0) return strict && mode !== 'off' ? formatPlaceholder(mode === 'quorum') : undefined;
  return mode === 'quorum' || count < names.length ? formatAnyOf(names, count) : formatSyncNames(names);
}

/**
 * The setting that a new term starts with. Commits wait for enough voters that every election quorum includes one of
 * them.
 */
export function namesOfNewTerm(others: readonly string[], quorum: number, manner: SyncMode): string | undefined {
  return textOf(others, Math.max(others.length - quorum, Math.min(1, others.length)), manner);
}

/**
 * The setting for a primary that restarts within its term. It must be safe for the current /sync and for any write of
 * /sync in flight, which was safe with the last setting.
 */
export function namesToRestartWith(sync: SyncState, lastSet: string | undefined, manner: SyncMode): string | undefined {
  const last = parseSyncNames(lastSet ?? '');
  const more = sync.voters.filter((voter) => !last.names.some((name) => isSameName(name, voter)));
  const names = [...last.names, ...more];
  // A previous agent set it, and its last write of /sync may require all of the standbys.
  const count = lastSet === undefined ? names.length : last.count + more.length;
  return textOf(names, Math.max(names.length - sync.quorum, count), manner);
}
