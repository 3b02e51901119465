// One node's part in a maintenance window. The process can end after any write: the next one continues from the node's state file and
// the operation record. See docs/operate/updates.md.
import { isDeepStrictEqual } from 'node:util';
import { reasonOf } from '../../core/basics/thrown.ts';
import { backOffMs } from '../../core/model/back-off.ts';
import type { RunningOperation } from '../../client/record/operation.ts';
import type { Operations } from '../../client/record/operations.ts';
import { oneLine } from '../../core/basics/one-line.ts';
import { holdFor } from '../../core/operations/holds.ts';
import { HOST_UPDATE, unfinishedTurn, updatingNode } from '../../core/operations/host-update.ts';
import { WINDOW_ERRORS } from '../../errors/features/window.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { type NodeReport, openWindow, type WindowState } from '../../features/health/facts/window.ts';
import { Refusal } from '../../system/refusal.ts';
import { StepFailure } from '../apply/step-failure.ts';
import type { WindowSettings } from '../render/window-files.ts';
import {
  decideRound,
  enterRound,
  type FixedVersions,
  mergedPackages,
  roundSummary,
  type RoundView,
  type Situation,
} from './round.ts';
import { UnchangedTurn } from './unchanged-turn.ts';

/** Why a node takes no turn now. */
export interface NoTurn extends Pick<NodeReport, 'reason' | 'wouldLose'> {
  readonly state: 'waiting' | 'skipped' | 'current';
  /** Those of a node that is current. */
  readonly versions?: FixedVersions['packages'];
}

/** An update whose packages have been downloaded. */
export interface Prepared {
  readonly report: Pick<NodeReport, 'packages' | 'packageCount' | 'reason'>;
  /** All of the node's packages afterwards. */
  readonly versions: FixedVersions['packages'];
  recheck(): Promise<NoTurn | undefined>;
  /** If the node reboots, this calls `beforeReboot`, and never returns. Only a new turn throws UnchangedTurn. */
  run(operation: RunningOperation, beforeReboot: () => Promise<void>): Promise<void>;
}

/** All I/O of the window. */
export interface WindowNode {
  readonly name: string;
  readonly release: string;
  readonly operations: Pick<Operations, 'run'>;
  nowMs(): number;
  sleep(ms: number): Promise<void>;
  log(text: string): void;
  /** Undefined once the window is turned off. */
  settings(): Promise<WindowSettings | undefined>;
  load(): Promise<WindowState | undefined>;
  save(state: WindowState): Promise<void>;
  read(): Promise<RoundView>;
  publish(report: NodeReport): Promise<void>;
  fixVersions(fixed: FixedVersions | undefined): Promise<void>;
  /** Measures commits while another node is `updating`. Returns the longest wait since the last call. */
  measure(updating: string | undefined): number | undefined;
  /** A node that `isResuming` may itself be unhealthy, and gets an update even if that has no steps. */
  prepare(fixed: FixedVersions['packages'] | undefined, isResuming: boolean): Promise<Prepared | NoTurn>;
  isRebootDue(): Promise<boolean>;
  /** Waits until all of the node's services work, or throws. */
  verify(operation: RunningOperation): Promise<void>;
}

const POLL_MS = 2_000;
const RETRY_MS = { first: 5_000, last: 300_000 };
/** How long a process waits for etcd outside the window, and a resumed turn for the cluster. */
const PATIENCE_MS = 600_000;
const REASON_MAX = 400;
/** They are raised between the installation and the restart. */
const PACKAGE_ALERTS = ['library_unloadable', 'outdated_binary'];

/** Returns false if it leaves work that it could not finish. */
export async function runWindow(node: WindowNode): Promise<boolean> {
  const retry = { atMs: 0, attempts: 0 };
  for (let workedMs = node.nowMs(); ; await node.sleep(POLL_MS)) {
    const settings = await node.settings();
    if (settings === undefined) return true;
    const stored = await node.load();
    const round = openWindow(settings, node.nowMs());
    const state = enterRound(stored, round, node.release);
    if (state === undefined || state.isClosed) return true;
    if (state !== stored) await node.save(state);
    const cycle = new Cycle(node, settings, state);
    try {
      if ((await cycle.run(retry)) === 'halt') return false;
      workedMs = node.nowMs();
    } catch (error) {
      await cycle.noteError(error);
      if (round === undefined && node.nowMs() - workedMs > PATIENCE_MS) return false;
    }
  }
}

/** Reads etcd, and carries out one decision. */
class Cycle {
  readonly #node: WindowNode;
  readonly #settings: WindowSettings;
  #state: WindowState;

  constructor(node: WindowNode, settings: WindowSettings, state: WindowState) {
    this.#node = node;
    this.#settings = settings;
    this.#state = state;
  }

