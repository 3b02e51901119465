// Keeps a backup beyond the ordinary retention, and releases it.
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { REPOSITORY_WORDS } from '../../../errors/features/repository-error.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import {
  currentMarks,
  endMs,
  isCalled,
  keepingOf,
  keepReasons,
  lastUntil,
  type Mark,
  reasonsText,
} from '../../repository/marks.ts';
import type { KeepResult, ReleaseResult } from '../../repository/status.ts';
import type { Inspection } from '../archive/inspect.ts';
import { planExpiry } from '../keeping/expiry-plan.ts';
import { type Stored, withKeeping, withMark, withoutSurplus, withPeriodMarks } from '../keeping/period-marks.ts';
import { expiryObstacle } from '../keeping/kept-list.ts';
import { differing, refreshList, storedIn, storeMarks, withDueMarks } from '../keeping/stored-marks.ts';
import { changeState } from '../records.ts';
import { retentionFacts } from './expire.ts';
import type { RetentionFacts } from './retention.ts';
import type { Operation, Service } from './start.ts';
import { featureProblem } from '../../host/problem-of.ts';

export interface KeepRequest extends Pick<Mark, 'name' | 'until'> {
  /** By default, the newest sound backup. */
  readonly label?: string | undefined;
}

/** Without a name or a label, it releases what the settings no longer ask for. */
interface ReleaseRequest {
  readonly name?: string | undefined;
  readonly label?: string | undefined;
  readonly isDryRun: boolean;
}

/** Throws KornakError unless the name can be given to that backup, or without a label to a new one. */
export function assertCanKeep(backups: readonly Stored[], request: KeepRequest): void {
  const { name, label, until } = request;
  if (endMs(request) <= Date.now())
    throw new KornakError(
      BACKUP_ERRORS.invalidRequest({ detail: `cannot keep a backup until ${until}, which is in the past` }),
    );
  const other = backups.find((backup) => isCalled(backup, name) && backup.label !== label);
  if (other !== undefined) throw new KornakError(BACKUP_ERRORS.nameInUse({ name, label: other.label }));
}

export async function keepBackup(operation: Operation, request: KeepRequest): Promise<KeepResult> {
  await refreshList(operation);
  const stored = storedIn(await operation.watcher.inspect());
  const label = request.label ?? stored.findLast(({ isSound }) => isSound)?.label;
  if (label === undefined) throw new KornakError(BACKUP_ERRORS.noBackup());
  assertCanKeep(stored, { ...request, label });
  const backup = stored.find((each) => each.label === label);
  if (backup === undefined) throw new KornakError(BACKUP_ERRORS.unknownBackup({ label }));
  const { name } = request;
  const old = keepingOf(backup).marks.find((mark) => mark.kind === 'name' && mark.name === name);
  if (old !== undefined && endMs(old) > endMs(request))
    throw new KornakError(BACKUP_ERRORS.keptLonger({ label, name, until: old.until ?? 'it is released' }));
  const result = await nameBackup(operation, backup, request);
  await clearFailedKeep(operation, label);
  return result;
}

/** The last backup failed only in keeping its result, which has now been made up for. */
async function clearFailedKeep({ setup }: Operation, label: string): Promise<void> {
  const attempt = setup.state.last_attempt;
  if (attempt?.problem?.code !== BACKUP_ERRORS.notKept.code || attempt.label !== label) return;
  await changeState(setup.context.keys, setup.id, { last_attempt: { ...attempt, ok: true, problem: undefined } });
}

export function keepNewBackup(operation: Operation, label: string, request: KeepRequest): Promise<KeepResult> {
  return nameBackup(operation, { label, isSound: true }, request).catch((error: unknown) => {
    const detail = featureProblem('backup', error).message;
    throw new KornakError(BACKUP_ERRORS.notKept({ label, name: request.name, detail }), { cause: error });
  });
}

async function nameBackup(
  operation: Operation,
  backup: Pick<Stored, 'label' | 'keeping' | 'isSound'>,
  { name, until }: KeepRequest,
): Promise<KeepResult> {
  const { label } = backup;
  await storeMarks(operation, [], [withMark(backup, { kind: 'name', name, until })]);
  const text = `keeping backup ${label} as "${name}" until ${until ?? 'it is released'}`;
  operation.setup.context.publish({ kind: 'backup.kept', text, evidence: { label } });
  return { label, name, until, is_sound: backup.isSound };
}

