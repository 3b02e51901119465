// Runs one operation at a time on this member. While none is running, it completes or rolls back whatever was interrupted.
import type { OperationRequest, RunningOperation } from '../../client/record/operation.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import type { TaskRecord } from '../../core/model/task.ts';
import { UPGRADE_ERRORS } from '../../errors/features/upgrade.ts';
import { deadlineIn, within } from '../../system/deadline.ts';
import { Refusal } from '../../system/refusal.ts';
import type { FeatureContext, LocalMember } from '../feature.ts';
import { type Instance, localInstance, readView } from '../copies/instance.ts';
import { refusalOf } from './check/review.ts';
import { assertPrimary, survey } from './check/survey.ts';
import { assertConfirmed } from './costs.ts';
import { unregister } from './data/debian.ts';
import { instancesFor } from './data/programs.ts';
import { fileAction, requestAction, requestState } from './decide.ts';
import { readJournal, type UpgradingMember } from './journal.ts';
import { Participant, stopOf } from './participant.ts';
import type { UpgradeRequest, UpgradeStatus } from './protocol.ts';
import { afterStart, isComplete } from './run/afterwards.ts';
import { finishUpgrade, undoUpgrade } from './run/conclude.ts';
import { Run } from './run/run.ts';
import { transferFailure } from './transfer/channel.ts';

export type Caller = Pick<OperationRequest, 'requestedBy' | 'parent'>;
type Work = (instance: Instance, operation: RunningOperation) => Promise<unknown>;

const LOOK_MS = 1_000;
const RESUME_EVERY_MS = 10_000;

export class Upgrader {
  readonly participant: Participant;
  readonly #local: UpgradingMember;
  #running: { readonly task: Promise<TaskRecord>; readonly isPlan: boolean } | undefined;
  #run: Run | undefined;
  #request = { state: '', sinceMs: 0 };
  #resume = { systemId: '', atMs: 0 };

