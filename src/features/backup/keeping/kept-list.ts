// The list of kept backups in etcd. A mark vanishes with its backup, so only this list can show the loss. Pure.
import { firstFew } from '../../../core/basics/first-few.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import type { Problem } from '../../../errors/problem.ts';
import { currentMarks, endMs, lastUntil, type Marked, reasonsText } from '../../repository/marks.ts';
import type { BackupListing } from '../../repository/status.ts';

export type KeptList = readonly {
  readonly label: string;
  readonly reasons: string;
  readonly until: string | null;
  readonly revision: number;
}[];

const LOSSES_NAMED = 5;

function revisionOf({ keeping }: Marked): number {
  return typeof keeping === 'object' ? (keeping.revision ?? 0) : -1;
}

/** The entries whose backup or annotation is gone, or has reverted. A release leaves an annotation without marks, so it is no loss. */
function lostIn(kept: KeptList, backups: readonly Marked[], nowMs: number): KeptList {
  const revisions = new Map(backups.map((backup) => [backup.label, revisionOf(backup)]));
  return kept.filter((entry) => endMs(entry) > nowMs && (revisions.get(entry.label) ?? -1) < entry.revision);
}

export function nextKeptList(kept: KeptList, backups: readonly Marked[], nowMs: number): KeptList {
  const present = backups.flatMap((backup) => {
    const marks = currentMarks(backup, nowMs);
    return marks.length === 0
      ? []
      : [{ label: backup.label, reasons: reasonsText(marks), until: lastUntil(marks), revision: revisionOf(backup) }];
  });
  const lost = lostIn(kept, backups, nowMs);
  return [...lost, ...present.filter(({ label }) => !lost.some((entry) => entry.label === label))];
}

/** Why nothing may expire. A vanished backup may lack only its manifest, and an expiry would delete its other files and its WAL. */
export function expiryObstacle(kept: KeptList, backups: readonly Marked[], nowMs: number): Problem | undefined {
  const [lost] = lostIn(kept, backups, nowMs);
  const gone = lost && BACKUP_ERRORS.keptLost({ detail: `${lost.label} (${lost.reasons}) is gone` });
  return marksProblem(kept, backups, nowMs) ?? gone;
}

/** pgBackRest drops the annotations of a backup whose manifest it misses, even for a moment. */
export function marksProblem(kept: KeptList, backups: readonly Marked[], nowMs: number): Problem | undefined {
  const lost = new Set(lostIn(kept, backups, nowMs).map(({ label }) => label));
  const found = backups.find(({ label, keeping }) => keeping === 'unreadable' || lost.has(label));
  return found && BACKUP_ERRORS.marksUnreadable({ label: found.label });
}

export function lossProblem(kept: KeptList, listing: BackupListing, nowMs: number): Problem | undefined {
  const states = new Map<string, string>([
    ...(listing.before_upgrade ?? []).map(({ label, is_damaged: isBad }) => [label, isBad ? 'damaged' : 'ok'] as const),
    ...listing.backups.map(({ label, state }) => [label, state] as const),
  ]);
  const texts: Readonly<Record<string, string>> = {
    gone: 'is gone',
    damaged: 'is damaged',
    missing_wal: 'lacks its WAL',
  };
  const losses = kept.flatMap((entry) => {
    const text = texts[states.get(entry.label) ?? 'gone'];
    return text === undefined || endMs(entry) <= nowMs ? [] : [`${entry.label} (${entry.reasons}) ${text}`];
  });
  if (losses.length === 0) return undefined;
  return BACKUP_ERRORS.keptLost({ detail: firstFew(losses, LOSSES_NAMED).join('; ') });
}
