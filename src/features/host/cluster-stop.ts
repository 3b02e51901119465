// The only way in which a feature stops the whole cluster and gives it new data. The decisions are in core/stop.
import { type CallApi, withPath } from '../../api/client.ts';
import type { Keys } from '../../core/layout/keys.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import { awaitedForStop, silentLeader, type Vacancy, vacancyAt } from '../../core/stop/obstacles.ts';
import { requestOverwrite } from '../../core/stop/overwrite.ts';
import { adoptSource, type Source } from '../../core/stop/source-writes.ts';
import { commitVersion, type OtherVersion, renewStart, restartUnchanged } from '../../core/stop/upgrade-writes.ts';
import * as writes from '../../core/stop/writes.ts';
import { RESTORE_ERRORS } from '../../errors/features/restore.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Store } from '../../ports/store.ts';
import { deadlineIn, poll } from '../../system/deadline.ts';
import { Refusal } from '../../system/refusal.ts';

const RETRY_MS = 200;
const WRITE_MS = 30_000;
const TXN = { budgetMs: 5_000 };
const POLL_MS = 50;
const STOP_MS = 900_000;
const LOCAL_STOP_MS = 60_000;
const ASK_MS = 2_000;

export interface StopParts {
  readonly store: Pick<Store, 'txn'>;
  readonly keys: Keys;
  readonly clock: Clock;
  readonly callApi: CallApi;
  /** A linearizable read. Rejects if etcd is unreachable. */
  readonly read: () => Promise<ClusterView>;
  readonly isStoppedHere: () => boolean;
}

export interface StopWish {
  /** The highest timeline number that is in use outside etcd, as in an archive. Undefined reserves none. */
  readonly highestTimeline: number | undefined;
  /** Runs when no primary can be running, possibly more than once. Returns what the stop must still wait for. */
  readonly alsoAwait?: (view: ClusterView) => Promise<string | undefined>;
  readonly signal: AbortSignal;
  readonly onWait: (awaited: string) => void;
}

/** One operation's request. It outlives the feature host, and every method may be repeated. They throw Refusal. */
export class ClusterStop {
  readonly #parts: StopParts;
  readonly #request: writes.StopRequest;
  readonly #kind: string;

  constructor(parts: StopParts, request: writes.StopRequest) {
    this.#parts = parts;
    this.#request = request;
    this.#kind = request.other?.kind ?? 'restore';
  }

  /** Comes first, and stops nothing. `resumable` is an earlier operation of this member that must not be replaced. */
  async announce(resumable?: string): Promise<void> {
    await this.#transact((state) => writes.announce(state, resumable));
  }

