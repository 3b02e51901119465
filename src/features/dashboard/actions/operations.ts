// Plans and runs actions. An action runs on the server, so it continues when its page is closed, and every page sees its progress.
import { randomUUID } from 'node:crypto';
import { readExisting } from '../../../client/read-cluster.ts';
import { DASHBOARD_ERRORS } from '../../../errors/features/dashboard.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { Refusal } from '../../../system/refusal.ts';
import { failureOf } from '../failure.ts';
import type { Hub } from '../hub.ts';
import type { Action, Operation, Plan } from '../protocol.ts';
import type { DashboardSource } from '../source.ts';
import type { ClusterMonitor } from '../state/cluster-monitor.ts';
import { backupAction } from './backup-action.ts';
import { pauseAction, reinitializeAction, restartAction, switchoverAction } from './cluster-actions.ts';
import { configAction } from './config-action.ts';
import type { ActionDefinition, ActionSession } from './definition.ts';
import { RecordingTerminal } from './recording-terminal.ts';

const FINISHED_KEPT = 10;

export interface OperationParts {
  readonly source: DashboardSource;
  readonly monitor: ClusterMonitor;
  readonly hub: Hub;
  readonly signal: AbortSignal;
  /** Called when an action has ended. */
  readonly onEnd: () => void;
}

export class Operations {
  readonly #parts: OperationParts;
  /** The running operations, by the resource that they use. */
  readonly #running = new Map<string, Operation>();
  #all: readonly Operation[] = [];

  constructor(parts: OperationParts) {
    this.#parts = parts;
    parts.hub.publish('operations', []);
  }

  async plan(action: Action, user: string): Promise<Plan> {
    const { source, monitor, signal } = this.#parts;
    const definition = definitionOf(action, source.cluster);
    const { command } = definition;
    try {
      this.#assertFree(definition);
      const session = sessionOf(source, user, new RecordingTerminal(signal));
      const { view } = await readExisting(source.cluster, session);
      return { command, ...(await definition.plan({ view, overview: monitor.overview() }, session)) };
    } catch (error) {
      if (!(error instanceof KornakError)) throw error;
      return { command, steps: [], warnings: [], refusal: failureOf(error) };
    }
  }

  /** Returns at once. Throws Refusal if a conflicting action is running. */
  start(action: Action, user: string): Operation {
    const definition = definitionOf(action, this.#parts.source.cluster);
    this.#assertFree(definition);
    const { title, resource } = definition;
    const started: Operation = {
      id: randomUUID(),
      kind: action.kind,
      title,
      user,
      startedAt: Date.now(),
      state: 'running',
      lines: [],
    };
    this.#running.set(resource, started);
    this.#show(started);
    this.#run(definition, started).catch((error: unknown) => this.#parts.source.logError(error));
    return started;
  }

  #assertFree({ resource }: ActionDefinition): void {
    const running = this.#running.get(resource);
    if (running !== undefined) throw new Refusal(DASHBOARD_ERRORS.busy({ title: running.title, user: running.user }));
  }

  async #run(definition: ActionDefinition, started: Operation): Promise<void> {
    const { source, signal, onEnd } = this.#parts;
    const terminal: RecordingTerminal = new RecordingTerminal(signal, () =>
      this.#show({ ...started, lines: terminal.lines, progress: terminal.current }),
    );
    const session = sessionOf(source, started.user, terminal);
    const failure = await definition.run(session).then(
      () => undefined,
      (error: unknown) => {
        if (!(error instanceof KornakError)) source.logError(error);
        return failureOf(error);
      },
    );
    const state = failure === undefined ? 'succeeded' : 'failed';
    this.#running.delete(definition.resource);
    this.#show({ ...started, state, failure, lines: terminal.lines, endedAt: Date.now() });
    onEnd();
    await session.dcs.record(source.cluster, `${started.title}: ${failure === undefined ? state : failure.message}`);
  }

  #show(operation: Operation): void {
    this.#all = [operation, ...this.#all.filter(({ id }) => id !== operation.id)]
      .toSorted((a, b) => b.startedAt - a.startedAt)
      .filter(({ state }, index) => state === 'running' || index < FINISHED_KEPT);
    this.#parts.hub.publish('operations', this.#all);
  }
}

function definitionOf(action: Action, cluster: string): ActionDefinition {
  if (action.kind === 'switchover') return switchoverAction(cluster, action.leader, action.candidate);
  if (action.kind === 'restart') return restartAction(cluster, action.isPendingOnly);
  if (action.kind === 'reinitialize') return reinitializeAction(cluster, action.member);
  if (action.kind === 'backup') return backupAction(cluster, action.type);
  if (action.kind === 'edit-config') return configAction(cluster, action);
  return pauseAction(cluster, action.kind);
}

/** Every request and every audit entry of the session names the user. */
function sessionOf(
  { cluster, dcs, callApi }: DashboardSource,
  user: string,
  terminal: RecordingTerminal,
): ActionSession {
  const caller = `${user} (dashboard)`;
  return {
    terminal,
    dcs: { ...dcs, record: (name, text) => dcs.record(name, text, caller) },
    callApi: (call) => callApi({ ...call, userAgent: caller }),
    scope: cluster,
    ownApiUrl: undefined,
    isStrict: true,
  };
}
