// Finds a stanza in a bucket, as it is now or as the bucket's object versions show it at an earlier time.
// A restore from earlier versions moves the archive to a new subdirectory, so a bucket can have the stanza several times.
import { basename } from 'node:path';
import { subdirectoryTimeMs, withSubdirectory } from '../../../config/features/backup-repository.ts';
import { isAtLeast } from '../../../core/basics/version-order.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { query, readInfo } from './catalog.ts';
import { isForbidden } from './failure.ts';
import { type Repository, writtenBucketPath } from './repository.ts';
import { checkProgram } from './run.ts';

export interface LocatedRepository extends Repository {
  readonly subdirectory?: string | undefined;
  /** Warnings for a listing, and for the plan of a restore. */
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
  if (listing === undefined) return unsearched(top, deadline);
  const names = listing.split('\n').filter((name) => subdirectoryTimeMs(name) !== undefined);
  if (time === undefined && names.length === 0) return top;
  const found = await lastUsed([...names.map(placeOf), top], deadline);
  if (found !== undefined || time === undefined) return found ?? top;
  throw new KornakError(BACKUP_ERRORS.noStanzaThen({ repository: top.location, stanza: top.stanza }));
}

/**
 * Returns the configured path with a warning, for a key that is limited to pgBackRest's own directories. Throws KornakError if that
 * path has no readable stanza. A move usually leaves it so, and callers would skip it as an empty repository.
 */
async function unsearched(top: LocatedRepository, deadline: Deadline): Promise<LocatedRepository> {
  const { location, stanza } = top;
  const note = `The key may not list ${location}. If this cluster was ever restored with --repo-time, allow that first: its later commits are in a subdirectory, and would be missing.`;
  await readInfo(top, deadline).catch((error: unknown) => {
    const problem = error instanceof KornakError ? error.problem : undefined;
    if (problem?.code === BACKUP_ERRORS.noStanza.code)
      throw new KornakError(BACKUP_ERRORS.cannotSearch({ repository: location, stanza }));
    if (problem?.code === BACKUP_ERRORS.wrongPassphrase.code)
      throw new KornakError({ ...problem, hint: `${problem.hint}. ${note}` });
    throw error;
  });
  return { ...top, notes: [note] };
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
