// One restore of the cluster: prepare a copy, stop the cluster, promote the copy, exchange the data, and start again.
// Every step can be repeated, and the journal says where to continue.
import type { TaskProgress } from '../../../core/model/task.ts';
import { isCommitted } from '../../../core/stop/writes.ts';
import { RESTORE_ERRORS } from '../../../errors/features/restore.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { reasonOf } from '../../../postgres/job-failure.ts';
import { Refusal } from '../../../system/refusal.ts';
import { exists } from '../../../system/write-file.ts';
import type { ClusterStop } from '../../host/cluster-stop.ts';
import { adoptConfiguration } from '../copy/copy-files.ts';
import { CopyServer } from '../copy/copy-server.ts';
import { applyMove, planExchange, revertMove } from '../copy/exchange.ts';
import { parked } from '../copy/places.ts';
import { discardCopy, prepareCopy } from '../copy/prepare.ts';
import { finishInterruptedPromotion, isPromoted, promote } from '../copy/promote.ts';
import type { Host } from '../host.ts';
import { type Journal, writeRecord } from '../records.ts';
import { targetText } from '../request.ts';
import type { RestoreOutcome } from '../status.ts';
import { awaitCluster } from './await-cluster.ts';

export function keptLabelOf(id: string): string {
  return `before-restore-${id}`;
}

export class Run {
  readonly #host: Host;
  readonly #progress: (progress: TaskProgress) => void;
  readonly #stop: ClusterStop;
  #journal: Journal;

  constructor(host: Host, journal: Journal, progress: (progress: TaskProgress) => void) {
    this.#host = host;
    this.#journal = journal;
    this.#progress = progress;
    this.#stop = host.context.clusterStop({ id: journal.id });
  }

