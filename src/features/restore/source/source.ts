import type { ArchiveMove } from '../archive-move.ts';
import type { Catalog, CatalogBackup, Tablespace } from '../plan/catalog.ts';

/** Where the files of a backup go. The directories exist and are empty. */
export interface Destination {
  readonly dataDir: string;
  readonly tablespaces: readonly Tablespace[];
  readonly onProgress: (fraction: number) => void;
  readonly signal: AbortSignal;
}

/** Backups with their WAL archive. A source is only read. */
export interface BackupSource {
  /** For the plan, such as `pgBackRest repository /backup`. */
  readonly description: string;
  /** This cluster is configured to archive its own WAL here. */
  readonly isOwnArchive: boolean;
  /** Where the cluster must archive once it has this source's data. */
  readonly archiveMoves?: readonly ArchiveMove[];
  /** Why a repository, or a part of one, is left out. */
  readonly notes?: readonly string[];
  /** Without `timeline`, it may list only enough WAL to show which timeline is the newest. */
  catalog(timeline?: number): Promise<Catalog>;
  tablespaces(backup: CatalogBackup): Promise<readonly Tablespace[]>;
  extract(backup: CatalogBackup, to: Destination): Promise<void>;
  /** A value for `restore_command`. It contains no secrets. The WAL before `lastSegment` is known to exist. */
  restoreCommand(dataDir: string, lastSegment?: string): string | Promise<string>;
}