/** The settings ask for a mark that the repository lacks. */
export function areMarksDue({ setup }: Service, inspection: Inspection): boolean {
  const stored = storedIn(inspection);
  const nowMs = Date.now();
  if (expiryObstacle(setup.state.kept ?? [], stored, nowMs) !== undefined) return false;
  return differing(stored, withPeriodMarks(stored, { settings: setup.context.settings(), nowMs })).length > 0;
}

export async function markPeriods(operation: Operation): Promise<void> {
  const stored = storedIn(await operation.watcher.inspect());
  await storeMarks(operation, stored, withDueMarks(operation, stored));
}

function released(backup: Stored, { name, label }: ReleaseRequest, facts: RetentionFacts): Stored {
  if ((name ?? label) === undefined) return withoutSurplus(backup, facts);
  if (!isCalled(backup, name ?? label)) return backup;
  if (name === undefined) return withKeeping(backup, { marks: [], released: true });
  return withKeeping(backup, { marks: keepingOf(backup).marks.filter((it) => it.kind !== 'name' || it.name !== name) });
}

/** Only changes marks. The backups stay until the retention is next applied. */
export async function releaseBackups(operation: Operation, request: ReleaseRequest): Promise<ReleaseResult> {
  const { setup, watcher } = operation;
  const { name, label, isDryRun } = request;
  if (!isDryRun) await refreshList(operation);
  const inspection = await watcher.inspect();
  const stored = storedIn(inspection);
  const facts = await retentionFacts(operation, inspection.listing);
  const keptList = setup.state.kept ?? [];
  const gone = keptList
    .filter((entry) => (name === undefined ? entry.label === label : entry.reasons === `"${name}"`))
    .map((entry) => entry.label)
    .filter((each) => !stored.some((backup) => backup.label === each));
  const wanted = stored.map((backup) => released(backup, request, facts));
  const others = keptList.filter((entry) => !gone.includes(entry.label));
  // Only a label gives up all of a backup's marks. Any other release must not make a loss look intended.
  const obstacle = label === undefined ? expiryObstacle(others, stored, facts.nowMs) : undefined;
  if (obstacle !== undefined) throw new KornakError(obstacle);
  const called = name ?? label;
  if (called !== undefined && gone.length === 0 && !stored.some((backup) => isCalled(backup, called)))
    throw new KornakError(BACKUP_ERRORS.unknownBackup({ label: called }));
  const result = { ...effectOf(stored, wanted, facts), gone, dry_run: isDryRun };
  const labels = [...gone, ...result.released.map((each) => each.label)];
  if (isDryRun || labels.length === 0) return result;
  await storeMarks(operation, stored, wanted);
  await changeState(setup.context.keys, setup.id, ({ kept = [] }) => ({
    kept: kept.filter((entry) => !gone.includes(entry.label)),
  }));
  setup.context.publish({ kind: 'backup.released', text: `released ${labels.join(', ')}` });
  if (gone.length > 0) await watcher.inspect();
  return result;
}

function effectOf(
  stored: readonly Stored[],
  wanted: readonly Stored[],
  facts: RetentionFacts,
): Pick<ReleaseResult, 'released' | 'expires'> {
  const { nowMs } = facts;
  const after = withPeriodMarks(wanted, facts);
  const kept = keepReasons(after, nowMs);
  return {
    released: differing(wanted, stored).map((backup) => {
      const reasons = kept.get(backup.label);
      const unchanged = wanted.filter(({ label }) => label === backup.label).flatMap((it) => keepingOf(it).marks);
      return {
        label: backup.label,
        was_kept_as: reasonsText(currentMarks(backup, nowMs).filter((mark) => !unchanged.includes(mark))),
        ...(reasons && { still_kept: { as: reasonsText(reasons), until: lastUntil(reasons) } }),
      };
    }),
    expires: planExpiry(after, facts).expires,
  };
}

/** For the listing, because lowering a setting shortens no mark. */
export function surplusNotes({ setup }: Service, inspection: Inspection): readonly string[] {
  const rules = { settings: setup.context.settings(), nowMs: Date.now() };
  if (storedIn(inspection).every((backup) => withoutSurplus(backup, rules) === backup)) return [];
  const { repoOption } = REPOSITORY_WORDS[setup.name];
  return [
    `Some backups are kept for longer than the retention now asks. To change that, run "kornakctl backup release${repoOption} --surplus".`,
  ];
}
