// Reads the marks from an inspection, and writes them to the repository.
import { isDeepStrictEqual } from 'node:util';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { atMost } from '../../../system/deadline.ts';
import { keepingOf, type Marked, MARKS_ANNOTATION } from '../../repository/marks.ts';
import { allBackupsOf } from '../../repository/pgbackrest/info.ts';
import { runPgBackRest } from '../../repository/pgbackrest/run.ts';
import type { Inspection } from '../archive/inspect.ts';
import type { Operation, Service } from '../operations/start.ts';
import { type Stored, withPeriodMarks } from './period-marks.ts';
import { expiryObstacle } from './kept-list.ts';
import { readInfo } from '../../repository/pgbackrest/catalog.ts';

const ANNOTATE_MS = 120_000;

/** The backups of all major versions, oldest first. */
export function storedIn({ catalog, listing }: Inspection): readonly Stored[] {
  const unsound = new Set(
    [
      ...listing.backups.filter(({ state }) => state !== 'ok' && state !== 'other_timeline'),
      ...(listing.before_upgrade ?? []).filter((backup) => backup.is_damaged),
    ].map(({ label }) => label),
  );
  return allBackupsOf(catalog).map((it) => ({ ...it, isSound: !it.hasPageErrors && !unsound.has(it.label) }));
}

/** Adds the marks that the settings ask for. Throws KornakError if a stored one is lost or unreadable. */
export function withDueMarks({ setup }: Service, backups: readonly Stored[]): readonly Stored[] {
  const nowMs = Date.now();
  const problem = expiryObstacle(setup.state.kept ?? [], backups, nowMs);
  if (problem !== undefined) throw new KornakError(problem);
  return withPeriodMarks(backups, { settings: setup.context.settings(), nowMs });
}

/** Those of `wanted` whose marks are not the stored ones. */
export function differing(stored: readonly Marked[], wanted: readonly Marked[]): readonly Marked[] {
  const present = new Map(stored.map(({ label, keeping }) => [label, keeping]));
  return wanted.filter(({ label, keeping }) => !isDeepStrictEqual(keeping, present.get(label)));
}

/** Throws KornakError unless the repository shows the new marks afterwards. */
export async function storeMarks(
  operation: Operation,
  stored: readonly Marked[],
  wanted: readonly Marked[],
): Promise<void> {
  const { setup, watcher, deadline } = operation;
  const changed = differing(stored, wanted).map((backup) => {
    const { label } = backup;
    const keeping = keepingOf(backup);
    const known = setup.state.kept?.find((entry) => entry.label === label)?.revision ?? 0;
    return { label, keeping: { ...keeping, revision: Math.max(known, keeping.revision ?? 0) + 1 } };
  });
  if (changed.length === 0) return;
  for (const { label, keeping } of changed)
    await annotate(operation, label, `${MARKS_ANNOTATION}=${JSON.stringify(keeping)}`);
  const [failed] = differing(allBackupsOf(await readInfo(await setup.repository(), deadline)), changed);
  if (failed !== undefined) {
    const detail = `the repository does not show the new marks of backup ${failed.label}`;
    throw new KornakError(BACKUP_ERRORS.failed({ command: 'annotate', detail }));
  }
  // The marks are stored, and the status reports a failure of this.
  await watcher.inspect().catch(() => undefined);
}

/**
 * pgBackRest notices that a backup has vanished or come back only when it writes its list of backups. Removing an unused annotation
 * makes it do so, and deletes nothing.
 */
export async function refreshList(operation: Operation): Promise<void> {
  if ((operation.setup.state.kept ?? []).length === 0) return;
  const newest = storedIn(await operation.watcher.inspect()).findLast(({ isSound }) => isSound);
  if (newest !== undefined) await annotate(operation, newest.label, 'kornak-unused=');
}

/** An inspection may run `stanza-upgrade`, which writes the same file under another lock. */
function annotate({ setup, watcher, task, deadline }: Operation, label: string, annotation: string): Promise<unknown> {
  return watcher.betweenInspections(async () => {
    await task.confirm();
    return runPgBackRest(await setup.repository(), {
      command: 'annotate',
      args: [`--set=${label}`, `--annotation=${annotation}`],
      deadline: atMost(deadline, ANNOTATE_MS),
    });
  });
}
