import type { Repository } from '../../repository/pgbackrest/repository.ts';
import type { BackupEntry, BackupListing } from '../../repository/status.ts';
import { type Catalog, type Coverage, entryOf } from '../../repository/coverage.ts';
import { keepReasons } from '../../repository/marks.ts';
import { allBackupsOf, type Backup } from '../../repository/pgbackrest/info.ts';
import { damagedIn, type RepositoryState } from '../records.ts';

export function listingOf(
  repository: Repository,
  catalog: Catalog,
  { backups, restorable, gaps, uncheckedSegments }: Coverage,
  state: Partial<RepositoryState> = {},
): BackupListing {
  const { location, stanza } = repository;
  const reasons = keepReasons(allBackupsOf(catalog), Date.now());
  const keptOf = (label: string): Pick<BackupEntry, 'kept' | 'verified_at'> =>
    reasons.has(label) ? { kept: reasons.get(label), verified_at: state.kept_verified?.[label] } : {};
  const bad = new Set([...damagedIn(state), ...(catalog.deleted ?? [])]);
  const isDamaged = (backup: Backup, [oldest = '', newest = '']: readonly string[] = []): boolean =>
    [backup.label, ...backup.references].some((label) => bad.has(label)) ||
    backup.startSegment < oldest ||
    backup.stopSegment > newest;
  const earlier = (catalog.earlier ?? []).flatMap((database) =>
    database.backups.map((backup) => ({
      ...entryOf(backup),
      ...keptOf(backup.label),
      postgresql_version: database.majorVersion,
      ...(isDamaged(backup, database.archiveEnds) && { is_damaged: true }),
    })),
  );
  return {
    repository: location,
    stanza,
    encrypted: catalog.isEncrypted,
    backups: backups.map((backup) => ({ ...backup, ...keptOf(backup.label) })),
    restorable,
    gaps,
    ...(earlier.length > 0 && { before_upgrade: earlier }),
    ...(uncheckedSegments > 0 && { unchecked_segments: uncheckedSegments }),
  };
}

/** The newest backup from which recovery reaches the end of the archive. */
export function currentBackup({ restorable, gaps }: Pick<Coverage, 'restorable' | 'gaps'>): string | undefined {
  return gaps.every((gap) => gap.is_covered) ? restorable.at(-1)?.backups.at(-1) : undefined;
}
