// One upgrade, as the primary runs it: prepare, stop, pg_upgrade, link the replicas, commit, start. Nothing before the commit changes
// the old data, and nothing after it needs this process.
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { RunningOperation } from '../../../client/record/operation.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { lsnToText } from '../../../core/model/lsn.ts';
import { UPGRADE } from '../../../core/model/restore.ts';
import { holdFor } from '../../../core/operations/holds.ts';
import { UPGRADE_ERRORS } from '../../../errors/features/upgrade.ts';
import { allEnded } from '../../../system/all-ended.ts';
import { Refusal } from '../../../system/refusal.ts';
import { exists } from '../../../system/write-file.ts';
import type { ClusterStop } from '../../host/cluster-stop.ts';
import { logFailure, featureProblem } from '../../host/problem-of.ts';
import { type Instance, readView } from '../../copies/instance.ts';
import { ROUTING_API } from '../../routing/api.ts';
import { keepOldBackups, tryKeepingOldBackups } from '../backups.ts';
import { needsLinkedReplica, originLimit, transferMs } from '../check/review.ts';
import { assertPrimary, hasBackups, PAUSE_MS, type Survey } from '../check/survey.ts';
import { completeNew, parkOld, placesOf, removeNew } from '../data/directories.ts';
import { type PgUpgrade, pgUpgrade } from '../data/pg-upgrade.ts';
import { databasesWithLookup, hideLookupAgain, recreateLookups, setLookupHidden } from '../data/pooler-lookup.ts';
import { controlOf, type Instances, stepFailure } from '../data/programs.ts';
import {
  assertDrained,
  copiedSlots,
  drainSlots,
  originSettings,
  recreateReplication,
  type Replication,
} from '../data/replication.ts';
import { Workshop } from '../data/workshop.ts';
import { type RebuildResult, recordChanges, resumedEarly } from '../indexes/rebuild.ts';
import { type Journal, writeJournal } from '../journal.ts';
import { CHECKPOINT_MS, holdData, openJournal, type Participant, REPLAY_MS, stopOf } from '../participant.ts';
import { askMember, callOn } from '../peers.ts';
import type { Checkpoint, MemberPlan, UpgradeOutcome, UpgradeRequest } from '../protocol.ts';
import { withNewKey } from '../transfer/channel.ts';
import { Sender } from '../transfer/sender.ts';
import { afterStart, aloneNotes, awaitPrimary } from './afterwards.ts';
import { reindexFirst } from './reindex-first.ts';
import { warmUp } from '../data/relation-files.ts';

export interface RunParts extends Instances, Survey {
  readonly request: UpgradeRequest;
  readonly operation: RunningOperation;
  readonly participant: Participant;
}

interface Prepared {
  readonly journal: Journal;
  readonly upgrade: PgUpgrade;
}

const REPLICA_MS = 60_000;
const REINDEX_FIRST = 'rebuilding the indexes before the start';
/** The new system identifier in the primary's journal until the cluster has stopped. */
const NOT_CREATED = 'unknown';

export class Run {
  /** Serves the replicas until the commit. */
  sender: Sender | undefined;
  readonly #parts: RunParts;
  readonly #old: Instance;
  readonly #id: string;
  readonly #stop: ClusterStop;
  readonly #originLimit: number | undefined;
  readonly #members: Map<string, MemberPlan>;
  /** Why a replica could not be linked, unless it was only behind. */
  #replicaFailure: string | undefined;
  #heldAtMs: number | undefined;
  #pgUpgradeMs = 0;
  #currentPhase = '';

  constructor(parts: RunParts) {
    const { old, operation, plan, facts } = parts;
    this.#parts = parts;
    this.#old = old;
    this.#id = operation.id;
    this.#stop = stopOf(old, operation.id);
    this.#originLimit = originLimit(facts, plan.from, plan.to);
    this.#members = new Map(plan.members.map((member) => [member.name, member]));
  }