  async run(retry: { atMs: number; attempts: number }): Promise<'halt' | void> {
    const node = this.#node;
    const situation = await this.#exchange();
    const decision = decideRound(situation);
    if (decision.kind === 'halt') return 'halt';
    if (decision.kind === 'wait') return this.#explain(decision.reason);
    if (decision.kind === 'close') return this.#close(situation, decision.reason);
    if (decision.kind === 'resume') return this.#resume(decision.id, situation);
    if (decision.kind === 'forgetTurn') {
      const isReleased = this.#state.report.state === 'updating';
      return this.#save(isReleased ? { state: 'released', reason: 'its update was abandoned' } : {}, {
        turn: undefined,
      });
    }
    if (node.nowMs() < retry.atMs) return undefined;
    return this.#begin(situation).finally(() => {
      retry.attempts += 1;
      retry.atMs = node.nowMs() + backOffMs(retry.attempts, RETRY_MS.first, RETRY_MS.last);
    });
  }

  async noteError(error: unknown): Promise<void> {
    if (this.#state.report.state === 'waiting') await this.#explain(reasonOf(error));
    else this.#node.log(reasonOf(error));
  }

  /** Reads the round, and publishes the node's report if etcd has another. */
  async #exchange(): Promise<Situation> {
    const node = this.#node;
    const view = await node.read();
    const nowMs = node.nowMs();
    const { name } = node;
    const updating = updatingNode(view.operations, nowMs);
    const waitMs = node.measure(updating === name ? undefined : updating);
    if (waitMs !== undefined && waitMs > (this.#state.report.waitMs ?? -1)) await this.#save({ waitMs });
    const state = this.#state;
    if (!isSameJson(view.reports.get(name) ?? {}, state.report)) await node.publish(state.report);
    const isOpen = openWindow(this.#settings, nowMs) === state.report.round;
    return { ...view, name, hosts: this.#settings.hosts, state, isOpen, nowMs };
  }

  async #save(change: Partial<NodeReport>, more: Partial<WindowState> = {}): Promise<void> {
    const before = this.#state.report;
    const report = { ...before, ...change };
    if (report.reason !== undefined) report.reason = oneLine(report.reason).slice(0, REASON_MAX);
    const isComplete = (change.state === 'updated' || change.state === 'current') && report.reason === undefined;
    const state = { ...this.#state, ...more, report, ...(isComplete && { completedMs: this.#node.nowMs() }) };
    if (isSameJson(state, this.#state)) return;
    await this.#node.save(state);
    this.#state = state;
    if (report.state !== before.state || report.reason !== before.reason)
      this.#node.log([report.state, report.reason ?? []].flat().join(': '));
  }

  async #explain(reason: string | undefined): Promise<void> {
    if (reason !== undefined && this.#state.report.state === 'waiting') await this.#save({ reason, wouldLose: false });
  }

  async #close(situation: Situation, reason: string | undefined): Promise<void> {
    await this.#explain(reason);
    if (situation.fixed?.round === this.#state.report.round && unfinishedTurn(situation.operations) === undefined)
      await this.#node.fixVersions(undefined);
    const text = roundSummary({ ...situation, state: this.#state });
    await this.#save({}, { isClosed: true, summary: text === undefined ? undefined : { text, atMs: situation.nowMs } });
    this.#node.log(text ?? 'the maintenance window has changed no node');
  }

  #fixedIn({ fixed }: RoundView): FixedVersions['packages'] | undefined {
    return fixed?.round === this.#state.report.round ? fixed.packages : undefined;
  }

  async #begin(situation: Situation): Promise<void> {
    const node = this.#node;
    const fixed = this.#fixedIn(situation);
    const prepared = await node.prepare(fixed, false);
    if ('state' in prepared) {
      const { state, reason, wouldLose, versions } = prepared;
      if (fixed === undefined && versions !== undefined) await this.#fix({ versions });
      return this.#save({ state, reason, wouldLose });
    }
    return node.operations.run(this.#request(), async (operation) => {
      // The download took time, and only the record keeps the other nodes from starting.
      const obstacle = await prepared.recheck();
      const now = await this.#exchange();
      const { kind } = decideRound({ ...now, operations: now.operations.filter(({ id }) => id !== operation.id) });
      const isSame = isDeepStrictEqual([this.#fixedIn(now), await node.settings()], [fixed, this.#settings]);
      if (obstacle !== undefined || kind !== 'begin' || !isSame) {
        const reason = obstacle?.reason ?? 'the cluster or the window changed during the download';
        throw new Refusal(WINDOW_ERRORS.postponed({ host: node.name, reason }));
      }
      if (fixed === undefined) await this.#fix(prepared);
      await this.#save({}, { turn: { phase: 'installing', starts: 1 } });
      await this.#holdTurn(operation, () => this.#install(prepared, operation));
    });
  }

  #resume(id: string, situation: Situation): Promise<void> {
    const node = this.#node;
    const { phase = 'installing', starts = 0 } = this.#state.turn ?? {};
    return node.operations.run({ ...this.#request(), resumes: id }, async (operation) => {
      if (operation.previous?.recovery === undefined)
        throw new Refusal(WINDOW_ERRORS.postponed({ host: node.name, reason: 'an operator has released its turn' }));
      await this.#save({}, { turn: { phase, starts: starts + 1 } });
      await this.#holdTurn(operation, async () => {
        if (phase === 'rebooting' && !(await node.isRebootDue())) return this.#save({ hasRebooted: true });
        // The repair may be another version. The other nodes must not get the one that failed.
        const prepared = await this.#prepareAgain(
          phase === 'retrying' ? undefined : this.#fixedIn(situation),
          operation,
        );
        if (phase === 'retrying') await this.#fix(prepared);
        await this.#save({}, { turn: { phase: 'installing', starts: starts + 1 } });
        return this.#install(prepared, operation);
      });
    });
  }

  async #prepareAgain(fixed: FixedVersions['packages'] | undefined, operation: RunningOperation): Promise<Prepared> {
    const node = this.#node;
    for (const endMs = node.nowMs() + PATIENCE_MS; ; await node.sleep(RETRY_MS.first)) {
      operation.signal.throwIfAborted();
      const prepared = await node.prepare(fixed, true);
      if (!('state' in prepared)) return prepared;
      const { state, reason = state } = prepared;
      if (state !== 'waiting' || node.nowMs() > endMs)
        throw new Refusal(WINDOW_ERRORS.cannotResume({ host: node.name, reason }));
      operation.progress({ phase: 'waiting', detail: reason });
    }
  }

  #request() {
    const data = { back_by_ms: null };
    return { kind: HOST_UPDATE, detail: this.#node.name, requestedBy: 'the maintenance window', data } as const;
  }

  #fix({ versions }: Pick<Prepared, 'versions'>): Promise<void> {
    return this.#node.fixVersions({ round: this.#state.report.round, packages: versions });
  }

  /** Once the node has been changed, only success or an operator ends the turn. */
  async #holdTurn(operation: RunningOperation, work: () => Promise<void>): Promise<void> {
    const node = this.#node;
    const hold = holdFor('host restart', { members: [node.name], estimateMs: this.#settings.rebootTimeoutMs });
    try {
      await operation.confirm({
        recovery: `repair ${node.name}, and run "kornakctl setup window --resume" there; or release its turn with "kornakctl operations cancel ${operation.id} --abandon"`,
        hold: { ...hold, member_alerts: [...hold.member_alerts, ...PACKAGE_ALERTS] },
      });
      await work();
      await node.verify(operation);
      await this.#save({ state: 'updated' });
      await this.#node.publish(this.#state.report);
    } catch (error) {
      if (error instanceof UnchangedTurn) return this.#postpone(error, operation);
      await this.#save({ state: 'updating', reason: failureLine(error) }, { turn: { phase: 'failed', starts: 0 } });
      if (!(error instanceof KornakError)) throw error;
      node.log(error.message);
      throw new KornakError({ ...error.problem, message: failureLine(error) });
    }
  }

  /** The report is published first, because the others end the round if a node is `updating` without a record. */
  async #postpone(error: UnchangedTurn, operation: RunningOperation): Promise<never> {
    // This also learns of a cancellation that only the turn's switchover has seen so far.
    await operation.save();
    const outcome: Partial<NodeReport> =
      error.isCancelled || operation.signal.aborted
        ? { state: 'released', reason: 'its update was cancelled' }
        : { state: (await this.#hasRequestedSwitchover(operation)) ? 'skipped' : 'waiting', reason: error.message };
    await this.#save({ ...outcome, packages: undefined, packageCount: undefined });
    await this.#node.publish(this.#state.report);
    await operation.save({ recovery: undefined, hold: undefined });
    throw error;
  }

  /** Even a request that the leader refuses may have paused all pools, so it is not repeated in this window. */
  async #hasRequestedSwitchover({ id }: RunningOperation): Promise<boolean> {
    try {
      const { operations } = await this.#node.read();
      return operations.some((record) => record.parent === id && record.is_irreversible === true);
    } catch (error) {
      this.#node.log(`cannot tell whether a switchover was requested: ${reasonOf(error)}; assuming that it was`);
      return true;
    }
  }

  async #install(prepared: Prepared, operation: RunningOperation): Promise<void> {
    const packages = mergedPackages(this.#state.report, prepared.report);
    await this.#save({ state: 'updating', reason: prepared.report.reason, wouldLose: false, ...packages });
    await this.#node.publish(this.#state.report);
    await prepared.run(operation, async () => {
      await this.#save({}, { turn: { starts: 1, ...this.#state.turn, phase: 'rebooting' } });
      try {
        await operation.confirm({ data: { back_by_ms: this.#node.nowMs() + this.#settings.rebootTimeoutMs } });
      } catch (error) {
        // The record would otherwise announce a reboot that never begins, and a removal of the node would be refused.
        await operation.save({ data: { back_by_ms: null } });
        throw error;
      }
    });
  }
}

function isSameJson(a: object, b: object): boolean {
  return isDeepStrictEqual(JSON.parse(JSON.stringify(a)), JSON.parse(JSON.stringify(b)));
}

/** Names the package that dpkg blames, or else keeps the first line. The rest quotes the host's logs, which do not belong in etcd. */
function failureLine(error: unknown): string {
  const blamed = error instanceof StepFailure ? error.blamedPackage : undefined;
  return blamed === undefined ? reasonOf(error).split('\n', 1).join('') : `dpkg could not install ${blamed}`;
}
