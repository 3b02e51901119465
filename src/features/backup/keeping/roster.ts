// The list of kept backups in etcd. A mark vanishes with its backup, so only this list can show the loss. Pure.
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import type { Problem } from '../../../errors/problem.ts';
import { currentMarks, endMs, lastUntil, type Marked, reasonsText } from '../../repository/marks.ts';
import type { BackupListing } from '../../repository/status.ts';

export type Roster = readonly { readonly label: string; readonly reasons: string; readonly until: string | null }[];

const LOSSES_NAMED = 5;

/** The entries whose backup or annotation is gone. A release leaves an annotation without marks, so it is no loss. */
function lostIn(roster: Roster, backups: readonly Marked[], nowMs: number): Roster {
  const readable = new Set(backups.filter(({ keeping }) => typeof keeping === 'object').map(({ label }) => label));
  return roster.filter((entry) => endMs(entry) > nowMs && !readable.has(entry.label));
}

export function nextRoster(roster: Roster, backups: readonly Marked[], nowMs: number): Roster {
  const present = backups.flatMap((backup) => {
    const marks = currentMarks(backup, nowMs);
    return marks.length === 0 ? [] : [{ label: backup.label, reasons: reasonsText(marks), until: lastUntil(marks) }];
  });
  return [...lostIn(roster, backups, nowMs), ...present];
}

/** Why nothing may expire. pgBackRest drops the annotations of a backup whose manifest it misses, even for a moment. */
export function marksProblem(roster: Roster, backups: readonly Marked[], nowMs: number): Problem | undefined {
  const lost = new Set(lostIn(roster, backups, nowMs).map(({ label }) => label));
  const found = backups.find(({ label, keeping }) => keeping === 'unreadable' || lost.has(label));
  return found && BACKUP_ERRORS.marksUnreadable({ label: found.label });
}

export function lossProblem(roster: Roster, listing: BackupListing, nowMs: number): Problem | undefined {
  const states = new Map<string, string>([
    ...(listing.before_upgrade ?? []).map(({ label, is_damaged: isBad }) => [label, isBad ? 'damaged' : 'ok'] as const),
    ...listing.backups.map(({ label, state }) => [label, state] as const),
  ]);
  const texts: Readonly<Record<string, string>> = {
    gone: 'is gone',
    damaged: 'is damaged',
    missing_wal: 'lacks its WAL',
  };
  const losses = roster.flatMap((entry) => {
    const text = texts[states.get(entry.label) ?? 'gone'];
    return text === undefined || endMs(entry) <= nowMs ? [] : [`${entry.label} (${entry.reasons}) ${text}`];
  });
  if (losses.length === 0) return undefined;
  const more = losses.length > LOSSES_NAMED ? [`and ${losses.length - LOSSES_NAMED} more`] : [];
  return BACKUP_ERRORS.keptLost({ detail: [...losses.slice(0, LOSSES_NAMED), ...more].join('; ') });
}
