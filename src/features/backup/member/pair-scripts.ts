// The archive_command and restore_command for two repositories. Each repository has its own pgBackRest processes.
import type { BackupSettings } from '../../../config/features/backup.ts';
import { shellFile } from '../../../system/shell-file.ts';

/** Exists while a repository receives no WAL. It holds the name of the first file that was left out. */
export const SUSPENDED = 'archive-suspended';

/** An empty file that makes archive_command suspend a repository as soon as it lacks a segment that the other one has. */
export const SUSPENSION_DUE = 'archive-suspension-due';

/** A repository must be suspended before archive_queue_max drops WAL for both. */
export function backlogLimit({ backlogMaxBytes, queueMaxBytes }: BackupSettings): number {
  return Math.min(
    Number.MAX_SAFE_INTEGER,
    ...[backlogMaxBytes, Math.floor(queueMaxBytes / 2)].filter((bytes) => bytes > 0),
  );
}

export function archivePairScript(dir: string, stanza: string, limitBytes: number): string {
  return shellFile('features/backup/member/archive-pair.sh', {
    DIR: dir,
    STANZA: stanza,
    BACKLOG_MAX_BYTES: limitBytes,
  });
}

export function restorePairScript(dir: string, dataDir: string): string {
  return shellFile('features/backup/member/restore-pair.sh', { DIR: dir, DATA_DIR: dataDir });
}
