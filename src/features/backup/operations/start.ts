// Starts operations on the repository. Only the primary starts them, and they end when it is no longer the primary.
import { once } from 'node:events';
import {
  OperationConflict,
  type OperationRequest,
  type RunningOperation,
  type StartedOperation,
} from '../../../client/record/operation.ts';
import { locationOf } from '../../../config/features/backup-repository.ts';
import { TIMEOUT_MS_MAX } from '../../../config/features/backup.ts';
import { durationText } from '../../../core/model/units.ts';
import { type OperationRecord, operationText } from '../../../core/operations/record.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { Problem } from '../../../errors/problem.ts';
import { type Deadline, pause, poll } from '../../../system/deadline.ts';
import type { Watcher } from '../archive/watcher.ts';
import type { BackupContext, RepositorySetup } from '../member/repository-setup.ts';
import { recordAt } from '../records.ts';
import { withSecondHint } from '../../repository/second-texts.ts';

export interface Service {
  readonly setup: RepositorySetup;
  readonly watcher: Watcher;
}

/** The first repository, and the second, which may not be configured. */
export type Services = readonly [Service, Service];

export interface Operation extends Service {
  readonly task: RunningOperation;
  readonly deadline: Deadline;
}

export type Work = (operation: Operation) => Promise<unknown>;

const JOB_KINDS = ['backup', 'verify', 'expire', 'keep', 'drill'] as const;
export type JobKind = (typeof JOB_KINDS)[number];

/** Who requests the runs that no operator has asked for. */
export const AUTOMATIC = 'the backup scheduler';

const CHECK_MS = 250;
const EXIT_MS = 60_000;
const SILENCE_MS = 600_000;
/** It is long, because pgBackRest reports nothing while it verifies, or waits for a checkpoint. */
const STALL_MS = 86_400_000;
/** How long a replica's watch may take to show what the primary has written. */
const WATCH_DELAY_MS = 10_000;

function isJob({ kind }: OperationRecord): boolean {
  return JOB_KINDS.some((each) => each === kind);
}

/** Includes those that are queued, and the parts that run on replicas. */
export function runningJobs({ operations }: BackupContext): readonly OperationRecord[] {
  return operations
    .list()
    .filter((record) => isJob(record) && (operations.task(record.id) ?? record).state === 'running');
}

/** An operator's request waits for an automatic run, and for what an earlier primary or a replica is still stopping. */
export function startOnRequest(
  service: Service,
  kind: JobKind,
  requestedBy: string | undefined,
  work: Work,
): Promise<StartedOperation> {
  const { context } = service.setup;
  const waitsFor = (other: OperationRecord): boolean =>
    isJob(other) && (other.requested_by === AUTOMATIC || other.member !== context.name);
  const waitMs = context.settings().timeoutMs ?? STALL_MS;
  return startOnPrimary(service, { kind, requestedBy, waitMs, waitsFor }, work);
}

/** Returns false if the run should be repeated. */
export async function runAutomatically(service: Service, kind: JobKind, work: Work): Promise<boolean> {
  const started = await startOnPrimary(service, { kind, requestedBy: AUTOMATIC }, work);
  await Promise.allSettled([started.result]);
  // An operator who cancels a run does not want it to be repeated.
  return ['succeeded', 'cancelled'].includes(started.record().state);
}

async function startOnPrimary(service: Service, request: OperationRequest, work: Work): Promise<StartedOperation> {
  const { setup } = service;
  const member = setup.context.name;
  if (setup.member.status()?.role === 'standby_leader') throw new KornakError(BACKUP_ERRORS.standbyCluster());
  if (!setup.isPrimary) throw new KornakError(BACKUP_ERRORS.notLeader({ member }));
  if (setup.holdProblem !== undefined) throw new KornakError(setup.holdProblem);
  const demoted = BACKUP_ERRORS.leaderChanged({ operation: request.kind, member });
  const withoutEtcd = request.kind === 'expire' ? 'stop' : 'wait';
  const startedAtMs = setup.context.clock.bootMs();
  const whyStop = (): Problem | undefined => (setup.isPrimary ? silenceProblem(service, startedAtMs) : demoted);
  const detail = setup.isPaired && { detail: `in the ${setup.name} repository` };
  return start(service, { ...request, ...detail, withoutEtcd }, whyStop, work);
}

