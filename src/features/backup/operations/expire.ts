// Deletes backups and their WAL.
import { OperationConflict } from '../../../client/record/operation.ts';
import { isAtLeast } from '../../../core/basics/version-order.ts';
import { lastRestore } from '../../../core/model/restore.ts';
import { isUnfinished, operationText } from '../../../core/operations/record.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { Problem } from '../../../errors/problem.ts';
import { logFailure, featureProblem } from '../../host/problem-of.ts';
import type { BackupContext } from '../member/repository-setup.ts';
import { ownDirectoriesOf } from '../../repository/coverage.ts';
import { checkProgram, runPgBackRest } from '../../repository/pgbackrest/run.ts';
import { changeState, type RepositoryState } from '../records.ts';
import type { BackupListing, BackupPlan, BackupType, ExpireResult } from '../../repository/status.ts';
import { effectiveType, expiryRefusal } from './choices.ts';
import { afterBackup, expiryRuns, historyKeptUntilMs, type RetentionFacts } from './retention.ts';
import { type Operation, runningJobs, type Service } from './start.ts';
import { type ExpiryPlan, planDeletion, planExpiry } from '../keeping/expiry-plan.ts';
import { refreshList, storedIn, storeMarks, withDueMarks } from '../keeping/stored-marks.ts';

export interface ExpireRequest {
  /** Expire this backup and those that depend on it. */
  readonly label?: string | undefined;
  readonly isDryRun?: boolean;
}

const OVERDUE_MS = 86_400_000;
const LABEL = /\d{8}-\d{6}F(?:_\d{8}-\d{6}[DI])?/g;

export async function expireOnRequest(operation: Operation, request: ExpireRequest): Promise<ExpireResult> {
  const { setup, watcher } = operation;
  await setup.repository();
  const { coverage, listing } = await watcher.inspect();
  watcher.assertReady();
  const refusal = expiryRefusal(coverage.backups, request.label);
  if (refusal !== undefined) throw new KornakError(refusal);
  const hold = holdOf(await retentionFacts(operation, listing));
  const isRetention = request.label === undefined && request.isDryRun !== true;
  const expired = await (isRetention ? applyRetention(operation) : expire(operation, request));
  return { expired, dry_run: request.isDryRun === true, ...hold };
}

/** What a backup would expire, as of the last inspection. */
export async function planBackup(service: Service, wanted: BackupType): Promise<BackupPlan> {
  const inspection = await service.watcher.latest();
  const { listing } = inspection;
  const facts = await retentionFacts(service, listing);
  const type = service.setup.state.suspension === undefined ? effectiveType(wanted, listing.backups) : 'full';
  const backups = withDueMarks(service, storedIn(inspection));
  const expiring = (given: RetentionFacts) => planExpiry(backups, afterBackup(given, type)).expires;
  const expires = expiring(facts);
  const spared = expiring({ ...facts, restored: undefined }).filter((label) => !expires.includes(label));
  return { type, expires, spared, ...holdOf(facts) };
}

function holdOf(facts: RetentionFacts): Pick<BackupPlan, 'history_kept_until'> {
  const untilMs = historyKeptUntilMs(facts);
  return untilMs === undefined ? {} : { history_kept_until: new Date(untilMs).toISOString() };
}

/** Never fails the backup. If it cannot run now, it adds a note, and the expiry stays due. */
export async function expireAfterBackup(operation: Operation, notes: string[]): Promise<readonly string[]> {
  const { setup, watcher, deadline } = operation;
  const previous = watcher.inspection?.coverage.backups.at(-2)?.label ?? '';
  try {
    if (setup.state.expired_after === undefined)
      await changeState(setup.context.keys, setup.id, { expired_after: previous });
    operation.task.progress({ phase: 'expiring old backups' });
    return await operation.task.child({ kind: 'expire', withoutEtcd: 'stop' }, (task) => {
      const signal = AbortSignal.any([deadline.signal, task.signal]);
      return applyRetention({ ...operation, task, deadline: { ...deadline, signal } });
    });
  } catch (error) {
    notes.push(
      error instanceof OperationConflict
        ? `old backups will expire after ${operationText(error.blocker)}`
        : `old backups were not expired: ${featureProblem('backup', error).message}`,
    );
    return [];
  }
}

