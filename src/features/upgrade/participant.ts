// One member's part in an upgrade: the steps that the primary asks for, and the end, which each member finds by itself.
import pLimit from 'p-limit';
import type { ClusterView } from '../../core/model/cluster.ts';
import { lastRestore, UPGRADE } from '../../core/model/restore.ts';
import { deadlineIn, poll, within } from '../../system/deadline.ts';
import { readUpgradeFile } from '../../system/upgrade-file.ts';
import type { ClusterStop } from '../host/cluster-stop.ts';
import { type Instance, localInstance, readView } from '../copies/instance.ts';
import { UPGRADE_API } from './api.ts';
import { checkMember } from './check/member-check.ts';
import { copyConfiguration, copyForClone, removeCopy, unregister } from './data/debian.ts';
import {
  completeNew,
  discardKept,
  outsideDirectories,
  removeNew,
  removeOld,
  revertToOld,
  saveConfiguration,
  switchToNew,
} from './data/directories.ts';
import { controlOf, findPrograms, type Instances, instancesFor, stepFailure } from './data/programs.ts';
import { originSettings } from './data/replication.ts';
import { closeWorkshop } from './data/workshop.ts';
import { type FileAction, fileAction, isAtCheckpoint } from './decide.ts';
import {
  closeJournal,
  type Journal,
  readJournal,
  recordPrograms,
  type UpgradingMember,
  writeJournal,
} from './journal.ts';
import { ANSWER_MS, callOn } from './peers.ts';
import type { MemberStep, StepOf, StepResults } from './protocol.ts';
import { readKey, transferFailure, unseal } from './transfer/channel.ts';
import { receive } from './transfer/receiver.ts';
import { type EarlyLinks, KEEPS_NUMBERS_SINCE, linkEarly } from './transfer/links.ts';
import { warmUp } from './data/relation-files.ts';
import { logFailure } from '../host/problem-of.ts';

type Result = StepResults[keyof StepResults];

export const CHECKPOINT_MS = 1_800_000;
/** Clients are waiting. A replica that needs longer is cloned. */
export const REPLAY_MS = 10_000;
const FETCH_MS = 20_000;
const POLL_MS = 10;

export function stopOf({ context }: UpgradingMember, id: string, kind = UPGRADE): ClusterStop {
  return context.clusterStop({ id, other: { kind, members: kind === UPGRADE ? [] : 'any' } });
}

export class Participant {
  readonly #local: UpgradingMember;
  /** For everything that changes the journal or the directories. */
  readonly exclusively = pLimit(1);
  #step: { readonly name: string; readonly result: Promise<Result>; isRunning: boolean } | undefined;
  #key: Buffer | undefined;
  #early: EarlyLinks | undefined;

  constructor(local: UpgradingMember) {
    this.#local = local;
  }

