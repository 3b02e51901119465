import type { KeyValue } from '../../ports/store.ts';
import type { KeyChange } from './key-map.ts';

/** Fields of a member key that change constantly and affect no decision. */
const POSITIONS = /"(?:xlog_location|receive_lsn|replay_lsn|wal_free_mib)": ?\d+/g;

export interface WatchedKeys {
  /** Any change to these keys may affect a decision. */
  readonly exact: ReadonlySet<string>;
  readonly memberPrefix: string;
  /** Votes and maintenance markers: every change counts. */
  readonly ownPrefixes: readonly string[];
  /** This agent's own member key. */
  readonly ownMember: string;
}

function withoutPositions(member: KeyValue | undefined): string | undefined {
  return member?.value.replace(POSITIONS, '');
}

function matters(change: KeyChange, keys: WatchedKeys): boolean {
  const { key, before, after } = change;
  if (keys.exact.has(key)) return true;
  if (keys.ownPrefixes.some((prefix) => key.startsWith(prefix))) return true;
  if (!key.startsWith(keys.memberPrefix) || key === keys.ownMember) return false;
  return withoutPositions(before) !== withoutPositions(after);
}

/** Describes the first change that requires a new decision, as the reason for waking the loop. */
export function reasonToWake(changes: readonly KeyChange[], keys: WatchedKeys): string | undefined {
  const change = changes.find((one) => matters(one, keys));
  if (change === undefined) return undefined;
  const what = change.after === undefined ? 'deleted' : change.before === undefined ? 'created' : 'changed';
  return `${change.key} ${what}`;
}