/** A backup has been taken since the retention was last applied, and nothing is known to be in the way. */
export function isExpiryDue({ setup: { context, state }, watcher }: Service): boolean {
  const backups = watcher.inspection?.coverage.backups ?? [];
  const newest = backups.at(-1);
  if (newest?.state !== 'ok' || newest.label <= (state.expired_after ?? newest.label)) return false;
  const isRead = context.operations.list().some((other) => isUnfinished(other) && other.excludes.includes('expire'));
  return !isRead && cloningMember(context) === undefined && expiryRefusal(backups, undefined) === undefined;
}

/** The last expiry has failed, or one has been waiting for a day. */
export function retentionProblem({ setup: { state }, watcher }: Service, nowMs: number): Problem | undefined {
  if (state.expiry_problem !== undefined)
    return BACKUP_ERRORS.retentionOverdue({ detail: state.expiry_problem.message });
  const next = watcher.inspection?.coverage.backups.find(({ label }) => label > (state.expired_after ?? label));
  if (next === undefined || nowMs - Date.parse(next.finished_at) < OVERDUE_MS) return undefined;
  return BACKUP_ERRORS.retentionOverdue({ detail: `it has been due since backup ${next.label}` });
}

/** Backups that nothing will delete. Kornak does not start to expire by itself, which would prune an adopted repository at once. */
export function surplusProblem({ setup: { context, state }, watcher: { inspection } }: Service): Problem | undefined {
  if (inspection === undefined) return undefined;
  const { catalog, listing } = inspection;
  const stored = storedIn(inspection);
  const facts = factsFrom(context, listing, context.keys.get('upgrade') !== undefined);
  const { full, diff, incr } = facts.settings.schedule;
  if (state.expired_after === undefined) {
    const count = (full ?? diff ?? incr) === undefined ? planExpiry(stored, facts).expires.length : 0;
    return count === 0 ? undefined : BACKUP_ERRORS.neverExpired({ count });
  }
  const oldest = facts.backups[0]?.label ?? '';
  const labels = [...(catalog.earlier ?? []), catalog]
    .flatMap(({ offline = [] }) => offline)
    .filter((label) => label < oldest);
  const hasMarks = stored.some(({ keeping }) => keeping !== undefined);
  return hasMarks && labels.length > 0 ? BACKUP_ERRORS.offlineBackups({ labels: labels.join(', ') }) : undefined;
}

/** A clone has no operation record while its feature host is down. */
function cloningMember(context: BackupContext): string | undefined {
  if (!context.settings().clonesReplicas) return undefined;
  return context.cluster().view?.members.find(({ data }) => data.state === 'creating replica')?.name;
}

/** Stores the outcome, because a retention that keeps failing fills the repository. */
async function applyRetention(operation: Operation): Promise<readonly string[]> {
  const { context, id } = operation.setup;
  const newest = operation.watcher.inspection?.coverage.backups.at(-1)?.label ?? '';
  const store = (change: Partial<RepositoryState>): Promise<void> =>
    changeState(context.keys, id, change).catch((error: unknown) => logFailure(context.log, 'backup', error));
  try {
    const expired = await expire(operation, {});
    await store({ expired_after: newest, expiry_problem: undefined });
    return expired;
  } catch (error) {
    const problem = featureProblem('backup', error);
    if (operation.deadline.signal.aborted || problem.code === BACKUP_ERRORS.busy.code) throw error;
    await store({ expiry_problem: problem });
    context.publish({
      kind: 'backup.expire_failed',
      text: `expiry failed: ${problem.message}`,
      problem,
      level: 'ERROR',
    });
    throw error;
  }
}

