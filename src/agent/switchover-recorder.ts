// Keeps the record of a switchover that has no other owner: one that was scheduled or requested over REST, or whose kornakctl was killed.
// It only reads the HA loop's snapshots. The loop never waits for it, and proceeds whether or not the record can be written.
import { OperationConflict, type OperationRequest, type RunningOperation } from '../client/record/operation.ts';
import { Operations } from '../client/record/operations.ts';
import { reasonOf } from '../core/basics/thrown.ts';
import { scheduledMs } from '../core/model/timestamp.ts';
import type { ClusterView, FailoverRequest } from '../core/model/cluster.ts';
import { holdFor } from '../core/operations/holds.ts';
import {
  droppedProblem,
  LEADER_CHANGE_MS,
  type LeaderChangeStage,
  leaderChangeStage,
  switchoverDetail,
  unconfirmedProblem,
} from '../core/operations/leader-change.ts';
import { OPERATION_ERRORS } from '../errors/operations.ts';
import type { Clock } from '../ports/clock.ts';
import type { Log } from '../ports/log.ts';
import type { RuntimeApi } from '../ports/runtime-api.ts';
import type { Store } from '../ports/store.ts';
import { keysBelow } from '../core/layout/keys.ts';
import type { LiveConfig } from './settings/live-config.ts';
import type { AgentLog } from './log/agent-log.ts';
import { deadlineIn, poll } from '../system/deadline.ts';
import { Refusal } from '../system/refusal.ts';
import { SiteReturner } from './site-returner.ts';

interface AgentParts {
  readonly live: LiveConfig;
  readonly store: Store;
  readonly clock: Clock;
  readonly log: AgentLog;
}

interface RecorderParts {
  readonly name: string;
  readonly operations: Operations;
  readonly clock: Clock;
  readonly log: Pick<Log, 'log'>;
}

interface Switchover {
  readonly request: FailoverRequest;
  /** Of the failover key. */
  readonly revision: number;
  readonly givenUp: AbortController;
  stage: LeaderChangeStage;
}

const POLL_MS = 100;
/** How long a request that this agent wrote may take to appear in a snapshot. */
const APPEAR_MS = 15_000;

export function recordSwitchovers({ live, store, clock, log }: AgentParts, runtimeApi: RuntimeApi): SwitchoverRecorder {
  const { name, storePrefix } = live.now;
  const operations = new Operations(store, keysBelow(storePrefix), clock, {
    member: name,
    requestedBy: 'a REST client',
  });
  const recorder = new SwitchoverRecorder({ name, operations, clock, log: log.of('ha') });
  runtimeApi.onSnapshot(({ observation: { cluster, wallMs } }) => {
    if (cluster.kind === 'seen') recorder.look(cluster.value, wallMs);
  });
  const returner = new SiteReturner({
    operations,
    submit: recorder.submit.bind(recorder),
    runtimeApi,
    log: log.of('ha'),
  });
  runtimeApi.onSnapshot(({ observation }) => returner.look(observation));
  return recorder;
}

export class SwitchoverRecorder {
  readonly #parts: RecorderParts;
  #last: Switchover | undefined;

  constructor(parts: RecorderParts) {
    this.#parts = parts;
  }

  /** Call it after every cycle that has seen etcd. */
  look(view: ClusterView, wallMs: number): void {
    const { name, log } = this.#parts;
    const last = this.#last;
    if (last?.stage.kind === 'waiting') {
      last.stage = leaderChangeStage(view, name);
      return;
    }
    const { value: request, revision } = view.failover;
    if (
      request?.leader !== name ||
      view.leader?.name !== name ||
      revision === last?.revision ||
      !isDue(request, view, wallMs)
    )
      return;
    this.#last = { request, revision, givenUp: new AbortController(), stage: leaderChangeStage(view, name) };
    this.#record(this.#last).catch((error: unknown) =>
      log.log('INFO', `the switchover has no operation record: ${reasonOf(error)}`),
    );
  }

  /** For a switchover that the agent itself requests with `write`. The record comes first, so another operation can exclude it. */
  submit(request: FailoverRequest, requestedBy: string, write: () => Promise<void>): Promise<LeaderChangeStage> {
    const { operations, clock } = this.#parts;
    return operations.run({ kind: 'switchover', detail: switchoverDetail(request), requestedBy }, async (operation) => {
      const before = this.#last;
      await operation.passPointOfNoReturn();
      await write();
      const appeared = (): Switchover | undefined => (this.#last === before ? undefined : this.#last);
      const switchover = await poll(appeared, POLL_MS, deadlineIn(clock, APPEAR_MS, operation.signal));
      if (switchover === undefined) throw new Refusal(droppedProblem('switchover'));
      return this.#follow(switchover, operation);
    });
  }

  /** The agent is exiting. */
  close(): void {
    this.#last?.givenUp.abort();
  }

  async #record(switchover: Switchover): Promise<void> {
    const { operations } = this.#parts;
    const { request, givenUp } = switchover;
    const requestedBy = request.scheduledAt === undefined ? undefined : 'the schedule';
    const start = (more?: Partial<OperationRequest>): Promise<unknown> =>
      operations.start(
        { kind: 'switchover', detail: switchoverDetail(request), requestedBy, signal: givenUp.signal, ...more },
        (operation) => this.#follow(switchover, operation),
      );
    const owned = (await operations.list()).find(({ kind, state }) => kind === 'switchover' && state === 'running');
    if (owned !== undefined) {
      const { problem, parent, requested_by: user } = await operations.follow(owned.id, () => undefined);
      if (problem?.code === OPERATION_ERRORS.ownerLost.code) await start({ resumes: true, parent, requestedBy: user });
      return;
    }
    await start().catch((error: unknown) => {
      // The request has been accepted already, so it is shown inside the operation that would have excluded it.
      if (error instanceof OperationConflict) return start({ parent: error.blocker.id });
      throw error;
    });
  }

  async #follow(switchover: Switchover, operation: RunningOperation): Promise<LeaderChangeStage> {
    await operation.passPointOfNoReturn({ hold: holdFor('switchover', { members: [this.#parts.name] }) });
    const hasEnded = (): true | undefined => {
      if (switchover.stage.kind !== 'waiting') return true;
      const { kind: _, ...progress } = switchover.stage;
      operation.progress(progress);
      return undefined;
    };
    await poll(hasEnded, POLL_MS, deadlineIn(this.#parts.clock, LEADER_CHANGE_MS, operation.signal));
    const { stage, givenUp } = switchover;
    if (stage.kind === 'promoted') return stage;
    if (stage.kind === 'dropped') throw new Refusal(droppedProblem('switchover'));
    // Aborting makes the record end as interrupted instead of failed.
    const unknown = new Refusal(unconfirmedProblem('switchover', stage.waiting_for));
    givenUp.abort(unknown);
    throw unknown;
  }
}

function isDue(request: FailoverRequest, { config }: ClusterView, wallMs: number): boolean {
  return request.scheduledAt === undefined || (config.value?.paused !== true && (scheduledMs(request) ?? 0) <= wallMs);
}