  /**
   * Stops every member until `commit` or `release`, and waits until no primary can be running. Returns the highest timeline number in
   * use. The next one is reserved for the new data.
   */
  async stop({ highestTimeline, alsoAwait, signal, onWait }: StopWish): Promise<number> {
    const { clock } = this.#parts;
    signal.throwIfAborted();
    await this.#transact(writes.requestStop);
    let awaited = 'etcd';
    let vacancy: Vacancy | undefined;
    const attempt = async (): Promise<number | undefined> => {
      const state = await this.#read();
      if (state === undefined) return undefined;
      const { view } = state;
      this.assertOwned(view);
      vacancy = vacancyAt(view, clock.bootMs(), vacancy);
      const aboveTimeline = Math.max(highestTimeline ?? 0, writes.highestTimelineIn(view));
      const pending = (await this.#awaited(view, vacancy)) ?? (await alsoAwait?.(view));
      const reserved = highestTimeline === undefined ? undefined : aboveTimeline + 1;
      const failure = pending ?? (await this.#send(writes.reserveTimeline(state, reserved)));
      if (failure === undefined) return aboveTimeline;
      awaited = pending ?? 'etcd';
      onWait(awaited);
      return undefined;
    };
    const stopped = await poll(attempt, POLL_MS, deadlineIn(clock, STOP_MS, signal));
    if (stopped !== undefined) return stopped;
    throw new Refusal(
      RESTORE_ERRORS.clusterDidNotStop({ kind: this.#kind, reason: `timed out waiting for ${awaited}` }),
    );
  }

  /** Asks only this member to leave /sync and stop, until `release`. Does not wait for that. */
  async stopForOverwrite(): Promise<void> {
    await this.#transact(requestOverwrite);
  }

  /** Call it before changing the data directory: the agent may have been restarted since the cluster stopped. */
  async awaitLocalStop(): Promise<void> {
    const { clock, isStoppedHere } = this.#parts;
    if (await poll(() => isStoppedHere() || undefined, POLL_MS, deadlineIn(clock, LOCAL_STOP_MS))) return;
    const reason = `PostgreSQL is not being kept stopped on ${this.#request.member}`;
    throw new Refusal(RESTORE_ERRORS.clusterDidNotStop({ kind: this.#kind, reason }));
  }

  /** This member becomes the leader with the data that it has now, and the others are rebuilt from it. */
  async commit(data: writes.NewData): Promise<void> {
    await this.#transact((state) => writes.commitData(state, data));
  }

  /** Like `commit`, for data of another major version. The member may put that data in place afterwards. */
  async commitVersion(data: OtherVersion): Promise<void> {
    await this.#transact((state) => commitVersion(state, data));
  }

  /** For a standby cluster, which needs no stop: its members move their data aside, and clone the source. */
  async adoptSource(source: Source): Promise<void> {
    await this.#transact((state) => adoptSource(state, source));
  }

  /** After `commitVersion`, while this member is not ready to start. */
  async renew(): Promise<void> {
    await this.#transact(renewStart);
  }

  /** Like `release`, but a primary that was shut down cleanly on `timeline` continues without an election. */
  async restartUnchanged(timeline: number | undefined): Promise<void> {
    await this.#transact((state) => restartUnchanged(state, timeline));
  }

  /** Call it before putting the old data back. Returns false if the new data has been committed. */
  async preventCommit(data: writes.NewData): Promise<boolean> {
    return !writes.isCommitted(await this.#transact((state) => writes.preventCommit(state, data)), data);
  }

  async release(): Promise<void> {
    await this.#transact(writes.release);
  }

  /** For a request that this member knows nothing about. Refused if its data directory may have been exchanged. */
  async releaseAbandoned(): Promise<void> {
    await this.#transact(writes.releaseAbandoned);
  }

  assertOwned(view: ClusterView): void {
    const problem = writes.whyLost(view, this.#request);
    if (problem !== undefined) throw new Refusal(problem);
  }

  /** A leader in failsafe mode needs no grant from a member that is not in /failsafe, so it is also asked. */
  async #awaited(view: ClusterView, vacancy: Vacancy | undefined): Promise<string | undefined> {
    const { clock, callApi, isStoppedHere } = this.#parts;
    const { member } = this.#request;
    const vacantMs = vacancy === undefined ? 0 : clock.bootMs() - vacancy.sinceMs;
    const awaited = awaitedForStop(view, { member, isStoppedHere: isStoppedHere(), vacantMs });
    const last = silentLeader(view, member);
    if (awaited !== undefined || last === undefined) return awaited;
    const url = withPath(view.failsafe.value?.[last] ?? '', '/primary');
    const reply = url === undefined ? undefined : await callApi({ method: 'GET', url, budgetMs: ASK_MS });
    return reply?.kind === 'answered' && reply.status === 200 ? `${last} to leave failsafe mode` : undefined;
  }

  /** Returns the view from which the successful write was decided. */
  async #transact(decide: (state: writes.StopState) => writes.StopWrite): Promise<ClusterView> {
    let detail: string | undefined;
    const attempt = async (): Promise<ClusterView | undefined> => {
      const state = await this.#read();
      detail = state === undefined ? 'it is unreachable' : await this.#send(decide(state));
      return detail === undefined ? state?.view : undefined;
    };
    const view = await poll(attempt, RETRY_MS, deadlineIn(this.#parts.clock, WRITE_MS));
    if (view === undefined) throw new Refusal(RESTORE_ERRORS.etcdWrite({ kind: this.#kind, detail: detail ?? '' }));
    return view;
  }

  async #read(): Promise<writes.StopState | undefined> {
    const view = await this.#parts.read().catch(() => undefined);
    return view && { view, keys: this.#parts.keys, request: this.#request };
  }

  /** Returns the reason if the write is not known to have been applied. */
  async #send(write: writes.StopWrite): Promise<string | undefined> {
    if (write.kind === 'refused') throw new Refusal(write.problem);
    if (write.kind === 'none') return undefined;
    const outcome = await this.#parts.store.txn(write.txn, TXN);
    if ('why' in outcome) return outcome.why;
    return outcome.kind === 'done' ? undefined : "the cluster's keys kept changing";
  }
}
