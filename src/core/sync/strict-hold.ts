import { isBroken, safeSync } from './sync-snapshot.ts';
import type { SyncMove, SyncContext } from './sync-move.ts';
import { settingMove } from './setting-move.ts';
import { formatAnyOf, formatPlaceholder, formatSyncNames, isSameName } from './sync-names.ts';

const HELD = 'No active replication connections from Patroni members and synchronous_mode_strict is requested';

/**
 * Strict mode with no standby available. Commits keep waiting for the last voters, which therefore remain safe to
 * promote, or for the placeholder if there were none. undefined if this does not apply.
 */
export function strictHold(context: SyncContext): SyncMove | undefined {
  const { input, snapshot, active } = context;
  if (!input.strict || active.length > 0 || snapshot.sync.leader !== snapshot.me) return undefined;
  const { voters, quorum } = snapshot.sync;
  if (isBroken(snapshot)) {
    const writeSync = safeSync({ voters, quorum }, snapshot);
    return {
      why: 'synchronous_standby_names does not cover the standbys in /sync',
      ...(writeSync === undefined ? {} : { writeSync }),
    };
  }
  const staying = voters.filter((name) => ![...input.leaving].some((each) => isSameName(each, name)));
  if (staying.length < voters.length) {
    const writeSync = safeSync({ voters: staying, quorum }, snapshot) ?? { leader: snapshot.me, voters: [], quorum: 0 };
    return { why: 'a synchronous standby must be rewound or cloned, or its site is excluded', writeSync };
  }
  const isQuorum = input.mode === 'quorum' || quorum > 0;
  const count = Math.max(1, voters.length - quorum);
  const names = isQuorum ? formatAnyOf(voters, count) : formatSyncNames(voters);
  const setting = settingMove(context, { names: voters, count }, names ?? formatPlaceholder(isQuorum));
  return { why: setting.wait === undefined ? HELD : `${HELD}; ${setting.wait}`, ...setting.now, holds: true };
}
