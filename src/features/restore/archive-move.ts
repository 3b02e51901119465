// Points the restored cluster's archive at a subdirectory of its bucket. After a restore from earlier object versions, the old
// path may hold overwritten files, or a timeline with the number that the cluster is about to use.
import { locationOf, subdirectoryAt } from '../../config/features/backup-repository.ts';
import { type BackupSettings, repositoriesOf } from '../../config/features/backup.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { mergePatch } from '../../core/settings/merge-patch.ts';
import { RESTORE_ERRORS } from '../../errors/features/restore.ts';
import { Refusal } from '../../system/refusal.ts';
import { type Instance, readView } from '../copies/instance.ts';
import { settingsFor } from '../repository/settings.ts';
import type { RestoreRequest } from './request.ts';

export interface ArchiveMove {
  /** The repository's settings are in the section `second`. */
  readonly isSecond: boolean;
  readonly subdirectory: string | undefined;
  readonly location: string;
  /** The subdirectory before the move. */
  readonly previous?: string | undefined;
}

/** For one of the cluster's own buckets, whose stanza was found in the subdirectory `found`. Empty if the archive stays. */
export function archiveMovesFor(
  settings: BackupSettings,
  found: string | undefined,
  request: Partial<RestoreRequest>,
): readonly ArchiveMove[] {
  const subdirectory = request.repo_time === undefined ? found : subdirectoryAt(new Date());
  const location = locationOf({ ...settings, subdirectory });
  if (request.inspect === true || location === locationOf(settings)) return [];
  return [{ isSecond: settings.isFromSecond === true, subdirectory, location, previous: settings.subdirectory }];
}

function withMoves(config: JsonRecord, moves: readonly ArchiveMove[]): JsonRecord {
  return moves.reduce((result, { isSecond, subdirectory = null }) => {
    const backup = isSecond ? { second: { subdirectory } } : { subdirectory };
    return mergePatch(result, { kornak: { backup } }).value;
  }, config);
}

/** Throws Refusal if the member's file would override the change to /config. */
export function assertMovable({ context }: Instance, moves: readonly ArchiveMove[] = []): void {
  if (moves.length === 0) return;
  const { local, shared } = context.sources();
  const moved = repositoriesOf(settingsFor({ local, shared: withMoves(shared, moves) }));
  if (moves.every(({ location }) => moved.some(([, settings]) => locationOf(settings) === location))) return;
  const reason = `the archive must move, but the file of ${context.name} sets its subdirectory`;
  const remedy = "remove that setting from the backup section of the cluster file, or of every member's file";
  throw new Refusal(RESTORE_ERRORS.clusterNotReady({ reason, remedy }));
}

type Copy = { readonly archiveMoves?: readonly ArchiveMove[] | undefined } | undefined;

/** Changes /config. Call it while the cluster is stopped. It can be repeated. */
export async function moveArchives(instance: Instance, copy: Copy): Promise<void> {
  const moves = copy?.archiveMoves ?? [];
  await storeMoves(instance, moves);
  for (const { location } of moves)
    instance.context.publish({ kind: 'archive.moved', text: `the cluster now archives into ${location}` });
}

/** For a restore that is rolled back, whether or not it had called `moveArchives`. */
export function moveArchivesBack(instance: Instance, copy: Copy): Promise<void> {
  return storeMoves(
    instance,
    (copy?.archiveMoves ?? []).map((move) => ({ ...move, subdirectory: move.previous })),
  );
}

async function storeMoves(instance: Instance, moves: readonly ArchiveMove[]): Promise<void> {
  if (moves.length === 0) return;
  const { context } = instance;
  const { raw = context.sources().shared, revision } = (await readView(instance)).config;
  await context.dcs.writeConfig(context.scope, withMoves(raw, moves), revision);
}
