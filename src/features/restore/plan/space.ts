// Whether the copy of a restore, an inspection or a drill fits, and what to do if it does not.
import { dirname } from 'node:path';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { memberToOverwrite } from '../../../core/stop/overwrite.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { MEASURE_MS } from '../../../postgres/jobs/directories/clone-space.ts';
import { sizesOf, tableDirectories } from '../../../postgres/access/data/data-size.ts';
import { checkSpace, type SpaceNeed, volumeOf } from '../../../system/disk-space.ts';
import { Refusal } from '../../../system/refusal.ts';
import { RESERVE_BYTES } from '../../copies/disk-watch.ts';
import { deadlineFor, type Instance, scratchDirOf } from '../../copies/instance.ts';
import { walHomeOf } from '../../copies/places.ts';
import type { RestoreRequest } from '../request.ts';
import type { Tablespace } from './catalog.ts';

interface Copy {
  readonly view: ClusterView;
  readonly bytes: number;
  readonly tablespaces: readonly Tablespace[];
}

/** For prefetched WAL, and for what the replay adds. */
const GROWTH = { share: 0.1, minBytes: 64 * 2 ** 20, maxBytes: 16 * 2 ** 30 };

/** Throws Refusal if the copy does not fit. Returns a warning if that cannot be known. */
export async function assertFits(local: Instance, request: RestoreRequest, copy: Copy): Promise<string | undefined> {
  const needs = await needsOf(local, copy);
  let verdict = await checkSpace(needs);
  if (verdict.kind === 'short' && request.overwrite === true) {
    const sizes = await sizesOf(await tableDirectories(local.dataDir), deadlineFor(local, MEASURE_MS));
    verdict = await checkSpace([...needs, ...sizes.map(({ dir, bytes }) => ({ dir, bytes: bytes && -bytes }))]);
  }
  if (verdict.kind !== 'short') return verdict.kind === 'unknown' ? verdict.warning : undefined;
  throw new Refusal({ ...BACKUP_ERRORS.noSpace(verdict.shortage), hint: remedyFor(local, request, copy.view) });
}

async function needsOf(local: Instance, { bytes, tablespaces }: Copy): Promise<readonly SpaceNeed[]> {
  const dir = dirname(local.dataDir);
  const walHome = await walHomeOf(local.dataDir);
  const homes = scratchDirOf(local) === undefined ? tablespaces.map(({ path }) => path) : [];
  const volumes = await Promise.all([dir, ...homes].map((each) => volumeOf(each).catch(() => undefined)));
  const growth = Math.min(GROWTH.maxBytes, Math.max(GROWTH.minBytes, bytes * GROWTH.share));
  // A backup does not say how its size is divided among the tablespaces.
  const isSpread = new Set(volumes.map((volume) => volume?.device)).size > 1;
  return [
    { dir, bytes: isSpread ? undefined : bytes + growth, minReserveBytes: RESERVE_BYTES },
    ...(walHome === undefined ? [] : [{ dir: dirname(walHome), bytes: 0, minReserveBytes: RESERVE_BYTES }]),
  ];
}

function remedyFor({ context }: Instance, { inspect, overwrite }: RestoreRequest, view: ClusterView): string {
  if (inspect === true)
    return `set kornak.backup.drill.directory on ${context.name} to a volume with room, or choose another member with --member`;
  const replica = overwrite === true ? undefined : memberToOverwrite(view);
  if (replica === undefined) return 'free some space, or restore on a member with a larger disk';
  return `repeat the command with "--overwrite ${replica}", which deletes the data of that replica first; the other members keep theirs until the restore has succeeded`;
}
