// Whether a clone fits: beside the data that it replaces, and on the disks as they are when it starts.
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { FollowTarget } from '../../../core/model/job.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { atMost, type Deadline } from '../../../system/deadline.ts';
import { checkSpace, type Shortage, type SpaceNeed, volumeOf } from '../../../system/disk-space.ts';
import { withDiskWatch } from '../../../system/disk-watch.ts';
import { realPath } from '../../access/processes/find-postmaster.ts';
import { sizesOf, tableDirectories } from '../../access/data/data-size.ts';
import type { Relocation } from '../../access/data/relocate.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import type { JobContext } from '../context/job-context.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { withConnection } from '../../access/sql/sql-connection.ts';
import { mapped, walDirectory } from './clone-tablespaces.ts';
import { earlierCopies, removeInterruptedClones } from './earlier-copies.ts';

/** Measuring takes one system call for each file. An operator's request waits for it. */
export const MEASURE_MS = 20_000;
const CONNECT_MS = 5_000;
const SOURCE_MS = 60_000;
const SIZES = 'SELECT pg_tablespace_location(oid) AS path, pg_tablespace_size(oid)::text AS bytes FROM pg_tablespace';

/** Defined if a copy as large as the member's data would not fit after these relocations. */
export async function shortageBeside(
  options: PostgresOptions,
  relocations: readonly Relocation[],
  deadline: Deadline,
): Promise<Shortage | undefined> {
  const staying = new Set(relocations.filter(({ how }) => how === 'rename' || how === 'move').map(({ from }) => from));
  const tables = (await tableDirectories(realPath(options.dataDir))).filter(({ home }) => staying.has(realPath(home)));
  // Most disks have room for everything on them twice, which saves the measuring.
  const upperBounds = [...new Set(tables.map(({ home }) => home))].map(async (dir) => {
    const { totalBytes, freeBytes } = await volumeOf(dir);
    return { dir, bytes: totalBytes - freeBytes };
  });
  if ((await checkSpace(await Promise.all(upperBounds))).kind === 'fits') return undefined;
  return shortageOf(options, await sizesOf(tables, atMost(deadline, MEASURE_MS)));
}

/** Throws JobFailure unless a copy of `from` fits. Returns the directories that it will fill. */
export async function assertCloneFits(context: JobContext, from: FollowTarget | undefined): Promise<readonly string[]> {
  const { options } = context;
  const wal = walDirectory(options.basebackupOptions).map((dir) => ({ dir, bytes: 0 }));
  const needs = [...(await sourceSizes(context, from)), ...wal];
  if ((await shortageOf(options, needs)) !== undefined) {
    // The source has just answered, and has all that an interrupted clone had.
    await removeInterruptedClones(options, realPath(options.dataDir));
    const { others } = await earlierCopies(options, realPath(options.dataDir));
    const shortage = await shortageOf(options, needs);
    if (shortage !== undefined)
      throw new JobFailure(POSTGRES_ERRORS.noSpaceToClone({ ...shortage, copies: others.join(', ') || 'none' }));
  }
  return needs.map(({ dir }) => dir);
}

/** Cancels the copy, which then deletes its files, before it fills one of the directories. */
export function withCloneWatch<T>(
  context: JobContext,
  dirs: readonly string[],
  copy: (watched: JobContext) => Promise<T>,
): Promise<T> {
  const { deadline } = context;
  return withDiskWatch({ dirs: () => dirs, problem: POSTGRES_ERRORS.cloneFillsDisk }, (filling) =>
    copy({ ...context, deadline: { ...deadline, signal: AbortSignal.any([deadline.signal, filling]) } }),
  );
}

async function shortageOf({ note }: PostgresOptions, needs: readonly SpaceNeed[]): Promise<Shortage | undefined> {
  const verdict = await checkSpace(needs);
  if (verdict.kind === 'unknown') note?.(verdict.warning, 'WARNING');
  return verdict.kind === 'short' ? verdict.shortage : undefined;
}

async function sourceSizes(context: JobContext, from: FollowTarget | undefined): Promise<readonly SpaceNeed[]> {
  const { options, deadline } = context;
  const unknown = [{ dir: options.dataDir, bytes: undefined }];
  if (from === undefined) return unknown;
  const place = { ...from.upstream, database: options.database, login: options.superuser };
  const limit = atMost(deadline, SOURCE_MS);
  try {
    const rows = await withConnection(place, 'size', atMost(limit, CONNECT_MS), async (connection) => {
      await connection.query(`SET statement_timeout = ${SOURCE_MS}`, limit);
      return connection.query(SIZES, limit);
    });
    return rows.map(({ path, bytes }) => ({
      dir: String(path).startsWith('/') ? mapped(options.basebackupOptions, String(path)) : options.dataDir,
      bytes: Number(bytes),
    }));
  } catch (error) {
    options.note?.(`could not ask ${from.member} for the size of its data: ${reasonOf(error)}`);
    return unknown;
  }
}

export async function doesSourceAnswer(context: JobContext, from: FollowTarget | undefined): Promise<boolean> {
  return (await sourceSizes(context, from)).some(({ bytes }) => bytes !== undefined);
}
