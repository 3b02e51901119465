// What an operator can ask for: start, resume and undo a restore of the cluster.
import type { RunningOperation } from '../../../client/record/operation.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { lastRestore, type RestoreRun, unfinishedRestore } from '../../../core/model/restore.ts';
import { isCommitted, mayHaveExchanged } from '../../../core/stop/writes.ts';
import { RESTORE_ERRORS, RESUME_OR_UNDO } from '../../../errors/features/restore.ts';
import { Refusal } from '../../../system/refusal.ts';
import { exists } from '../../../system/write-file.ts';
import { discardCopy } from '../copy/prepare.ts';
import { type Instance, readView } from '../../copies/instance.ts';
import { type Journal, journalIfReadable, readRecord, writeRecord } from '../records.ts';
import { type RestoreRequest, targetText } from '../request.ts';
import type { LastSwitch, RestoreOutcome, RestoreStatus } from '../status.ts';
import { keptLabelOf, Run } from './run.ts';

function newId(): string {
  return new Date().toISOString().replaceAll(/[-:]|\.\d+/g, '');
}

export async function startRestore(
  local: Instance,
  request: RestoreRequest,
  operation: RunningOperation,
  canAsk = false,
): Promise<RestoreOutcome> {
  const id = newId();
  const journal = { id, label: `restore-${id}`, request, tablespaces: [], missed: [] };
  return (await begin(local, journal, operation)).complete(canAsk);
}

/** The claim comes first, so that it cannot overwrite the journal of a restore that is still unfinished. */
async function begin(
  local: Instance,
  fresh: Omit<Journal, 'hadPrimary'>,
  operation: RunningOperation,
  undoes?: string,
): Promise<Run> {
  const journal = { ...fresh, hadPrimary: local.member.status()?.leader !== undefined };
  const earlier = await readRecord(local, 'journal');
  const run = unfinishedRestore(await readView(local));
  await operation.confirm({ data: { run: journal.id } });
  await local.context.clusterStop({ id: journal.id }).announce(earlier?.id === undoes ? undefined : earlier?.id);
  await discardAbandoned(local, earlier, run);
  await writeRecord(local, 'journal', journal);
  const { request } = journal;
  const text =
    request === undefined ? `undoing restore ${undoes}` : `restoring the cluster to ${targetText(request.target)}`;
  local.context.publish({ kind: 'restore.started', text, evidence: { id: journal.id } });
  return new Run(local, journal, operation);
}

export async function resumeRestore(
  local: Instance,
  operation: RunningOperation,
  canAsk: boolean,
): Promise<RestoreOutcome> {
  const journal = await readRecord(local, 'journal');
  if (journal === undefined) throw nothingTo('resume', `${local.context.name} has no record of an unfinished restore`);
  return new Run(local, journal, operation).complete(canAsk);
}

/** What `undoRestore` would do. */
export async function undoKind(local: Instance, view: ClusterView): Promise<RestoreStatus['undo']> {
  const run = unfinishedRestore(view);
  if (run?.kind !== undefined) return null;
  const journal = await journalIfReadable(local);
  if (journal !== undefined && !isCommitted(view, journal.promoted)) return 'abort';
  if (run !== undefined && run.id !== journal?.id) return 'abort';
  return (await switchToUndo(local, view)) === undefined ? null : 'switch_back';
}

async function switchToUndo(local: Instance, view: ClusterView): Promise<LastSwitch | undefined> {
  const last = await readRecord(local, 'last');
  const { timeline, systemId, major } = lastRestore(view) ?? {};
  // Timeline numbers repeat after a major upgrade.
  const isCurrent =
    last !== undefined && last.timeline === timeline && (major === undefined || last.system_id === systemId);
  return isCurrent && last.kept !== null && (await exists(last.kept)) ? last : undefined;
}

/** `confirmed` is what the operator agreed to. Switching back discards commits, so it is never done instead of an abort. */
export async function undoRestore(
  local: Instance,
  confirmed: RestoreStatus['undo'],
  operation: RunningOperation,
): Promise<RestoreOutcome> {
  const view = await readView(local);
  const kind = await undoKind(local, view);
  const last = await switchToUndo(local, view);
  if (kind === 'abort' && confirmed === 'abort') return abort(local, unfinishedRestore(view), operation);
  if (last === undefined)
    throw nothingTo('undo', `${local.context.name} does not keep the data from before the last restore`);
  if (kind !== confirmed) throw nothingTo('undo', 'the restore has progressed since it was confirmed; ask again');
  const journal = { id: newId(), label: keptLabelOf(last.id), undone: last, tablespaces: [], missed: [] };
  return (await begin(local, journal, operation, last.id)).complete();
}

async function abort(
  local: Instance,
  run: RestoreRun | undefined,
  operation: RunningOperation,
): Promise<RestoreOutcome> {
  const journal = await journalForAbort(local, run);
  await operation.passPointOfNoReturn();
  if (journal !== undefined && journal.id === run?.id) {
    if (!(await new Run(local, journal, operation).rollBack()))
      throw nothingTo('undo', 'the restore has just replaced the data; ask again');
  } else {
    if (run !== undefined) await local.context.clusterStop({ id: run.id }).releaseAbandoned();
    await discardAbandoned(local, journal, run);
    if (journal !== undefined) await writeRecord(local, 'journal', undefined);
  }
  await unblockOthers(local, operation);
  return aborted(local, run?.id ?? journal?.id ?? '');
}

/** Only the journal can take back an exchange. Before that, etcd has all that an abort needs. */
function journalForAbort(local: Instance, run: RestoreRun | undefined): Promise<Journal | undefined> {
  const isNeeded = run?.member === local.context.name && mayHaveExchanged(run);
  return isNeeded ? readRecord(local, 'journal') : journalIfReadable(local);
}

/** Once the exchange has begun, parts of the copy may be the member's data. */
async function discardAbandoned(
  local: Instance,
  journal: Journal | undefined,
  run: RestoreRun | undefined,
): Promise<void> {
  if (journal !== undefined && journal.exchange === undefined) await discardCopy(local, journal);
  // Without a request, this keeps the files. It stops the copy's server, whose socket the next copy needs.
  if (journal === undefined && run?.member === local.context.name)
    await discardCopy(local, { label: `restore-${run.id}`, tablespaces: [], missed: [] });
}

export function aborted({ context }: Instance, id: string): RestoreOutcome {
  context.publish({ kind: 'restore.undone', text: `restore ${id} was undone before it replaced any data` });
  return { id, member: context.name, outcome: 'undone', timeline: null, stopped: null, kept: null };
}

/** A restore that has ended excludes other operations only if it leaves the cluster stopped. */
export async function unblockOthers(local: Instance, operation: RunningOperation): Promise<void> {
  try {
    const phase = unfinishedRestore(await readView(local))?.phase;
    const isStopped = phase === 'stopping' || phase === 'switching';
    await operation.save({ recovery: isStopped ? RESUME_OR_UNDO : undefined });
  } catch (error) {
    local.context.log.log('WARNING', `could not update the record of the restore: ${reasonOf(error)}`);
  }
}

function nothingTo(action: string, reason: string): Refusal {
  return new Refusal(RESTORE_ERRORS.nothingToContinue({ action, reason }));
}
