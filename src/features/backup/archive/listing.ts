import type { Repository } from '../../repository/pgbackrest/repository.ts';
import type { BackupListing } from '../../repository/status.ts';
import { type Catalog, type Coverage, entryOf } from '../../repository/coverage.ts';

export function listingOf(
  repository: Repository,
  catalog: Catalog,
  { backups, restorable, gaps, uncheckedSegments }: Coverage,
): BackupListing {
  const { location, stanza } = repository;
  const earlier = (catalog.earlier ?? []).flatMap((database) =>
    database.backups.map((backup) => ({ ...entryOf(backup), postgresql_version: database.majorVersion })),
  );
  return {
    repository: location,
    stanza,
    encrypted: catalog.isEncrypted,
    backups,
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
