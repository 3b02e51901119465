import { isBroken, safeSync } from './footing.ts';
import type { SyncMove, SyncContext } from './sync-move.ts';
import { settingMove } from './setting-move.ts';
import { formatAnyOf, formatPlaceholder, formatSyncNames, isSameName } from './sync-names.ts';

const HELD = 'No active replication connections from Patroni members and synchronous_mode_strict is requested';

/**
 * Strict mode without a standby: commits wait for those who were voters last, who therefore stay electable; for nobody's
 * acknowledgement if there were none. undefined: not the case.
 */
export function strictHold(scene: SyncContext): SyncMove | undefined {
  const { input, footing, active } = scene;
  if (!input.strict || active.length > 0 || footing.sync.leader !== footing.me) return undefined;
  const { voters, quorum } = footing.sync;
  if (isBroken(footing)) {
    const writeSync = safeSync({ voters, quorum }, footing);
    return { why: 'commits do not wait for the voters', ...(writeSync === undefined ? {} : { writeSync }) };
  }
  const staying = voters.filter((name) => ![...input.leaving].some((each) => isSameName(each, name)));
  if (staying.length < voters.length) {
    const writeSync = safeSync({ voters: staying, quorum }, footing) ?? { leader: footing.me, voters: [], quorum: 0 };
    return { why: 'a synchronous standby must be rewound or cloned', writeSync };
  }
  const isQuorum = input.mode === 'quorum' || quorum > 0;
  const count = Math.max(1, voters.length - quorum);
  const names = isQuorum ? formatAnyOf(voters, count) : formatSyncNames(voters);
  const setting = settingMove(scene, { names: voters, count }, names ?? formatPlaceholder(isQuorum));
  return { why: setting.wait === undefined ? HELD : `${HELD}; ${setting.wait}`, ...setting.now, holds: true };
}