/** Leaves out the backups that the ordinary retention has already passed, so that it decides as if they were deleted. */
export async function retentionFacts({ setup: { context } }: Service, listing: BackupListing): Promise<RetentionFacts> {
  const facts = factsFrom(context, listing, false);
  return { ...facts, isUpgrading: facts.earlier.length > 0 && (await context.keys.read('upgrade')) !== undefined };
}

function factsFrom(context: BackupContext, listing: BackupListing, isUpgrading: boolean): RetentionFacts {
  const backups = listing.backups.filter((backup) => backup.end_only !== true);
  const earlier = (listing.before_upgrade ?? []).filter((backup) => backup.end_only !== true);
  const { view } = context.cluster();
  const restored = view && lastRestore(view);
  return { settings: context.settings(), backups, earlier, isUpgrading, restored, nowMs: Date.now() };
}

/**
 * Lists each backup's own WAL first, and stores the marks that are due. Throws KornakError if either fails, or if no good backup
 * would remain.
 */
async function prepare(
  operation: Operation,
  { label, isDryRun }: ExpireRequest,
): Promise<Pick<ExpiryPlan, 'expires' | 'runs'>> {
  if (isDryRun !== true) await refreshList(operation);
  const inspection = await operation.watcher.recheck(({ backups }) => ownDirectoriesOf(backups), operation.deadline);
  const refusal = expiryRefusal(inspection.listing.backups, label);
  if (refusal !== undefined) throw new KornakError(refusal);
  const facts = await retentionFacts(operation, inspection.listing);
  const stored = storedIn(inspection);
  const backups = withDueMarks(operation, stored);
  assertUndisturbed(operation.setup.context);
  if (backups.every(({ keeping }) => keeping === undefined)) {
    const runs = expiryRuns(facts, label);
    return { runs, expires: runs.flatMap(({ set }) => set ?? []) };
  }
  const plan = label === undefined ? planExpiry(backups, facts) : planDeletion(backups, label, facts);
  if (isDryRun === true) return { ...plan, runs: [] };
  await storeMarks(operation, stored, plan.remaining);
  return plan;
}

/** A request to keep a backup waits for a scheduled backup, whose expiry must not delete that one first. */
function assertUndisturbed(context: BackupContext): void {
  const cloning = cloningMember(context);
  if (cloning !== undefined) throw new KornakError(BACKUP_ERRORS.busy({ detail: `clone on ${cloning}` }));
  const keeping = runningJobs(context).find(({ kind }) => kind === 'keep');
  if (keeping !== undefined) throw new KornakError(BACKUP_ERRORS.busy({ detail: operationText(keeping) }));
}

/** Returns the labels of the expired backups. */
async function expire(operation: Operation, { label, isDryRun = false }: ExpireRequest): Promise<readonly string[]> {
  const { setup, watcher, task, deadline } = operation;
  const { runs, expires } = await prepare(operation, { label, isDryRun });
  const labels = new Set(expires);
  const repository = await setup.repository();
  task.progress({ phase: 'expiring old backups' });
  // It would expire nothing while the oldest kept backup has page errors. `expiryRefusal` has checked that a good one remains.
  const tolerance = isAtLeast(await checkProgram(repository, undefined, deadline), '2.60')
    ? ['--no-checksum-page-error']
    : [];
  for (const { set, args } of runs) {
    await task.confirm();
    await runPgBackRest(repository, {
      command: 'expire',
      args: [...args, ...tolerance, ...(set === undefined ? [] : [`--set=${set}`]), ...(isDryRun ? ['--dry-run'] : [])],
      deadline,
      onLine: (line) => {
        if (/INFO: .*\bexpire (adhoc|full|diff|time-based) backup/.test(line))
          for (const [found] of line.matchAll(LABEL)) labels.add(found);
      },
    });
  }
  const expired = [...labels].toSorted();
  if (isDryRun || expired.length === 0) return expired;
  setup.context.publish({
    kind: 'backup.expired',
    text: `expired ${expired.join(', ')}`,
    evidence: { backups: expired.length },
  });
  await watcher.inspect();
  return expired;
}