  constructor(context: FeatureContext<'upgrade'>, member: LocalMember) {
    this.#local = { context, member, dataDir: member.dataDir, signal: context.signal };
    this.participant = new Participant(this.#local);
    // An earlier agent may have ended between recording the new version and this step.
    void this.participant.exclusively(async () => {
      if ((await readJournal(this.#local).catch(() => undefined))?.stage === 'switched') await unregister(this.#local);
    });
    let wake: (() => void) | undefined;
    context.onChange(() => wake?.());
    context.repeat(1, async () => {
      const changed = new Promise<void>((resolve) => void (wake = resolve));
      try {
        await this.#recover();
      } finally {
        await within(changed, deadlineIn(context.clock, LOOK_MS, context.signal));
      }
    });
  }

  get local(): UpgradingMember {
    return this.#local;
  }

  async status(): Promise<UpgradeStatus> {
    const journal = await readJournal(this.#local);
    // A refused start is reported to the request that made it.
    const started = this.#running?.isPlan === false ? await this.#running.task.catch(() => undefined) : undefined;
    const part = journal && {
      role: journal.role,
      stage: journal.stage,
      from: journal.from.major,
      to: journal.to.major,
      stopped_at: journal.stoppedAt ?? null,
    };
    return { task: (started && this.#local.context.operations.task(started.id)) ?? null, part: part ?? null };
  }

  async plan(request: Parameters<typeof survey>[1], caller: Caller): Promise<TaskRecord> {
    await this.#local.context.operations.check({ kind: 'upgrade', parent: caller.parent });
    return this.#start(
      { ...caller, isLocal: true },
      async (instance, { progress }) => (await survey(instance, request, progress)).plan,
    );
  }

  upgrade(request: UpgradeRequest, caller: Caller, confirmed?: string): Promise<TaskRecord> {
    return this.#start({ ...caller, detail: `to PostgreSQL ${request.to}` }, async (instance, operation) => {
      const { plan, facts, changes } = await survey(instance, request, operation.progress);
      if (plan.problems.length > 0) throw new Refusal(refusalOf(plan.problems));
      assertConfirmed(plan, confirmed);
      this.#run = new Run({
        ...(await instancesFor(instance, request)),
        plan,
        facts,
        changes,
        request,
        operation,
        participant: this.participant,
      });
      return this.#run.complete();
    });
  }

  /** If an operation is still running, returns its task. */
  resume(caller: Caller): Promise<TaskRecord> {
    if (this.#running?.isPlan === false) return this.#running.task;
    assertPrimary(this.#local);
    return this.#start({ ...caller, detail: 'resume' }, (instance, operation) => afterStart(instance, operation, []));
  }

  undo(caller: Caller): Promise<TaskRecord> {
    return this.#start({ ...caller, detail: 'undo' }, (instance, operation) =>
      undoUpgrade(instance, operation, this.participant),
    );
  }

  finish(caller: Caller): Promise<TaskRecord> {
    return this.#start({ ...caller, detail: 'finish' }, finishUpgrade);
  }

  part(name: string): Promise<string> {
    if (this.#run?.sender === undefined) throw transferFailure(`${this.#local.context.name} is not running an upgrade`);
    return this.#run.sender.part(name);
  }

  #start(request: Omit<OperationRequest, 'kind'>, work: Work): Promise<TaskRecord> {
    const { context } = this.#local;
    if (this.#running !== undefined)
      throw new Refusal(
        UPGRADE_ERRORS.notReady({
          reason: `${context.name} is already checking or running an upgrade`,
          remedy: 'wait until it has ended',
        }),
      );
    const started = context.operations.start({ kind: 'upgrade', ...request }, async (operation) =>
      work(await localInstance(context, operation.signal), operation),
    );
    void Promise.allSettled([started.then(({ result }) => result)]).then(() => (this.#running = this.#run = undefined));
    this.#running = { task: started.then(({ record }) => record()), isPlan: request.isLocal === true };
    return this.#running.task;
  }

  /** The last known view only says whether to look. Each action is decided again from a linearizable read. */
  async #recover(): Promise<void> {
    const local = this.#local;
    const { context, member } = local;
    const { view, isCurrent } = context.cluster();
    if (view === undefined || !isCurrent || this.#running !== undefined) return;
    if (this.#requestAction(view) !== undefined) await this.#endRequest(await readView(local));
    const journal = await readJournal(local);
    if (journal !== undefined && fileAction(journal, view) !== undefined) await this.participant.settle();
    await this.participant.followVersion(view);
    if (journal?.stage === 'switched' && member.status()?.isPrimary === true)
      await this.#resumeIfDue(journal.to.system_id, view);
  }

  async #resumeIfDue(systemId: string, { initialize }: ClusterView): Promise<void> {
    const { clock, name } = this.#local.context;
    if (initialize.value !== systemId || isComplete(this.#local, systemId)) return;
    if (this.#resume.systemId === systemId && clock.bootMs() < this.#resume.atMs) return;
    this.#resume = { systemId, atMs: clock.bootMs() + RESUME_EVERY_MS };
    await this.resume({ requestedBy: `the agent of ${name}` });
    // Once it has started, only an operator repeats it.
    this.#resume.atMs = Infinity;
  }

  #requestAction(view: ClusterView): ReturnType<typeof requestAction> {
    const { clock, name } = this.#local.context;
    const state = requestState(view);
    if (state !== this.#request.state) this.#request = { state, sinceMs: clock.bootMs() };
    return this.#running === undefined ? requestAction(view, name, clock.bootMs() - this.#request.sinceMs) : undefined;
  }

  async #endRequest(view: ClusterView): Promise<void> {
    const run = view.restore?.value?.run;
    const action = this.#requestAction(view);
    if (run === undefined || action === undefined) return;
    await (action === 'abort'
      ? this.participant.abort(run.id, run.kind)
      : stopOf(this.#local, run.id, run.kind).release());
    const text = `the ${run.kind} on ${run.member} was interrupted, and no longer stops the cluster`;
    if (run.phase !== 'starting') this.#local.context.publish({ kind: 'upgrade.interrupted', text, level: 'WARNING' });
  }
}
