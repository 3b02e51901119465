// Finds a stanza in a bucket, as it is now or as the bucket's object versions show it at an earlier time.
// A restore from earlier versions moves the archive to a new subdirectory, so a bucket can have the stanza several times.
import { basename } from 'node:path';
import { subdirectoryTimeMs, withSubdirectory } from '../../../config/features/backup-repository.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { query, readInfo } from './catalog.ts';
import { isForbidden } from './failure.ts';
import { type Repository, writtenBucketPath } from './repository.ts';
import { checkProgram, isAtLeast } from './run.ts';

export interface LocatedRepository extends Repository {
  readonly subdirectory?: string | undefined;
  /** Warnings for the plan of a restore. */
  readonly notes?: readonly string[];
}

/**
 * Returns the repository with options that select the place which the cluster used last, as of `time` (ISO 8601 in UTC) or now.
 * Storage other than a bucket is returned unchanged. Throws KornakError if the bucket cannot be read, or had no stanza at `time`.
 */
export async function locateInBucket(
  repository: Repository,
  time: string | undefined,
  deadline: Deadline,
): Promise<LocatedRepository> {
  const path = await writtenBucketPath(repository.dir);
  if (path === undefined) return repository;
  const timeText = time && `${time.slice(0, 19).replace('T', ' ')}+00`;
  if (time !== undefined) await assertReadsVersions(repository, time, deadline);
  const placeOf = (subdirectory?: string): LocatedRepository => ({
    ...repository,
    subdirectory,
    location: `${withSubdirectory(repository.location, subdirectory)}${timeText ? ` as of ${timeText}` : ''}`,
    options: [
      ...(repository.options ?? []),
      `--repo1-path=${withSubdirectory(path, subdirectory)}`,
      ...(timeText ? ['--repo=1', `--repo-target-time=${timeText}`] : []),
    ],
  });
  const top = placeOf();
  const listing = await query(top, {
    command: 'repo-ls',
    args: ['--filter=^restored-', '--sort=desc'],
    deadline,
  }).catch((error: unknown) => {
    const isDenied = error instanceof KornakError && isForbidden(error.problem);
    const hasMoved = subdirectoryTimeMs(basename(path)) !== undefined;
    if (!isDenied || hasMoved || time !== undefined) throw error;
  });
  // A key may be limited to pgBackRest's own directories. If it has no access at all, the next read reports that.
  if (listing === undefined) return { ...top, notes: [unsearchedNote(top)] };
  const names = listing.split('\n').filter((name) => subdirectoryTimeMs(name) !== undefined);
  if (time === undefined && names.length === 0) return top;
  const found = await lastUsed([...names.map(placeOf), top], deadline);
  if (found !== undefined || time === undefined) return found ?? top;
  throw new KornakError(BACKUP_ERRORS.noStanzaThen({ repository: top.location, stanza: top.stanza }));
}

function unsearchedNote({ location }: Repository): string {
  return `The key may not list ${location}. If this cluster was ever restored with --repo-time, allow that first: its later commits are in a subdirectory, and would be missing.`;
}

async function assertReadsVersions(repository: Repository, time: string, deadline: Deadline): Promise<void> {
  if (Date.parse(time) > Date.now())
    throw new KornakError(BACKUP_ERRORS.repoTimeUnusable({ reason: 'that time is in the future' }));
  const found = await checkProgram(repository, undefined, deadline);
  if (!isAtLeast(found, '2.54')) throw new KornakError(BACKUP_ERRORS.cannotReadVersions({ found }));
}

/** `places` begins with the newest. An older one wins only with a later backup, which it gets if an operator removes the setting. */
async function lastUsed(
  places: readonly LocatedRepository[],
  deadline: Deadline,
): Promise<LocatedRepository | undefined> {
  let last: { readonly place: LocatedRepository; readonly usedAtMs: number } | undefined;
  for (const place of places) {
    // The cluster may have left an older place because its files were overwritten.
    const tolerated = [BACKUP_ERRORS.noStanza.code, last && BACKUP_ERRORS.wrongPassphrase.code];
    const info = await readInfo(place, deadline).catch((error: unknown) => {
      if (!(error instanceof KornakError) || !tolerated.includes(error.problem.code)) throw error;
    });
    if (!info) continue;
    const usedAtMs = Math.max(subdirectoryTimeMs(place.subdirectory) ?? 0, info.backups.at(-1)?.startedAtMs ?? 0);
    if (last === undefined || usedAtMs > last.usedAtMs) last = { place, usedAtMs };
  }
  return last?.place;
}
