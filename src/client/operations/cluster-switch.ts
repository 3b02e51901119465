// Carries out a switchover between two clusters: reads both, takes the step that core/cluster-switch decides, and repeats.
import { leaderReport, type Pair, whyNotSwitchable } from '../../core/cluster-switch/review.ts';
import {
  abandonment,
  mayBePromoted,
  nextStep,
  settledLeader,
  type SwitchWrite,
} from '../../core/cluster-switch/steps.ts';
import { type ClusterSwitch, switchOf, unfinishedSwitch } from '../../core/model/cluster-switch.ts';
import { durationText } from '../../core/model/units.ts';
import { holdFor } from '../../core/operations/holds.ts';
import { CLUSTER_SWITCH_ERRORS } from '../../errors/cluster-switch.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Warning } from '../../errors/problem.ts';
import { Refusal } from '../../system/refusal.ts';
import type { Observer } from '../client.ts';
import type { RunningOperation } from '../record/operation.ts';
import {
  awaitArchiving,
  checkClusters,
  checkReverseLogin,
  holdsWithin,
  POLL_MS,
  readPair,
  type SwitchCluster,
  type SwitchClusters,
} from './cluster-switch-plan.ts';
import { type RunOptions, runRecorded } from './recorded.ts';

export interface SwitchRequest {
  readonly clusters: SwitchClusters;
  readonly record: ClusterSwitch;
  readonly isCancelling?: boolean;
}

export interface SwitchOptions extends RunOptions {
  /** The limit for each phase. */
  readonly timeoutMs: number;
  readonly onWarning: (message: string) => void;
  /** The target accepts writes. Called before the waits that need not delay the clients. */
  readonly onSwitched: (pair: Pair, record: ClusterSwitch) => void;
}

const KIND = 'cluster switchover';
const RECOVERY = 'run "kornakctl switchover --to-cluster FILE" with --resume or --cancel';

/** Finds the switchover to continue, whichever cluster is named first. A finished one counts, so that repeating the command is harmless. */
export async function findClusterSwitch(given: SwitchClusters, isCancelling: boolean): Promise<SwitchRequest> {
  const read = await readPair(given);
  const own = read.source.view;
  const other = read.target.view;
  const record = unfinishedSwitch(own) ?? unfinishedSwitch(other) ?? lastOutcome(read);
  const isReversed = (record === switchOf(own)) === (record.role === 'target');
  const ordered = <Each>(pair: Pair<Each>): Pair<Each> =>
    isReversed ? { source: pair.target, target: pair.source } : pair;
  const pair = ordered(read);
  if (isCancelling && (record.phase === 'done' || mayBePromoted(pair.target.view)))
    throw new Refusal(CLUSTER_SWITCH_ERRORS.tooLate({ target: pair.target.label }));
  // Only these checks show that a source without a record is the right cluster.
  const isUnproven = record.phase === 'prepared' && switchOf(pair.source.view)?.id !== record.id;
  const problem = isUnproven && !isCancelling ? whyNotSwitchable(pair) : undefined;
  if (problem !== undefined) throw new Refusal(problem);
  return { clusters: ordered(given), record, isCancelling };
}

/** The last switchover, if it has left the roles that the command asks for, or was cancelled on the way to them. */
function lastOutcome({ source, target }: Pair): ClusterSwitch {
  const record = switchOf(source.view);
  const phase = source.view.config.value?.standbyCluster === undefined ? 'cancelled' : 'done';
  if (record?.role === 'source' && record.phase === phase && record.id === switchOf(target.view)?.id) return record;
  throw new Refusal(CLUSTER_SWITCH_ERRORS.noSwitch());
}

/** Returns when the clusters have the requested roles. Throws Refusal otherwise. */
export function runClusterSwitch(request: SwitchRequest, options: SwitchOptions): Promise<void> {
  const { source, target } = request.clusters;
  const detail = request.isCancelling === true ? 'cancel' : `from ${source.name} to ${target.name}`;
  const recorded = (
    { client, name }: SwitchCluster,
    work: (operation: RunningOperation) => Promise<void>,
  ): Promise<void> => runRecorded(client.dcs.operations(name), { kind: KIND, detail, resumes: true }, options, work);
  return recorded(source, (first) =>
    recorded(target, (second) => new SwitchRun(request, options, [first, second]).run()),
  );
}