  /** Starts the step unless it is the last one again. Undefined if it is still running. */
  answer(step: MemberStep): Promise<Result | undefined> {
    const name = `${step.step} ${step.id}`;
    if (this.#step?.name !== name) {
      if (this.#step?.isRunning === true) throw stepFailure(this.#local, `step "${this.#step.name}" is still running`);
      const started = { name, result: this.exclusively(() => this.#run(step)), isRunning: true };
      void Promise.allSettled([started.result]).then(() => (started.isRunning = false));
      this.#step = started;
    }
    return within(this.#step.result, deadlineIn(this.#local.context.clock, ANSWER_MS));
  }

  /** Follows the outcome in etcd, if there is one. */
  settle(): Promise<void> {
    return this.exclusively(async () => {
      const journal = await readJournal(this.#local);
      const view = await readView(this.#local);
      const action = journal && fileAction(journal, view);
      if (journal !== undefined && action !== undefined) await this.#apply(action, journal, view);
    });
  }

  /** Ends this member's own request. Unless it is committed, the cluster starts again with the data that it had. */
  abort(id: string, kind: string | undefined): Promise<void> {
    const local = this.#local;
    const stop = stopOf(local, id, kind);
    return this.exclusively(async () => {
      const journal = await readJournal(local);
      if (journal?.id === id) {
        if (!(await stop.preventCommit({ systemId: journal.to.system_id, timeline: 1 }))) return;
        const view = await readView(local);
        if (view.initialize.value !== journal.from.system_id) return;
        await this.#apply('revert', journal, view);
      }
      const control = kind === UPGRADE ? await controlOf(await this.#instance(), local.dataDir) : undefined;
      await stop.restartUnchanged(control?.state === 'shut down' ? control.checkpointTimeline : undefined);
    });
  }

  /** A member that missed a change of the major version needs the cluster's programs in order to be cloned. */
  async followVersion(view: ClusterView): Promise<void> {
    const local = this.#local;
    const major = lastRestore(view)?.major;
    if (major === undefined) return;
    await this.exclusively(async () => {
      const file = await readUpgradeFile(local.dataDir);
      if (file?.major === major || file?.hold !== undefined || lastRestore(await readView(local))?.major !== major)
        return;
      const dir = file?.binDirs[major] ?? (await findPrograms(local, major)).dir;
      const next = { ...local, binaries: { dir, majorVersion: major } };
      await recordPrograms(local, { major, bin_dir: dir }, await copyForClone(next));
      await unregister(local);
    });
  }

  async #apply(action: FileAction, journal: Journal, view: ClusterView): Promise<void> {
    const local = this.#local;
    const { from, to } = journal;
    this.#early = undefined;
    if (action === 'switch') {
      await writeJournal(local, { ...journal, stage: 'switching' });
      await switchToNew(local, journal);
      await writeJournal(local, { ...journal, stage: 'switched' });
    } else {
      await (action === 'revert' ? revertToOld : discardKept)(local, journal);
      const isUpgraded = view.initialize.value === to.system_id;
      if (!isUpgraded) await removeCopy(local, journal);
      await (isUpgraded ? closeJournal(local, to, journal.configCopiedFrom) : closeJournal(local, from));
    }
    await unregister(local);
    this.#key = undefined;
    const texts = {
      switch: `switched the data directory to PostgreSQL ${to.major}`,
      revert: `left the upgrade with the data directory of PostgreSQL ${from.major}`,
      discard: `removed the data of PostgreSQL ${from.major}`,
    };
    local.context.log.log('INFO', texts[action]);
  }

  #instance(): Promise<Instance> {
    return localInstance(this.#local.context, this.#local.signal);
  }

  async #run(step: MemberStep): Promise<Result> {
    if (step.step === 'check') return checkMember(await this.#instance(), step);
    if (step.step === 'prepare') return this.#prepare(step);
    if (step.step === 'replay') return this.#replay(step);
    if (step.step === 'hold') return this.#hold(step);
    return step.step === 'link' ? this.#link(step) : this.#finish();
  }

  async #prepare(step: StepOf<'prepare'>): Promise<true> {
    const instances = await instancesFor(await this.#instance(), step);
    await openJournal(instances, { id: step.id, role: step.is_kept ? 'kept' : 'replica' }, step.system_id);
    if (step.key_oid === undefined) return true;
    this.#key = await readKey(instances.old, step.key_oid);
    await this.#fetch('probe');
    if (!step.is_kept) await warmUp(instances.old);
    await instances.old.member.sql({ timeoutMs: CHECKPOINT_MS }, (query) => query('CHECKPOINT'));
    return true;
  }

  /** `hold` finds out whether it got there. */
  async #replay({ lsn }: StepOf<'replay'>): Promise<true> {
    const { member, context } = this.#local;
    const statement = 'SELECT WHERE pg_last_wal_replay_lsn() > $1 OR pg_is_wal_replay_paused()';
    await member.sql({ timeoutMs: 2 * REPLAY_MS }, (query) =>
      poll(async () => (await query(statement, [lsn]))[0], POLL_MS, deadlineIn(context.clock, REPLAY_MS)),
    );
    return true;
  }

  async #hold({ id, checkpoint }: StepOf<'hold'>): Promise<boolean> {
    const instance = await this.#instance();
    const journal = await this.#journalAt(id, 'prepared');
    await stopOf(instance, id).awaitLocalStop();
    if (!isAtCheckpoint(await controlOf(instance, instance.dataDir), journal.from.system_id, checkpoint)) return false;
    await holdData(instance, journal);
    if (journal.role === 'replica' && journal.to.major >= KEEPS_NUMBERS_SINCE)
      this.exclusively(() => this.#linkEarly(id)).catch((error: unknown) =>
        logFailure(instance.context.log, 'upgrade', error),
      );
    return true;
  }

  /** Runs between `hold` and `link`. If it fails, `link` starts from an empty directory. */
  async #linkEarly(id: string): Promise<void> {
    this.#early = undefined;
    const journal = await this.#journalAt(id, 'held');
    await removeNew(this.#local, journal.to.major, journal);
    this.#early = await linkEarly(this.#local, journal.to.major);
  }

  async #link({ id, origin_limit: limit }: StepOf<'link'>): Promise<true> {
    const journal = await this.#journalAt(id, 'held');
    const { major, bin_dir: dir } = journal.to;
    const next = { ...this.#local, binaries: { dir, majorVersion: major } };
    const early = this.#early;
    this.#early = undefined;
    if (early === undefined) await removeNew(next, major, journal);
    await receive(next, major, (name) => this.#fetch(name), early);
    await completeNew(next, journal, next.dataDir, originSettings(limit));
    await writeJournal(next, { ...journal, stage: 'linked' });
    return true;
  }

  async #finish(): Promise<boolean> {
    const local = this.#local;
    const journal = await readJournal(local);
    const view = await readView(local);
    await unregister(local);
    if (journal === undefined) return false;
    const isUpgraded = view.initialize.value === journal.to.system_id;
    if (journal.stage === 'switched') {
      await closeWorkshop(local);
      await removeOld(local, journal);
      await closeJournal(local, view.initialize.value === journal.from.system_id ? journal.from : journal.to);
    } else if (journal.role === 'kept' && journal.stage !== 'prepared' && isUpgraded && view.leader !== undefined) {
      if (journal.stage === 'held') await this.#giveUpKept(journal);
      await this.#apply('discard', journal, view);
    } else throw stepFailure(local, 'its part of the upgrade has not ended yet');
    return true;
  }

  async #giveUpKept(journal: Journal): Promise<void> {
    const instance = await this.#instance();
    await saveConfiguration(instance);
    const move = await copyConfiguration(instance, journal.to.major);
    await writeJournal(instance, { ...journal, stage: 'discarding', configCopiedFrom: move?.from });
  }

  async #journalAt(id: string, stage: Journal['stage']): Promise<Journal> {
    const journal = await readJournal(this.#local);
    if (journal?.id !== id || journal.stage !== stage)
      throw stepFailure(this.#local, `it is not ${stage} for upgrade ${id}`);
    return journal;
  }

  async #fetch(name: string): Promise<Buffer> {
    const { context } = this.#local;
    const key = this.#key;
    const primary = context.cluster().view?.restore?.value?.run?.member;
    if (key === undefined)
      throw transferFailure(`the agent of ${context.name} was restarted, and no longer has the key`);
    if (primary === undefined) throw transferFailure('the upgrade has ended');
    const { data } = await callOn(this.#local, primary, { ...UPGRADE_API.part, params: { name }, budgetMs: FETCH_MS });
    return unseal(key, name, data);
  }
}

export async function openJournal(
  { old, next }: Instances,
  part: Pick<Journal, 'id' | 'role'>,
  newSystemId: string,
): Promise<Journal> {
  const view = await readView(old);
  stopOf(old, part.id).assertOwned(view);
  if ((await readJournal(old)) !== undefined) throw stepFailure(old, 'it still has the files of an earlier upgrade');
  const versionOf = ({ binaries }: Instance, id: string) => ({
    major: binaries.majorVersion,
    bin_dir: binaries.dir,
    system_id: id,
  });
  const { walHome } = await outsideDirectories(old.dataDir);
  const from = versionOf(old, view.initialize.value ?? '');
  const to = versionOf(next, newSystemId);
  const move = part.role === 'kept' ? undefined : await copyConfiguration(old, to.major);
  const journal: Journal = {
    ...part,
    stage: 'prepared',
    from,
    to,
    walHome,
    tablespaces: [],
    configCopiedFrom: move?.from,
  };
  await writeJournal(old, journal);
  return journal;
}

/** The request is checked after the hold is on disk, so that there is no moment at which the agent may start PostgreSQL. */
export async function holdData(local: UpgradingMember, prepared: Journal): Promise<Journal> {
  const stop = stopOf(local, prepared.id);
  const journal: Journal = {
    ...prepared,
    ...(await outsideDirectories(local.dataDir)),
    stage: 'held',
    stoppedAt: new Date().toISOString(),
  };
  await writeJournal(local, journal);
  stop.assertOwned(await readView(local));
  await stop.awaitLocalStop();
  return journal;
}
