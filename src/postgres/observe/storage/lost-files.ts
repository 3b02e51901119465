// Decides from two looks at the data directory whether its files were deleted or replaced. Only a listing or a file's status that
// was read without an error counts.
import type { ControlData, LostFiles } from '../../../core/model/local-postgres.ts';
import { lsnToText } from '../../../core/model/lsn.ts';
import { ESSENTIAL_ENTRIES } from '../../disk/look.ts';
import type { DirectoryFacts, FileIdentity } from '../../disk/protocol.ts';

type Look = Pick<DirectoryFacts, 'essentials' | 'base' | 'controlFile' | 'hasBackupLabel' | 'pidFile'>;

/** Without a birth time, the file system reports the time of the last change in its place. */
export function isSameFile(before: FileIdentity | undefined, now: FileIdentity | undefined): boolean {
  if (before === undefined || now === undefined) return before === now;
  return before.inode === now.inode && (before.bornMs === before.changedMs || before.bornMs === now.bornMs);
}

function pidOf({ pidFile }: Look): string | undefined {
  return pidFile?.split('\n', 1)[0];
}

/**
 * PostgreSQL writes pg_control in place, so another file at that path is not its own. Some network file systems change inode
 * numbers by themselves, so a second sign must agree.
 */
function isReplaced(before: Look, now: Look): boolean {
  if (now.controlFile === undefined || isSameFile(before.controlFile, now.controlFile)) return false;
  return pidOf(now) !== pidOf(before) || (now.hasBackupLabel && !before.hasBackupLabel);
}

export function lacksEssentials({ essentials }: Look): boolean {
  return ESSENTIAL_ENTRIES.some((name) => essentials?.includes(name) === false);
}

export function gravityOf({ isReplaced: isOtherCopy, isOneDatabase }: LostFiles): number {
  return Number(isOtherCopy) - Number(isOneDatabase === true);
}

/** `before` was taken while the same server was running. */
export function lostBetween(before: Look, now: Look): LostFiles | undefined {
  if (isReplaced(before, now)) return { detail: 'it now holds another copy of a cluster', isReplaced: true };
  const gone = [
    ...(before.essentials ?? []).filter((name) => now.essentials?.includes(name) === false),
    ...(before.controlFile !== undefined && now.controlFile === undefined && now.essentials !== undefined
      ? ['global/pg_control']
      : []),
  ];
  if (gone.length === 0) return undefined;
  return { detail: `${gone.join(', ')} ${gone.length === 1 ? 'is' : 'are'} gone`, isReplaced: false };
}

/** For files that were gone and are back. The server would write to the old files that it has open, and read the copy. */
export function copiedBetween(before: Look, now: Look): LostFiles | undefined {
  if (before.base === undefined || now.base === undefined || isSameFile(before.base, now.base)) return undefined;
  return { detail: 'base was replaced by a copy', isReplaced: true };
}

/** Finds files that were overwritten in place: the checkpoint of a running primary only moves forward. */
export function overwrittenBetween(before: ControlData, now: ControlData): LostFiles | undefined {
  if (now.systemId !== before.systemId)
    return { detail: 'pg_control now belongs to another cluster', isReplaced: true };
  if (now.checkpointLsn >= before.checkpointLsn) return undefined;
  const [from, to] = [before, now].map(({ checkpointLsn }) => lsnToText(checkpointLsn));
  return { detail: `the checkpoint in pg_control went back from ${from} to ${to}`, isReplaced: true };
}
