// A drill proves that the latest backup and the archive after it can be restored. The primary plans it, and a replica runs it.
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { featureProblem } from '../../host/problem-of.ts';
import { BACKUP_API } from '../api.ts';
import { gapsToText } from '../../repository/coverage.ts';
import type { Inspection } from '../archive/inspect.ts';
import type { BackupEntry, DrillFacts, DrillResult } from '../../repository/status.ts';
import type { Operation } from './start.ts';
import { chooseReplica, runOnReplica } from './delegate.ts';
import { type DrillPlan, runDrill } from './run-drill.ts';
import { type Findings, recorded } from './recorded.ts';
import { currentMarks } from '../../repository/marks.ts';
import { allBackupsOf, type Backup } from '../../repository/pgbackrest/info.ts';
import { type RepositoryState, stamped } from '../records.ts';
import { RESTORE_ERRORS } from '../../../errors/features/restore.ts';

export interface DrillRequest {
  /** By default, the latest backup. */
  readonly label?: string | undefined;
  readonly member?: string | undefined;
}

function isContinued({ state, end_only: isEndOnly }: BackupEntry): boolean {
  return state !== 'other_timeline' && isEndOnly !== true;
}

/** The latest backup is chosen even if it is known to be bad, so that an older one cannot hide that. */
export function planDrill(
  { catalog, coverage }: Pick<Inspection, 'catalog' | 'coverage'>,
  label: string | undefined,
): DrillPlan {
  const onTimeline = coverage.backups.filter(isContinued);
  const backup = label === undefined ? onTimeline.at(-1) : onTimeline.find((each) => each.label === label);
  const startSegment = catalog.backups.find((each) => each.label === backup?.label)?.startSegment;
  if (backup === undefined || startSegment === undefined || coverage.lastSegment === undefined)
    throw new KornakError(label === undefined ? BACKUP_ERRORS.noBackup() : BACKUP_ERRORS.unknownBackup({ label }));
  const gaps = coverage.gaps.filter(({ last }) =>
    last.endsWith('.history') ? backup.timeline < catalog.timeline : last.slice(8) >= startSegment.slice(8),
  );
  if (gaps.length > 0) throw new KornakError(BACKUP_ERRORS.walMissing({ detail: gapsToText(gaps) }));
  return { label: backup.label, timeline: catalog.timeline, last_segment: coverage.lastSegment };
}

/** The kept backup that has gone longest without a drill. A new one counts from its own time, so that it starves no old one. */
export function nextInTurn(
  backups: readonly Backup[],
  tried: RepositoryState['kept_tried'],
  nowMs: number,
): Backup | undefined {
  const sinceMs = ({ label, finishedAtMs }: Backup): number => Date.parse(tried?.[label] ?? '') || finishedAtMs;
  return backups
    .filter((backup) => currentMarks(backup, nowMs).length > 0)
    .toSorted((a, b) => sinceMs(a) - sinceMs(b))[0];
}

export async function drillNextKept(operation: Operation): Promise<DrillResult | undefined> {
  const { catalog } = await operation.watcher.inspect();
  const backup = nextInTurn(allBackupsOf(catalog), operation.setup.state.kept_tried, Date.now());
  return backup && drillKept(operation, backup, undefined);
}

/** Recovers it only to its own end. */
function drillKept(operation: Operation, backup: Backup, member: string | undefined): Promise<DrillResult> {
  const { label, timeline, stopSegment } = backup;
  const plan = { label, timeline, last_segment: stopSegment, to_end: true };
  return recorded(operation, 'drill of a kept backup', (findings) => {
    findings.state = stamped(operation.setup.state, 'kept_tried', [label]);
    return runAndJudge(operation, plan, member, findings).finally(() => {
      // A change of leader says nothing about the backup.
      if (!operation.setup.isPrimary) findings.state = {};
    });
  });
}

/** The backup, if it has been kept, and the cluster's WAL does not continue from it. */
function detachedBackup({ catalog, coverage }: Inspection, label: string): Backup | undefined {
  if (coverage.backups.some((each) => each.label === label && isContinued(each))) return undefined;
  return allBackupsOf(catalog).find((each) => each.label === label && each.keeping !== undefined);
}

export async function drill(operation: Operation, { label, member }: DrillRequest): Promise<DrillResult> {
  const { watcher, task } = operation;
  const detached = label === undefined ? undefined : detachedBackup(await watcher.inspect(), label);
  if (detached !== undefined) return drillKept(operation, detached, member);
  return recorded(operation, 'drill', async (findings) => {
    task.progress({ phase: 'checking the archive' });
    await watcher.inspect();
    await watcher.archiveCurrentWal(operation.deadline);
    return runAndJudge(operation, planDrill(await watcher.inspect(), label), member, findings);
  });
}

async function runAndJudge(
  operation: Operation,
  plan: DrillPlan,
  member: string | undefined,
  findings: Findings,
): Promise<readonly [DrillFacts, string]> {
  const { setup, watcher } = operation;
  const present = watcher.inspection === undefined ? [] : allBackupsOf(watcher.inspection.catalog);
  const others = (setup.state.unrestorable ?? []).filter(
    (label) => label !== plan.label && present.some((each) => each.label === label),
  );
  findings.label = plan.label;
  try {
    const facts = await runSomewhere(operation, plan, member, findings);
    findings.state = {
      ...findings.state,
      unrestorable: others,
      ...stamped(setup.state, 'kept_verified', [plan.label]),
    };
    const limit =
      facts.not_started === undefined
        ? ''
        : ', but checked only its files, because its version of PostgreSQL is not installed';
    return [facts, `restore drill of backup ${plan.label} passed on ${findings.member}${limit}`];
  } catch (error) {
    const codes = [BACKUP_ERRORS.corrupt.code, BACKUP_ERRORS.recoveryFailed.code];
    if (plan.to_end === true) codes.push(RESTORE_ERRORS.walMissing.code);
    if (!codes.includes(featureProblem('backup', error).code)) throw error;
    // Throws if the repository has gone away, which says nothing about the backup.
    await watcher.inspect();
    findings.state = { ...findings.state, unrestorable: [...others, plan.label] };
    throw error;
  }
}

/** Unless a member is named, tries each replica until one is usable and has room, and then the primary. */
async function runSomewhere(
  operation: Operation,
  plan: DrillPlan,
  member: string | undefined,
  findings: Findings,
): Promise<DrillFacts> {
  const codes = [BACKUP_ERRORS.replicaUnusable.code, BACKUP_ERRORS.noSpace.code];
  const tried: string[] = [];
  for (;;) {
    const replica = await chooseReplica(operation, member, tried);
    findings.member = replica?.name ?? operation.setup.context.name;
    if (replica === undefined) return runDrill(operation, plan);
    try {
      return await runOnReplica(operation, replica, 'drill', { ...BACKUP_API.replicaDrill, body: plan });
    } catch (error) {
      if (member !== undefined || !codes.includes(featureProblem('backup', error).code)) throw error;
      tried.push(replica.name);
    }
  }
}