/** Lifts the protections in one cluster without asking the other. The operation record keeps a running switchover from overlapping it. */
export function abandonClusterSwitch({ name, client: { dcs } }: SwitchCluster, options: RunOptions): Promise<void> {
  return runRecorded(dcs.operations(name), { kind: KIND, detail: 'abandon', resumes: true }, options, async () => {
    const write = abandonment((await dcs.read(name)).view);
    if (write === undefined) throw new Refusal(CLUSTER_SWITCH_ERRORS.noSwitch());
    await dcs.writeSwitch(name, write);
    await dcs.record(name, auditText(write.record));
  });
}

function auditText({ source, target, phase }: ClusterSwitch): string {
  return `switchover from cluster ${source} to cluster ${target}: ${phase}`;
}

function warningOf(error: unknown): Warning {
  if (error instanceof KornakError) return error.problem;
  throw error;
}

class SwitchRun {
  readonly #request: SwitchRequest;
  readonly #options: SwitchOptions;
  readonly #operations: readonly RunningOperation[];
  readonly #observer: Observer;
  /** Why to cancel. */
  #objection: Warning | undefined;
  #phases = '';
  #deadlineMs = 0;

  constructor(request: SwitchRequest, options: SwitchOptions, operations: readonly RunningOperation[]) {
    this.#request = request;
    this.#options = options;
    this.#operations = operations;
    this.#objection = request.isCancelling === true ? { message: 'an operator cancelled it' } : undefined;
    // Its sleep does not throw after a cancellation, because the rollback must wait too.
    this.#observer = {
      now: () => options.observer.now(),
      sleep: (ms) => options.observer.sleep(ms),
      progress(phase = KIND) {
        for (const operation of operations) operation.progress({ phase });
      },
    };
  }

  async run(): Promise<void> {
    const hold = holdFor('cluster stop', { estimateMs: this.#options.timeoutMs });
    await this.#inBoth((operation) => operation.save({ hold }));
    const { pair, record } = await this.#advance();
    if (record.phase === 'done') this.#options.onSwitched(pair, record);
    await this.#inBoth((operation) => operation.save({ recovery: undefined }));
    const { isCancelling, clusters } = this.#request;
    if (record.phase === 'done' && isCancelling === true)
      throw new Refusal(CLUSTER_SWITCH_ERRORS.tooLate({ target: clusters.target.label }));
    if (record.phase === 'abandoned') throw new Refusal(CLUSTER_SWITCH_ERRORS.noSwitch());
    await (record.phase === 'done' ? this.#afterSwitch(record) : this.#afterCancellation(record));
  }

  async #inBoth(work: (operation: RunningOperation) => Promise<void>): Promise<void> {
    await Promise.all(this.#operations.map(work));
  }

  #restartTimer(): void {
    this.#deadlineMs = this.#observer.now().getTime() + this.#options.timeoutMs;
  }

  async #advance(): Promise<{ readonly pair: Pair; readonly record: ClusterSwitch }> {
    this.#restartTimer();
    for (;;) {
      const pair = await this.#read();
      const aborted = this.#operations.find(({ signal }) => signal.aborted);
      this.#objection ??= aborted && warningOf(aborted.signal.reason);
      const step = nextStep(pair, this.#request.record, this.#objection?.message);
      if (step.kind === 'end') return { pair, record: step.record };
      if (step.kind === 'refuse') throw new Refusal(step.problem);
      if (step.kind === 'wait') await this.#wait(`waiting for ${step.what}`, step.isCancellable);
      else if (await this.#mayWrite(step.record, pair)) await this.#write(step);
    }
  }

  async #read(): Promise<Pair> {
    for (;;) {
      try {
        const pair = await readPair(this.#request.clusters);
        const phases = [pair.source, pair.target].map(({ view }) => switchOf(view)?.phase).join();
        if (phases !== this.#phases) this.#restartTimer();
        this.#phases = phases;
        return pair;
      } catch (error) {
        await this.#wait(warningOf(error).message, false);
      }
    }
  }

  async #wait(what: string, isCancellable: boolean): Promise<void> {
    this.#observer.progress(what);
    if (this.#observer.now().getTime() < this.#deadlineMs) return this.#observer.sleep(POLL_MS);
    const reason = `timed out after ${durationText(this.#options.timeoutMs)}: ${what}`;
    if (!isCancellable || this.#objection !== undefined)
      throw new Refusal(CLUSTER_SWITCH_ERRORS.unfinished({ reason }));
    this.#objection = { message: reason };
    this.#restartTimer();
  }

  /** The checks are repeated before the demotion, because the plan may be old. */
  async #mayWrite({ phase }: ClusterSwitch, pair: Pair): Promise<boolean> {
    const { clusters } = this.#request;
    try {
      if (phase === 'prepared') await this.#inBoth((operation) => operation.confirm({ recovery: RECOVERY }));
      if (phase === 'promoting') await this.#inBoth((operation) => operation.passPointOfNoReturn());
      if (phase !== 'demoted') return true;
      this.#observer.progress('checking the reverse login and the lag');
      for (const warning of await checkReverseLogin(clusters, pair.source)) this.#options.onWarning(warning);
      await checkClusters(clusters, pair, this.#observer);
      await this.#inBoth((operation) => operation.confirm());
      return true;
    } catch (error) {
      this.#objection = warningOf(error);
      return false;
    }
  }

  /** After a conflict or an unknown outcome, the next read shows what to do. */
  async #write(write: SwitchWrite): Promise<void> {
    const { client, name } = this.#request.clusters[write.record.role];
    try {
      await client.dcs.writeSwitch(name, write);
      await client.dcs.record(name, auditText(write.record));
    } catch (error) {
      await this.#wait(warningOf(error).message, true);
    }
  }

  #until(what: string, isMet: (pair: Pair) => boolean): Promise<boolean> {
    this.#observer.progress(what);
    const onError = (error: unknown): boolean => {
      this.#observer.progress(warningOf(error).message);
      return false;
    };
    return holdsWithin(this.#options.timeoutMs, this.#observer, () =>
      readPair(this.#request.clusters).then(isMet, onError),
    );
  }

  async #afterSwitch({ final, timeline }: ClusterSwitch): Promise<void> {
    const { source, target } = this.#request.clusters;
    const isFollowing = await this.#until(`waiting for ${source.label} to stream from ${target.label}`, (pair) => {
      const report = leaderReport(pair.source);
      return report?.isStreaming === true && report.position.timeline > (final?.timeline ?? timeline);
    });
    for (const warning of (await awaitArchiving(target, this.#observer)).warnings) this.#options.onWarning(warning);
    if (!isFollowing)
      throw new Refusal(CLUSTER_SWITCH_ERRORS.notFollowing({ source: source.label, target: target.label }));
  }

  async #afterCancellation({ id, reason = '' }: ClusterSwitch): Promise<void> {
    const { label } = this.#request.clusters.source;
    const isBack = await this.#until(
      `waiting for a primary in ${label}`,
      ({ source }) =>
        (switchOf(source.view)?.id === id ? settledLeader(source) : leaderReport(source))?.isPrimary === true,
    );
    if (!isBack)
      throw new Refusal(
        CLUSTER_SWITCH_ERRORS.unfinished({ reason: `it was cancelled (${reason}), but ${label} has no primary` }),
      );
    if (this.#request.isCancelling === true) return;
    const problem = CLUSTER_SWITCH_ERRORS.cancelled({ source: label, reason });
    throw new Refusal({ ...problem, hint: this.#objection?.hint ?? problem.hint });
  }
}