  /** A failure before the exchange is rolled back. If the feature host is stopping, everything stays ready to resume. */
  async complete(): Promise<RestoreOutcome> {
    const { context } = this.#host;
    try {
      if (this.#journal.exchange === undefined) await this.#promoteCopy();
    } catch (error) {
      if (context.signal.aborted) await this.#server().kill();
      else await this.#orInterrupted(this.#rollBackAfter(error));
      throw error;
    }
    const promoted = this.#journal.promoted ?? { systemId: '', timeline: 0, previous: null };
    await this.#orInterrupted(this.#switch(promoted));
    await awaitCluster(this.#host, promoted.timeline, this.#progress);
    await this.#stop.release();
    await writeRecord(this.#host, 'journal', undefined);
    const { id, request, stopped = null } = this.#journal;
    const text = `${request === undefined ? 'the restore was undone' : `the cluster was restored to ${targetText(request.target)}`}, and is on timeline ${promoted.timeline}`;
    context.publish({ kind: 'restore.finished', text, evidence: { id, stopped } });
    const outcome = request === undefined ? 'undone' : 'restored';
    return { id, member: context.name, outcome, timeline: promoted.timeline, stopped, kept: await this.#keptDir() };
  }

  /** Leaves the cluster with the data that it had. Returns false, and changes nothing, if the restored data is already its own. */
  async rollBack(): Promise<boolean> {
    const host = { ...this.#host, signal: this.#host.context.signal };
    const { exchange, promoted } = this.#journal;
    if (exchange !== undefined && promoted !== undefined) {
      if (!(await this.#stop.preventCommit(promoted))) return false;
      await this.#stop.awaitLocalStop();
      for (const [done, move] of [...exchange.moves.entries()].slice(0, exchange.done + 1).toReversed()) {
        await this.#update({ exchange: { ...exchange, done } });
        await revertMove(move, host.member.runAs);
      }
    }
    await this.#server().kill();
    await this.#stop.release();
    await discardCopy(host, this.#journal);
    await writeRecord(host, 'journal', undefined);
    return true;
  }

  async #rollBackAfter(error: unknown): Promise<void> {
    const problem = error instanceof KornakError && !this.#host.signal.aborted ? { problem: error.problem } : {};
    const text = `restore ${this.#journal.id} is being rolled back: ${this.#host.signal.aborted ? 'it was cancelled' : reasonOf(error)}`;
    this.#host.context.publish({ kind: 'restore.failed', text, ...problem });
    await this.rollBack();
  }

  async #promoteCopy(): Promise<void> {
    const host = this.#host;
    const { id, aboveTimeline } = this.#journal;
    const { view } = await host.context.dcs.read(host.context.scope);
    this.#stop.assertOwned(view);
    const server = this.#server();
    await server.kill();
    if (aboveTimeline !== undefined && (await isPromoted(server, aboveTimeline)))
      await finishInterruptedPromotion(server);
    else await this.#recoverAndPromote();
    const { systemId, checkpointTimeline: timeline } = (await server.control()).control;
    const { label, request } = this.#journal;
    const isForeign =
      (request?.from_cluster ?? host.context.scope) !== host.context.scope || systemId !== view.initialize.value;
    // Kept data has the configuration that belongs to it.
    if (request !== undefined) await adoptConfiguration(host, server.dir, isForeign);
    const { dataDir, binaries } = host;
    const moves = await planExchange({ dataDir, incomingLabel: label, keptLabel: keptLabelOf(id), ...binaries });
    host.signal.throwIfAborted();
    const previous = systemId === view.initialize.value ? (view.last.value?.timeline ?? null) : null;
    await this.#update({ promoted: { systemId, timeline, previous }, exchange: { moves, done: 0 } });
  }

  async #recoverAndPromote(): Promise<void> {
    const { server, stopped } = await prepareCopy(this.#host, {
      state: () => this.#journal,
      update: (change) => this.#update(change),
      progress: this.#progress,
    });
    this.#progress({ phase: 'stopping the cluster' });
    const { extracted } = this.#journal;
    const { checkpointTimeline, minRecoveryEndTimeline } = (await server.control()).control;
    const known = Math.max(extracted?.highestTimeline ?? 0, checkpointTimeline, minRecoveryEndTimeline);
    const aboveTimeline =
      this.#journal.aboveTimeline ??
      (await this.#stop.stop({ highestTimeline: known, signal: this.#host.signal, onWait: () => undefined }))
        .aboveTimeline;
    await this.#update({ aboveTimeline, stopped });
    this.#progress({ phase: 'promoting the restored copy' });
    await promote(server, aboveTimeline);
  }

  async #switch(promoted: NonNullable<Journal['promoted']>): Promise<void> {
    const host = { ...this.#host, signal: this.#host.context.signal };
    const { id, request, exchange = { moves: [], done: 0 } } = this.#journal;
    const { view } = await host.context.dcs.read(host.context.scope);
    if (isCommitted(view, promoted)) return;
    this.#stop.assertOwned(view);
    this.#progress({ phase: 'exchanging the data directory' });
    await this.#stop.awaitLocalStop();
    for (const [index, move] of [...exchange.moves.entries()].slice(exchange.done)) {
      await applyMove(move, host.member.runAs);
      await this.#update({ exchange: { ...exchange, done: index + 1 } });
    }
    const { timeline, previous } = promoted;
    const last = { id, at: new Date().toISOString(), timeline, previous_timeline: previous };
    await writeRecord(host, 'last', { ...last, target: request?.target ?? null, kept: await this.#keptDir() });
    await this.#stop.commit(promoted);
  }

  async #orInterrupted(work: Promise<void>): Promise<void> {
    await work.catch((error: unknown) => {
      throw new Refusal(RESTORE_ERRORS.interrupted({ member: this.#host.context.name, detail: reasonOf(error) }));
    });
  }

  async #keptDir(): Promise<string | null> {
    const dir = parked(this.#host.dataDir, keptLabelOf(this.#journal.id));
    return (await exists(dir)) ? dir : null;
  }

  #server(): CopyServer {
    return new CopyServer(this.#host, parked(this.#host.dataDir, this.#journal.label));
  }

  async #update(change: Partial<Journal>): Promise<void> {
    const journal = { ...this.#journal, ...change };
    await writeRecord(this.#host, 'journal', journal);
    this.#journal = journal;
  }
}
