// One restore of the cluster: prepare a copy, stop the cluster, promote the copy, exchange the data, and start again.
// Every step can be repeated. The journal says where to continue, and the operation record keeps other operations away.
import type { RunningOperation } from '../../../client/record/operation.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { oneCopyNote } from '../../../core/explain/without-standby.ts';
import { alonePermission } from '../../../core/model/alone.ts';
import { lastRestore } from '../../../core/model/restore.ts';
import { holdFor, HOLDS } from '../../../core/operations/holds.ts';
import { isCommitted } from '../../../core/stop/writes.ts';
import { RESTORE_ERRORS, RESUME_OR_UNDO } from '../../../errors/features/restore.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { forgetTablespaces } from '../../../postgres/jobs/directories/clone-tablespaces.ts';
import { isEmptyDirectory } from '../../../postgres/access/data/data-directory.ts';
import { clearUnfinished, unfinishedWork } from '../../../postgres/access/data/unfinished-mark.ts';
import { Refusal } from '../../../system/refusal.ts';
import { exists } from '../../../system/write-file.ts';
import type { ClusterStop } from '../../host/cluster-stop.ts';
import { applyMove, planExchange, revertMove } from '../../copies/exchange.ts';
import { moveArchives, moveArchivesBack } from '../archive-move.ts';
import { leaderPositionIn } from '../copy/kept-data.ts';
import { parked, removeParked } from '../../copies/places.ts';
import { type Instance, readView } from '../../copies/instance.ts';
import { type Journal, writeRecord } from '../records.ts';
import { targetText } from '../request.ts';
import type { RestoreOutcome } from '../status.ts';
import { awaitCluster } from './await-cluster.ts';
import { ClientAccess } from './client-access.ts';
import { type IncomingCopy, incomingCopy } from './incoming-copy.ts';
import { giveUpData, markOverwritten, withOverwriteHint } from './overwrite.ts';

const STOPPED = { recovery: RESUME_OR_UNDO, hold: holdFor('cluster stop') };
const DATA_SIZE = 'select sum(pg_database_size(oid)) as bytes from pg_database';
const DATA_SIZE_MS = 10_000;
/** 10 MB/s, at which even a slow network copies the data to each replica. */
const CLONE_BYTES_PER_MS = 10_000;

/** The copy is kept at its target, so that the operator can resume or undo the restore. */
class NeedsConfirmation extends Refusal {}

export function keptLabelOf(id: string): string {
  return `before-restore-${id}`;
}

/** With the marker, the agent would move the restored data aside. Without it, an undo could start the half-written files. */
async function settleUnfinishedWork({ member, dataDir }: Instance): Promise<void> {
  if ((await unfinishedWork(member)) === undefined) return;
  if (!(await isEmptyDirectory(dataDir))) throw new Refusal(RESTORE_ERRORS.dataUnfinished({ dataDir }));
  await forgetTablespaces(member);
  await clearUnfinished(member);
}

export class Run {
  readonly #local: Instance;
  readonly #operation: RunningOperation;
  readonly #copy: IncomingCopy;
  readonly #stop: ClusterStop;
  #journal: Journal;

  constructor(
    local: Instance,
    journal: Journal,
    operation: RunningOperation,
    copy: IncomingCopy = incomingCopy(local, journal),
  ) {
    this.#local = local;
    this.#journal = journal;
    this.#operation = operation;
    this.#copy = copy;
    this.#stop = local.context.clusterStop({ id: journal.id });
  }