/** One operation runs at a time, so one that hangs would prevent the other repository's backups. */
function silenceProblem({ setup: { context, isPaired }, watcher }: Service, startedAtMs: number): Problem | undefined {
  const sinceMs = Math.max(startedAtMs, watcher.unreadSinceMs ?? Number.POSITIVE_INFINITY);
  if (!isPaired || context.clock.bootMs() - sinceMs < SILENCE_MS) return undefined;
  const detail = `it could not be read for ${durationText(SILENCE_MS)}`;
  return BACKUP_ERRORS.repositoryUnreachable({ repository: locationOf(context.settings()), detail });
}

/** Runs a part of the primary's operation `parent` on this replica, for as long as the primary wants it. */
export function startOnReplica(service: Service, kind: JobKind, parent: string, work: Work): Promise<StartedOperation> {
  const { context } = service.setup;
  let trustedUntilMs = context.clock.bootMs() + WATCH_DELAY_MS;
  const whyStop = (): Problem | undefined => {
    const isWanted = isDelegated(context, parent);
    if (isWanted) trustedUntilMs = 0;
    return isWanted || context.clock.bootMs() < trustedUntilMs
      ? undefined
      : BACKUP_ERRORS.cancelled({ operation: kind });
  };
  const request = { kind, parent, requestedBy: context.cluster().view?.leader?.name, detail: 'on the replica' };
  return start(service, { ...request, waitMs: 2 * WATCH_DELAY_MS }, whyStop, work);
}

function isDelegated(context: BackupContext, parent: string): boolean {
  const delegation = recordAt(context.keys, 'operation');
  const state = context.operations.list().find(({ id }) => id === parent)?.state;
  return (
    state === 'running' && delegation?.task === parent && delegation.member === context.cluster().view?.leader?.name
  );
}

/** Rejects a while after an operation was stopped because its repository hangs. A process that waits for a disk may never exit. */
async function abandonment(setup: RepositorySetup, stop: AbortSignal): Promise<never> {
  await once(stop, 'abort');
  const reason: unknown = stop.reason;
  if (!(reason instanceof KornakError) || reason.problem.code !== BACKUP_ERRORS.repositoryUnreachable.code)
    return new Promise(() => {});
  await pause(EXIT_MS, setup.deadline(EXIT_MS));
  throw reason;
}

/** Returns a check to repeat. It fails once the task's progress has not changed for `STALL_MS`. */
function stallCheck({ operations, clock }: BackupContext, id: string, operation: string): () => Problem | undefined {
  let last = { progress: '', atMs: clock.bootMs() };
  return () => {
    const progress = JSON.stringify(operations.task(id)?.progress ?? null);
    if (progress !== last.progress) last = { progress, atMs: clock.bootMs() };
    return clock.bootMs() - last.atMs < STALL_MS ? undefined : BACKUP_ERRORS.timedOut({ operation });
  };
}

async function start(
  { setup, watcher }: Service,
  request: OperationRequest,
  whyStop: () => Problem | undefined,
  work: Work,
): Promise<StartedOperation> {
  const run = async (task: RunningOperation): Promise<unknown> => {
    const stop = new AbortController();
    const { timeoutMs } = setup.context.settings();
    const whyStalled = timeoutMs === undefined ? stallCheck(setup.context, task.id, request.kind) : undefined;
    const deadline = setup.deadline(timeoutMs ?? TIMEOUT_MS_MAX, AbortSignal.any([task.signal, stop.signal]));
    const check = (): undefined => {
      const problem = whyStop() ?? whyStalled?.();
      if (problem !== undefined) stop.abort(new KornakError(problem));
    };
    void poll(check, CHECK_MS, deadline);
    try {
      stop.signal.throwIfAborted();
      return await Promise.race([work({ setup, watcher, task, deadline }), abandonment(setup, stop.signal)]);
    } catch (error) {
      stop.signal.throwIfAborted();
      throw setup.name === 'second' && error instanceof KornakError
        ? new KornakError(withSecondHint(error.problem), { cause: error })
        : error;
    } finally {
      stop.abort();
    }
  };
  try {
    return await setup.context.operations.start(request, run);
  } catch (error) {
    const isBusy = error instanceof OperationConflict && error.blocker.state === 'running';
    throw isBusy ? new KornakError(BACKUP_ERRORS.busy({ detail: operationText(error.blocker) })) : error;
  }
}
