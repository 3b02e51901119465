// Plans and starts actions, and shows the cluster's operation records. An action runs on the server, so it continues when its page is closed.
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { Client, Observer } from '../../../client/client.ts';
import { unconfirmedLines } from '../../../client/operations/confirmed.ts';
import { readExisting } from '../../../client/read-cluster.ts';
import { OperationConflict } from '../../../client/record/operation.ts';
import type { OperationRecord } from '../../../core/operations/record.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { DASHBOARD_ERRORS } from '../../../errors/features/dashboard.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { Refusal } from '../../../system/refusal.ts';
import { shellCommand } from '../../../system/shell-quote.ts';
import { failureOf } from '../failure.ts';
import type { Hub } from '../hub.ts';
import type { Action, Operation, Plan } from '../protocol.ts';
import type { DashboardSource } from '../source.ts';
import type { ClusterMonitor } from '../state/cluster-monitor.ts';
import { callerOf, FINISHED_SHOWN, shownOperation, shownOperations } from '../state/shown-operations.ts';
import type { ActionRequest } from './action.ts';
import { commandOf, planAction, type PlannedAction } from './definitions.ts';

export interface OperationParts {
  readonly source: DashboardSource;
  readonly monitor: ClusterMonitor;
  readonly hub: Hub;
  readonly signal: AbortSignal;
  /** Called when an action has ended. */
  readonly onEnd: () => void;
}

type Confirmed = NonNullable<ActionRequest['confirmed']>;

export class Operations {
  readonly #parts: OperationParts;
  /** The records of this dashboard's recent actions, by id. They are newer than those in etcd. */
  readonly #own = new Map<string, OperationRecord>();

  constructor(parts: OperationParts) {
    this.#parts = parts;
    this.publish();
  }

  async plan(action: Action, user: string): Promise<Plan> {
    const { cluster, dcs } = this.#parts.source;
    const command = shellCommand('kornakctl', ...commandOf(action, cluster));
    try {
      // The leader decides whether a backup can start or queue, and nothing excludes the other actions.
      if (action.kind === 'switchover' || action.kind === 'restart')
        await dcs.operations(cluster).check({ kind: action.kind === 'restart' ? 'rolling restart' : action.kind });
      return { command, ...(await (await this.#planned(action, user)).preview()) };
    } catch (error) {
      if (!(error instanceof KornakError)) throw error;
      return { command, steps: [], warnings: [], refusal: failureOf(asBusy(error)) };
    }
  }

  /** Returns as soon as the action has its record. Throws Refusal if it cannot start, or if its plan is not the confirmed one. */
  async start({ confirmed, ...action }: ActionRequest, user: string): Promise<Operation> {
    if (confirmed === undefined)
      throw new Refusal(DASHBOARD_ERRORS.invalidRequest({ detail: 'it lacks the plan that was confirmed' }));
    const planned = await this.#planned(action, user);
    if (planned.isExact !== true) assertConfirmed(await planned.preview(), confirmed);
    return new Promise((resolve, reject) => {
      this.#run(planned, callerOf(user), (record) => resolve(shownOperation(record))).catch(reject);
    });
  }

  publish(): void {
    const { hub, monitor } = this.#parts;
    hub.publish('operations', shownOperations(monitor.operations(), [...this.#own.values()]));
  }

  async #planned(action: Action, user: string): Promise<PlannedAction> {
    const { source, monitor, hub, signal } = this.#parts;
    // Without an open page, the members' last answers can be of any age.
    if (!hub.hasListeners) await monitor.refresh();
    const client = clientOf(source, callerOf(user));
    const { view } = await readExisting(source.cluster, client);
    return planAction(action, {
      cluster: source.cluster,
      view,
      overview: monitor.overview(),
      revisions: monitor.editedRevisions,
      client,
      observer: clockUntil(signal),
    });
  }

  /** Rejects only if the action got no record. A later failure is in the record. */
  async #run(planned: PlannedAction, requestedBy: string, onRecord: (record: OperationRecord) => void): Promise<void> {
    const { source, signal, onEnd } = this.#parts;
    let last: OperationRecord | undefined;
    const onChange = (record: OperationRecord): void => {
      last = record;
      this.#remember(record);
      onRecord(record);
    };
    await planned.run({ requestedBy, signal, onChange, observer: clockUntil(signal) }).catch((error: unknown) => {
      if (last === undefined) throw asBusy(error);
      if (!(error instanceof KornakError)) source.logError(error);
      if (last.state === 'running') onChange({ ...last, state: 'interrupted', problem: failureOf(error) });
    });
    onEnd();
    if (last === undefined) return;
    const { title, state, failure } = shownOperation(last);
    await source.dcs.record(source.cluster, `${title}: ${failure?.message ?? state}`, requestedBy);
  }

  #remember(record: OperationRecord): void {
    this.#own.set(record.id, record);
    const finished = [...this.#own.values()].filter(({ state }) => state !== 'running');
    for (const { id } of finished.slice(0, -FINISHED_SHOWN)) this.#own.delete(id);
    this.publish();
  }
}

/** Throws Refusal if the steps differ, or if there is a new warning. */
function assertConfirmed({ steps, warnings }: Confirmed, confirmed: Confirmed): void {
  const [warning] = unconfirmedLines(warnings, confirmed.warnings);
  const detail = isDeepStrictEqual(steps, confirmed.steps)
    ? warning && `there is a new warning: ${warning}`
    : 'its steps are different now';
  if (detail !== undefined) throw new Refusal(CTL_ERRORS.planChanged({ detail }));
}

/** Names a running operation as the pages do. */
function asBusy(error: unknown): unknown {
  if (!(error instanceof OperationConflict) || error.blocker.state !== 'running') return error;
  const { title, user } = shownOperation(error.blocker);
  return new Refusal(DASHBOARD_ERRORS.busy({ title, user }));
}

/** The pages take the progress from the record. */
function clockUntil(signal: AbortSignal): Observer {
  return {
    progress: () => undefined,
    now: () => new Date(),
    sleep: (ms) =>
      sleep(ms, undefined, { signal }).catch(() => Promise.reject(new Refusal(DASHBOARD_ERRORS.stopped()))),
  };
}

/** Every request and every audit entry of the client names the caller. */
function clientOf({ cluster, dcs, callApi }: DashboardSource, caller: string): Client {
  return {
    dcs: { ...dcs, record: (name, text) => dcs.record(name, text, caller) },
    callApi: (call) => callApi({ ...call, userAgent: caller }),
    scope: cluster,
    ownApiUrl: undefined,
  };
}