  async complete(): Promise<UpgradeOutcome> {
    const { next, plan, participant, operation } = this.#parts;
    const { context } = next;
    context.publish({
      kind: 'upgrade.started',
      text: `upgrading the cluster from PostgreSQL ${plan.from} to ${plan.to}`,
    });
    let prepared: Prepared | undefined;
    try {
      await this.#stop.announce();
      prepared = await this.#prepare();
      await this.#upgrade(prepared.journal, prepared.upgrade);
    } catch (error) {
      await this.#rollBack(error, prepared?.journal);
    } finally {
      this.sender = undefined;
    }
    const first = await this.#reindexFirst(prepared);
    this.#phase('starting the new version', `${context.name} to accept writes`);
    await participant.settle().catch((error: unknown) => Promise.reject(this.#interrupted(error)));
    await awaitPrimary(next, plan.to);
    const stoppedMs = Math.round(context.clock.bootMs() - (this.#heldAtMs ?? 0));
    await this.#releaseClients();
    const outcome = await afterStart(next, operation, this.#named('link'));
    return {
      ...outcome,
      notes: [...first.notes, ...outcome.notes, ...aloneNotes(next)],
      failed_steps: [...(first.isComplete ? [] : [REINDEX_FIRST]), ...(outcome.failed_steps ?? [])],
      members: [...this.#members.values()],
      stopped_ms: stoppedMs,
      pg_upgrade_ms: this.#pgUpgradeMs,
    };
  }

  /** Everything that can be done while clients are served. */
  async #prepare(): Promise<Prepared> {
    const {
      old,
      next,
      facts,
      request: { to, bin_dir: binDir },
    } = this.#parts;
    this.#phase('preparing the members');
    await keepOldBackups(old, true);
    const places = placesOf(old.dataDir, to);
    const opened = await openJournal(this.#parts, { id: this.#id, role: 'primary' }, NOT_CREATED);
    const workshop = await Workshop.open(old, facts.template);
    const { walHome } = opened;
    await removeNew(old, to, opened);
    await workshop.initdb(next, places.newDir, walHome && placesOf(walHome, to).newDir);
    const { systemId } = await controlOf(next, places.newDir);
    const journal = { ...opened, to: { ...opened.to, system_id: systemId } };
    const { changes, plan } = this.#parts;
    if (changes !== undefined) await recordChanges(old, systemId, changes, plan.reindex_ms !== undefined);
    await warmUp(old);
    await setLookupHidden(old, false);
    await this.#checkpoint();
    await withNewKey(old, async (key, oid) => {
      this.sender = new Sender(key);
      const step = { step: 'prepare', id: this.#id, to, bin_dir: binDir, system_id: systemId } as const;
      const replicas = [...this.#members.values()].filter(({ action }) => action !== 'upgrade');
      if (replicas.length > 0) this.#waitFor(`a checkpoint on ${replicas.map(({ name }) => name).join(', ')}`);
      await allEnded(
        replicas.map(({ name, action }) =>
          askMember(
            old,
            name,
            { ...step, is_kept: action === 'keep', key_oid: action === 'clone' ? undefined : oid },
            CHECKPOINT_MS,
          ),
        ),
      );
    });
    await this.#checkpoint();
    return { journal, upgrade: { old, next, workshop, ...places, settings: originSettings(this.#originLimit) } };
  }

  async #upgrade(prepared: Journal, upgrade: PgUpgrade): Promise<void> {
    const { old, next, operation, plan } = this.#parts;
    const { oldDir, newDir, settings } = upgrade;
    const pooled = await databasesWithLookup(old);
    const { checkpoint, replication } = await this.#stopCluster();
    const journal = await holdData(old, prepared);
    this.#phase('running pg_upgrade');
    await parkOld(old, journal);
    [this.#pgUpgradeMs] = await allEnded([pgUpgrade(upgrade), this.#holdReplicas(checkpoint)]);
    this.#phase('creating the replication slots');
    await recreateReplication(
      upgrade,
      replication,
      pooled.length === 0 ? undefined : () => recreateLookups(upgrade, pooled),
    );
    const { state, systemId, checkpointLsn, checkpointTimeline: timeline } = await controlOf(next, newDir);
    if (state !== 'shut down' || systemId !== journal.to.system_id || timeline !== 1)
      throw stepFailure(old, `the new directory is "${state}" on timeline ${timeline} of system ${systemId}`);
    this.#phase('linking the replicas', this.#named('link').join(', ') || undefined);
    const slots = copiedSlots(replication, await readView(old));
    await this.sender?.offer({ dir: oldDir, major: plan.from }, { dir: newDir, major: plan.to }, slots);
    await allEnded([completeNew(next, journal, oldDir, settings), this.#linkReplicas()]);
    await writeJournal(old, { ...journal, stage: 'linked' });
    this.#phase('committing');
    await operation.passPointOfNoReturn();
    await this.#stop.commitVersion({
      systemId,
      timeline,
      major: plan.to,
      checkpoint: lsnToText(checkpointLsn),
      replicas: this.#named('link'),
    });
  }

  /** The upgrade is committed, so the cluster starts even if this fails. */
  async #reindexFirst(prepared: Prepared | undefined): Promise<RebuildResult> {
    const { plan, operation } = this.#parts;
    if (prepared === undefined || plan.reindex_ms === undefined) return { notes: [], isComplete: true };
    this.#phase(REINDEX_FIRST);
    return reindexFirst(prepared.upgrade, prepared.journal.to.system_id, this.#stop, operation).catch(
      (error: unknown) => ({ notes: resumedEarly([reasonOf(error)]), isComplete: false }),
    );
  }

  async #stopCluster(): Promise<{ checkpoint: Checkpoint; replication: Replication }> {
    const { old, operation, plan } = this.#parts;
    this.#phase('stopping the cluster');
    const estimateMs =
      plan.expected_wait_ms === null
        ? holdFor('cluster stop').limit_ms + 2 * (plan.reindex_ms ?? 0)
        : 2 * plan.expected_wait_ms + REPLICA_MS;
    await operation.confirm({ hold: holdFor('cluster stop', { estimateMs }) });
    assertPrimary(old);
    this.#heldAtMs = old.context.clock.bootMs();
    const body = { pauseMs: PAUSE_MS };
    if (plan.holds_clients) await callOn(old, old.context.name, { ...ROUTING_API.hold, body });
    const replication = await drainSlots(old, (awaited) => this.#waitFor(awaited));
    let checkpoint: Checkpoint = { lsn: '', timeline: 0 };
    await this.#stop.stop({
      highestTimeline: undefined,
      signal: old.signal,
      onWait: (awaited) => this.#waitFor(awaited),
      alsoAwait: async (view) => {
        checkpoint = await this.#lastCheckpoint(view);
        const step = { step: 'replay', id: this.#id, lsn: checkpoint.lsn } as const;
        // A replica that fails here is found out when it is held.
        await Promise.allSettled(
          this.#named('link', 'keep').map((name) => askMember(old, name, step, REPLAY_MS + 1_000)),
        );
        return undefined;
      },
    });
    await assertDrained(old, replication, checkpoint);
    const marks = hasBackups(old) ? await readdir(join(old.dataDir, 'pg_wal/archive_status')) : [];
    if (marks.some((name) => name.endsWith('.ready')))
      throw new Refusal(UPGRADE_ERRORS.backup({ reason: 'the last WAL of the old version was not archived' }));
    return { checkpoint, replication };
  }

  /** Throws unless this member has every commit of the cluster. */
  async #lastCheckpoint({ term }: ClusterView): Promise<Checkpoint> {
    const old = this.#old;
    const { state, checkpointLsn, checkpointTimeline } = await controlOf(old, old.dataDir);
    if (
      term.value?.name !== old.context.name ||
      state !== 'shut down' ||
      (await exists(join(old.dataDir, 'standby.signal')))
    )
      throw stepFailure(old, 'it did not shut down cleanly as the last primary');
    return { lsn: lsnToText(checkpointLsn), timeline: checkpointTimeline };
  }

  async #holdReplicas(checkpoint: Checkpoint): Promise<void> {
    await this.#onReplicas(this.#named('link', 'keep'), async (name) => {
      if (!(await askMember(this.#old, name, { step: 'hold', id: this.#id, checkpoint }, REPLICA_MS)))
        this.#cloneLater(name, "it did not stop at the primary's last checkpoint");
    });
    const kept = this.#members.get(this.#parts.request.keep ?? '');
    if (kept?.reason !== undefined)
      throw new Refusal(
        UPGRADE_ERRORS.step({ member: kept.name, detail: `it cannot be the way back: ${kept.reason}` }),
      );
  }

  /** A failure on every replica is better rolled back than repaired by cloning them all. */
  async #linkReplicas(): Promise<void> {
    const step = { step: 'link', id: this.#id, origin_limit: this.#originLimit } as const;
    const limitMs = REPLICA_MS + 2 * this.#pgUpgradeMs + 5 * transferMs(this.#parts.facts);
    await this.#onReplicas(this.#named('link'), (name) => askMember(this.#old, name, step, limitMs));
    if (this.#named('link').length > 0) return;
    if (this.#replicaFailure !== undefined || needsLinkedReplica(await readView(this.#old)))
      throw stepFailure(this.#old, `no replica could be upgraded: ${this.#replicaFailure ?? 'they were behind'}`);
  }

  async #onReplicas(names: readonly string[], work: (name: string) => Promise<unknown>): Promise<void> {
    const attempts = names.map((name) =>
      work(name).catch((error: unknown) => {
        this.#replicaFailure = reasonOf(error);
        this.#cloneLater(name, this.#replicaFailure);
      }),
    );
    await Promise.all(attempts);
    this.#old.signal.throwIfAborted();
  }

  #cloneLater(name: string, reason: string): void {
    this.#members.set(name, { name, action: 'clone', reason });
    this.#old.context.log.log('WARNING', `${name} cannot be upgraded in place: ${reason}`);
  }

  /** Returns only if the commit was applied after all. */
  async #rollBack(error: unknown, journal: Journal | undefined): Promise<void> {
    const { old, participant, plan } = this.#parts;
    const { context } = old;
    const local = { ...old, signal: context.signal };
    const cause = featureProblem('upgrade', old.signal.aborted ? old.signal.reason : error);
    let isCommitted = false;
    this.#phase('rolling back');
    try {
      await participant.abort(this.#id, UPGRADE);
      isCommitted = journal !== undefined && (await readView(local)).initialize.value === journal.to.system_id;
      if (isCommitted) return;
      await awaitPrimary(local, plan.from);
      await this.#stop.release();
    } catch (failure) {
      throw this.#interrupted(failure);
    } finally {
      const text = `the upgrade failed: ${cause.message}`;
      if (!isCommitted) context.publish({ kind: 'upgrade.failed', text, level: 'ERROR', problem: cause });
      await this.#releaseClients();
    }
    await hideLookupAgain(local);
    await tryKeepingOldBackups(local, false);
    throw new Refusal(
      UPGRADE_ERRORS.rolledBack({ version: plan.from, reason: `${cause.message} (${cause.code})`, remedy: cause.hint }),
    );
  }

  /** The pause also ends by itself with the leader's term. */
  async #releaseClients(): Promise<void> {
    const { context } = this.#old;
    if (!this.#parts.plan.holds_clients || this.#heldAtMs === undefined) return;
    await callOn(this.#old, context.name, ROUTING_API.endHold).catch((error: unknown) =>
      logFailure(context.log, 'upgrade', error),
    );
  }

  async #checkpoint(): Promise<void> {
    const { member, signal, context } = this.#old;
    this.#waitFor(`a checkpoint on ${context.name}`);
    await member.sql({ timeoutMs: CHECKPOINT_MS, signal }, (query) => query('CHECKPOINT'));
  }

  #named(...actions: readonly MemberPlan['action'][]): readonly string[] {
    return [...this.#members.values()].filter(({ action }) => actions.includes(action)).map(({ name }) => name);
  }

  #waitFor(awaited: string | undefined): void {
    this.#parts.operation.progress({ phase: this.#currentPhase, waiting_for: awaited });
  }

  #phase(phase: string, awaited?: string): void {
    this.#currentPhase = phase;
    this.#waitFor(awaited);
    this.#old.context.log.log('INFO', `upgrade: ${phase}`);
  }

  #interrupted(error: unknown): Refusal {
    return new Refusal(UPGRADE_ERRORS.interrupted({ member: this.#old.context.name, detail: reasonOf(error) }));
  }
}
