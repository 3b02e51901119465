// Reads the marks from an inspection, and writes them to the repository.
import { isDeepStrictEqual } from 'node:util';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { atMost } from '../../../system/deadline.ts';
import { MARKS_ANNOTATION } from '../../repository/marks.ts';
import { allBackupsOf } from '../../repository/pgbackrest/info.ts';
import { runPgBackRest } from '../../repository/pgbackrest/run.ts';
import type { Inspection } from '../archive/inspect.ts';
import type { Operation, Service } from '../operations/start.ts';
import { type Stored, withPeriodMarks } from './period-marks.ts';
import { marksProblem } from './roster.ts';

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

/** Adds the marks that the settings ask for. Throws KornakError if a stored one cannot be read. */
export function withDueMarks({ setup }: Service, backups: readonly Stored[], nowMs = Date.now()): readonly Stored[] {
  const problem = marksProblem(setup.state.kept ?? [], backups, nowMs);
  if (problem !== undefined) throw new KornakError(problem);
  return withPeriodMarks(backups, { settings: setup.context.settings(), nowMs });
}

/** Those of `wanted` whose marks are not the stored ones. */
export function differing(stored: readonly Stored[], wanted: readonly Stored[]): readonly Stored[] {
  const present = new Map(stored.map(({ label, keeping }) => [label, keeping]));
  return wanted.filter(({ label, keeping }) => !isDeepStrictEqual(keeping, present.get(label)));
}

/** Throws KornakError unless the repository shows the new marks afterwards. */
export async function storeMarks(
  operation: Operation,
  stored: readonly Stored[],
  wanted: readonly Stored[],
): Promise<void> {
  const changed = differing(stored, wanted);
  if (changed.length === 0) return;
  for (const { label, keeping } of changed)
    await annotate(operation, label, `${MARKS_ANNOTATION}=${JSON.stringify(keeping)}`);
  const [failed] = differing(storedIn(await operation.watcher.inspect()), changed);
  if (failed === undefined) return;
  const detail = `the repository does not show the new marks of backup ${failed.label}`;
  throw new KornakError(BACKUP_ERRORS.failed({ command: 'annotate', detail }));
}

/** pgBackRest lists a backup whose files are gone until it next writes that list. Removing an unused annotation makes it do so. */
export async function forgetDeleted(operation: Operation, inspection: Inspection): Promise<Inspection> {
  const other = storedIn(inspection).findLast(({ isSound }) => isSound);
  if (other === undefined || (inspection.catalog.deleted ?? []).length === 0) return inspection;
  await annotate(operation, other.label, 'kornak-unused=');
  return operation.watcher.inspect();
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