  /**
   * A failure before the exchange is rolled back. If the feature host is stopping, everything stays ready to resume. It also does
   * with `canAsk`, if the target leaves a database invalid.
   */
  async complete(canAsk = false): Promise<RestoreOutcome> {
    const { context } = this.#local;
    const data = { run: this.#journal.id };
    if (this.#journal.exchange !== undefined) await this.#operation.passPointOfNoReturn({ data, ...STOPPED });
    else
      try {
        await this.#operation.confirm({ data });
        await this.#promoteCopy(canAsk);
      } catch (error) {
        if (error instanceof NeedsConfirmation) throw error;
        if (context.signal.aborted) await this.#copy.kill();
        else await this.#orInterrupted(this.#rollBackAfter(error));
        throw this.#journal.overwritten === undefined ? error : withOverwriteHint(this.#local, error);
      }
    const promoted = this.#journal.promoted ?? { systemId: '', timeline: 0, previous: null };
    await this.#orInterrupted(this.#switch(promoted));
    if (this.#journal.overwritten !== undefined)
      await this.#orInterrupted(removeParked(this.#local.dataDir, keptLabelOf(this.#journal.id), []));
    // The HA loop does the rest, even if this process dies.
    await this.#orInterrupted(this.#operation.save({ recovery: undefined }));
    const access = new ClientAccess(this.#local);
    await awaitCluster(this.#local, promoted.timeline, this.#operation.progress, () =>
      this.#holdForRebuild().then(() => access.repair()),
    );
    // The probe does not commit while the cluster counts as stopped.
    await this.#holdForRebuild();
    await this.#stop.release();
    await writeRecord(this.#local, 'journal', undefined);
    const { id, request, stopped = null } = this.#journal;
    const text = `${request === undefined ? 'the cluster was returned to its data from before the restore' : `the cluster was restored to ${targetText(request.target)}`}, and is on timeline ${promoted.timeline}`;
    context.publish({ kind: 'restore.finished', text, evidence: { id, stopped } });
    const outcome = request === undefined ? 'undone' : 'restored';
    return {
      id,
      member: context.name,
      outcome,
      timeline: promoted.timeline,
      stopped,
      kept: await this.#keptDir(),
      notes: await this.#notes(),
      kept_passwords: this.#keptPasswords,
      ...(await access.verify()),
    };
  }

  /** Leaves the cluster with the data that it had. Returns false, and changes nothing, if the restored data is already its own. */
  async rollBack(): Promise<boolean> {
    const { exchange, promoted } = this.#journal;
    this.#operation.progress({ phase: 'rolling back' });
    if (exchange !== undefined && promoted !== undefined) {
      if (!(await this.#stop.preventCommit(promoted))) return false;
      await this.#stop.awaitLocalStop();
      for (const [done, move] of [...exchange.moves.entries()].slice(0, exchange.done + 1).toReversed()) {
        await this.#update({ exchange: { ...exchange, done } });
        await revertMove(move, this.#local.member.runAs);
      }
      if (this.#journal.overwritten !== undefined) await markOverwritten(this.#local);
      await moveArchivesBack(this.#local, this.#journal.extracted);
    }
    await this.#copy.kill();
    // The clone of an overwritten member needs the space. A cluster that is stopped does not wait for that.
    if (this.#journal.overwritten !== undefined && this.#journal.aboveTimeline === undefined) {
      await this.#update({ extracted: undefined });
      await this.#copy.discard(this.#journal);
    }
    await this.#stop.release();
    await this.#copy.discard(this.#journal);
    await writeRecord(this.#local, 'journal', undefined);
    return true;
  }

  async #rollBackAfter(error: unknown): Promise<void> {
    const problem = error instanceof KornakError && !this.#local.signal.aborted ? { problem: error.problem } : {};
    const text = `restore ${this.#journal.id} is being rolled back: ${this.#local.signal.aborted ? 'it was cancelled' : reasonOf(error)}`;
    this.#local.context.publish({ kind: 'restore.failed', text, ...problem });
    await this.rollBack();
  }

  async #promoteCopy(canAsk: boolean): Promise<void> {
    const { dataDir, binaries, signal } = this.#local;
    const { id, label, aboveTimeline } = this.#journal;
    this.#stop.assertOwned(await readView(this.#local));
    if (aboveTimeline !== undefined) await this.#operation.confirm(STOPPED);
    await this.#copy.kill();
    if (aboveTimeline === undefined || !(await this.#copy.finishPromotion(this.#journal, aboveTimeline)))
      await this.#recoverAndPromote(canAsk);
    if (this.#journal.overwritten === undefined) await settleUnfinishedWork(this.#local);
    const view = await readView(this.#local);
    const { initialize, last } = view;
    const data = await this.#copy.adopt(this.#journal, initialize.value);
    const moves = await planExchange({ dataDir, incomingLabel: label, keptLabel: keptLabelOf(id), ...binaries });
    await this.#operation.passPointOfNoReturn();
    signal.throwIfAborted();
    const previous = data.systemId === initialize.value ? (last.value?.timeline ?? null) : null;
    const major = lastRestore(view)?.major === undefined ? undefined : data.major;
    await this.#update({ promoted: { ...data, major, previous }, exchange: { moves, done: 0 } });
  }

  async #recoverAndPromote(canAsk: boolean): Promise<void> {
    const { progress } = this.#operation;
    const update = (change: Partial<Journal>): Promise<void> => this.#update(change);
    await giveUpData(this.#local, { journal: this.#journal, update, operation: this.#operation, stop: this.#stop });
    const recovered = await this.#copy.recover({ state: () => this.#journal, update, progress }, async (invalid) => {
      if (canAsk) await this.#askAbout(invalid);
    });
    const aboveTimeline = this.#journal.aboveTimeline ?? (await this.#stopCluster(recovered.highestTimeline));
    await this.#update({ aboveTimeline, stopped: recovered.stopped, notes: recovered.notes });
    progress({ phase: 'promoting the restored copy' });
    await recovered.promote(aboveTimeline);
  }

  /** Without a target there is nothing else to choose, and a cluster that has stopped must not wait for an answer. */
  async #askAbout(invalid: readonly string[]): Promise<void> {
    const { request, aboveTimeline } = this.#journal;
    if (request?.target.kind === 'latest' || aboveTimeline !== undefined) return;
    await this.#copy.kill();
    const member = this.#local.context.name;
    throw new NeedsConfirmation(RESTORE_ERRORS.invalidDatabase({ member, notes: invalid.join(' ') }));
  }

  async #stopCluster(highestTimeline: number): Promise<number> {
    const { progress } = this.#operation;
    const phase = 'stopping the cluster';
    progress({ phase });
    await this.#operation.confirm(STOPPED);
    const onWait = (awaited: string): void => progress({ phase, waiting_for: awaited });
    return this.#stop.stop({ highestTimeline, signal: this.#local.signal, onWait });
  }

  async #switch(promoted: NonNullable<Journal['promoted']>): Promise<void> {
    const local = this.#local;
    const { id, request, exchange = { moves: [], done: 0 } } = this.#journal;
    const view = await readView(local);
    if (isCommitted(view, promoted)) return;
    this.#stop.assertOwned(view);
    this.#operation.progress({ phase: 'exchanging the data directory' });
    await this.#stop.awaitLocalStop();
    await moveArchives(local, this.#journal.extracted);
    for (const [index, move] of [...exchange.moves.entries()].slice(exchange.done)) {
      await applyMove(move, local.member.runAs);
      await this.#update({ exchange: { ...exchange, done: index + 1 } });
    }
    if (this.#journal.overwritten !== undefined) await clearUnfinished(local.member);
    await writeRecord(local, 'last', {
      id,
      at: new Date().toISOString(),
      timeline: promoted.timeline,
      system_id: promoted.systemId,
      previous_timeline: promoted.previous,
      leader_position: leaderPositionIn(view),
      wal_archive: request?.from_cluster === undefined ? (request ?? this.#journal.undone)?.wal_archive : undefined,
      target: request?.target ?? null,
      kept_passwords: this.#keptPasswords,
      kept: await this.#keptDir(),
    });
    await this.#stop.commit(promoted);
  }

  /** From here on, the loss of the primary is an outage. A failure only makes alerts fire at another time. */
  async #holdForRebuild(): Promise<void> {
    const { member, context } = this.#local;
    try {
      await this.#operation.save({ hold: holdFor('replica rebuild') });
      const [row] = await member.sql({ timeoutMs: DATA_SIZE_MS }, (query) => query(DATA_SIZE));
      const estimateMs = HOLDS['replica rebuild'].limitMs + Number(row?.['bytes'] ?? 0) / CLONE_BYTES_PER_MS;
      await this.#operation.save({ hold: holdFor('replica rebuild', { estimateMs }) });
    } catch (error) {
      context.log.log('WARNING', `could not record how long the replicas may take to rebuild: ${reasonOf(error)}`);
    }
  }

  async #orInterrupted(work: Promise<void>): Promise<void> {
    await work.catch((error: unknown) => {
      throw new Refusal(RESTORE_ERRORS.interrupted({ member: this.#local.context.name, detail: reasonOf(error) }));
    });
  }

  async #notes(): Promise<Journal['notes']> {
    const { notes, extracted } = this.#journal;
    const view = await readView(this.#local).catch(() => undefined);
    const more = [extracted?.endNote, alonePermission(view) && oneCopyNote(view?.config.value)].filter(
      (note) => note !== undefined,
    );
    return more.length === 0 ? notes : [...(notes ?? []), ...more];
  }

  get #keptPasswords(): readonly string[] | undefined {
    return this.#journal.passwords?.kept?.map(({ name }) => name);
  }

  async #keptDir(): Promise<string | null> {
    const dir = parked(this.#local.dataDir, keptLabelOf(this.#journal.id));
    return this.#journal.overwritten === undefined && (await exists(dir)) ? dir : null;
  }

  async #update(change: Partial<Journal>): Promise<void> {
    const journal = { ...this.#journal, ...change };
    await writeRecord(this.#local, 'journal', journal);
    this.#journal = journal;
  }
}
