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
import { type Host, readView } from '../../copies/host.ts';
import { type Journal, journalIfReadable, readRecord, writeRecord } from '../records.ts';
import { type RestoreRequest, targetText } from '../request.ts';
import type { LastSwitch, RestoreOutcome, RestoreStatus } from '../status.ts';
import { keptLabelOf, Run } from './run.ts';

function newId(): string {
  return new Date().toISOString().replaceAll(/[-:]|\.\d+/g, '');
}

export async function startRestore(
  host: Host,
  request: RestoreRequest,
  operation: RunningOperation,
  canAsk = false,
): Promise<RestoreOutcome> {
  const id = newId();
  const journal = { id, label: `restore-${id}`, request, tablespaces: [], missed: [] };
  return (await begin(host, journal, operation)).complete(canAsk);
}

/** The claim comes first, so that it cannot overwrite the journal of a restore that is still unfinished. */
async function begin(
  host: Host,
  fresh: Omit<Journal, 'hadPrimary'>,
  operation: RunningOperation,
  undoes?: string,
): Promise<Run> {
  const journal = { ...fresh, hadPrimary: host.member.status()?.leader !== undefined };
  const [earlier, run] = [await readRecord(host, 'journal'), unfinishedRestore(await readView(host))];
  await operation.confirm({ data: { run: journal.id } });
  await host.context.clusterStop({ id: journal.id }).announce(earlier?.id === undoes ? undefined : earlier?.id);
  await discardAbandoned(host, earlier, run);
  await writeRecord(host, 'journal', journal);
  const { request } = journal;
  const text =
    request === undefined ? `undoing restore ${undoes}` : `restoring the cluster to ${targetText(request.target)}`;
  host.context.publish({ kind: 'restore.started', text, evidence: { id: journal.id } });
  return new Run(host, journal, operation);
}

export async function resumeRestore(host: Host, operation: RunningOperation, canAsk: boolean): Promise<RestoreOutcome> {
  const journal = await readRecord(host, 'journal');
  if (journal === undefined) throw nothingTo('resume', `${host.context.name} has no record of an unfinished restore`);
  return new Run(host, journal, operation).complete(canAsk);
}

/** What `undoRestore` would do. */
export async function undoKind(host: Host, view: ClusterView): Promise<RestoreStatus['undo']> {
  const run = unfinishedRestore(view);
  if (run?.kind !== undefined) return null;
  const journal = await journalIfReadable(host);
  if (journal !== undefined && !isCommitted(view, journal.promoted)) return 'abort';
  if (run !== undefined && run.id !== journal?.id) return 'abort';
  return (await switchToUndo(host, view)) === undefined ? null : 'switch_back';
}

async function switchToUndo(host: Host, view: ClusterView): Promise<LastSwitch | undefined> {
  const last = await readRecord(host, 'last');
  const { timeline, systemId, major } = lastRestore(view) ?? {};
  // Timeline numbers repeat after a major upgrade.
  const isCurrent =
    last !== undefined && last.timeline === timeline && (major === undefined || last.system_id === systemId);
  return isCurrent && last.kept !== null && (await exists(last.kept)) ? last : undefined;
}

/** `confirmed` is what the operator agreed to. Switching back discards commits, so it is never done instead of an abort. */
export async function undoRestore(
  host: Host,
  confirmed: RestoreStatus['undo'],
  operation: RunningOperation,
): Promise<RestoreOutcome> {
  const view = await readView(host);
  const [kind, last] = [await undoKind(host, view), await switchToUndo(host, view)];
  if (kind === 'abort' && confirmed === 'abort') return abort(host, unfinishedRestore(view), operation);
  if (last === undefined)
    throw nothingTo('undo', `${host.context.name} does not keep the data from before the last restore`);
  if (kind !== confirmed) throw nothingTo('undo', 'the restore has progressed since it was confirmed; ask again');
  const journal = { id: newId(), label: keptLabelOf(last.id), undone: last, tablespaces: [], missed: [] };
  return (await begin(host, journal, operation, last.id)).complete();
}

async function abort(host: Host, run: RestoreRun | undefined, operation: RunningOperation): Promise<RestoreOutcome> {
  const journal = await journalForAbort(host, run);
  await operation.passPointOfNoReturn();
  if (journal !== undefined && journal.id === run?.id) {
    if (!(await new Run(host, journal, operation).rollBack()))
      throw nothingTo('undo', 'the restore has just replaced the data; ask again');
  } else {
    if (run !== undefined) await host.context.clusterStop({ id: run.id }).releaseAbandoned();
    await discardAbandoned(host, journal, run);
    if (journal !== undefined) await writeRecord(host, 'journal', undefined);
  }
  await unblockOthers(host, operation);
  return aborted(host, run?.id ?? journal?.id ?? '');
}

/** Only the journal can take back an exchange. Before that, etcd has all that an abort needs. */
function journalForAbort(host: Host, run: RestoreRun | undefined): Promise<Journal | undefined> {
  const isNeeded = run?.member === host.context.name && mayHaveExchanged(run);
  return isNeeded ? readRecord(host, 'journal') : journalIfReadable(host);
}

/** Once the exchange has begun, parts of the copy may be the member's data. */
async function discardAbandoned(host: Host, journal: Journal | undefined, run: RestoreRun | undefined): Promise<void> {
  if (journal !== undefined && journal.exchange === undefined) await discardCopy(host, journal);
  // Without a request, this keeps the files. It stops the copy's server, whose socket the next copy needs.
  if (journal === undefined && run?.member === host.context.name)
    await discardCopy(host, { label: `restore-${run.id}`, tablespaces: [], missed: [] });
}

export function aborted({ context }: Host, id: string): RestoreOutcome {
  context.publish({ kind: 'restore.undone', text: `restore ${id} was undone before it replaced any data` });
  return { id, member: context.name, outcome: 'undone', timeline: null, stopped: null, kept: null };
}

/** A restore that has ended excludes other operations only if it leaves the cluster stopped. */
export async function unblockOthers(host: Host, operation: RunningOperation): Promise<void> {
  try {
    const phase = unfinishedRestore(await readView(host))?.phase;
    const isStopped = phase === 'stopping' || phase === 'switching';
    await operation.save({ recovery: isStopped ? RESUME_OR_UNDO : undefined });
  } catch (error) {
    host.context.log.log('WARNING', `could not update the record of the restore: ${reasonOf(error)}`);
  }
}

function nothingTo(action: string, reason: string): Refusal {
  return new Refusal(RESTORE_ERRORS.nothingToContinue({ action, reason }));
}
