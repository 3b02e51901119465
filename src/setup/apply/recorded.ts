// The operation record of `setup`. The installer reaches the cluster only over SSH, so a node holds the record for it.
import { operatorIdentity } from '../../client/operator-identity.ts';
import type { OperationRequest, RunningOperation } from '../../client/record/operation.ts';
import { operationProblem } from '../../client/record/owner.ts';
import { type HolderAnswer, type HolderMessage, RecordHolder } from '../../client/record/remote-owner.ts';
import type { TaskProgress } from '../../core/model/task.ts';
import type { Hold } from '../../core/operations/holds.ts';
import { updatingNode } from '../../core/operations/host-update.ts';
import { HOST_ERRORS } from '../../errors/features/host.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { WINDOW_ERRORS } from '../../errors/features/window.ts';
import type { Problem } from '../../errors/problem.ts';
import { deadlineIn, pause } from '../../system/deadline.ts';
import { PROCESS_CLOCK } from '../../system/process-clock.ts';
import { Refusal } from '../../system/refusal.ts';
import { type Host, hostLabel } from '../cluster-file/cluster-spec.ts';
import { nodeClient } from '../observe/node-access.ts';
import { type Plan, type Step, stepsOf } from '../plan/step.ts';
import { HostSession, valueOf } from '../remote/call-host.ts';
import { defineCall } from '../remote/call.ts';
import { UNITS } from '../render/layout.ts';
import { endTurnOfRemovedNode } from './end-turn.ts';
import type { ApplyContext } from './step-runner.ts';

export interface SetupOperation extends Pick<RunningOperation, 'signal' | 'progress'> {
  /** Undefined if the run has no record. */
  readonly id: string | undefined;
  /** `hold` replaces the previous one. */
  confirm(hold?: Hold): Promise<void>;
}

type Work = (operation: SetupOperation) => Promise<void>;

interface RecordRequest extends Pick<ApplyContext, 'shellFor' | 'warn'> {
  readonly detail?: string | undefined;
  /** False for routine work, which waits for other operations even if it restarts etcd. */
  readonly mayRepair?: boolean;
}

interface Held {
  readonly id: string;
  readonly node: Host;
  readonly session: HostSession;
  readonly isBinding: (problem: Problem) => boolean;
}

const REPORT_MS = 1_000;
export const UNRECORDED: SetupOperation = {
  id: undefined,
  signal: new AbortController().signal,
  progress: () => undefined,
  confirm: () => Promise.resolve(),
};

interface NewRecord extends Pick<OperationRequest, 'detail' | 'requestedBy'> {
  readonly kind: 'setup' | 'fire drill';
  /** Refuse while the maintenance window updates a node. */
  readonly avoidsWindow?: boolean;
}

/** A record is written to etcd again with each step, so its detail must stay short. */
const DETAIL_CHARS = 400;

/** On the node, for as long as the session lasts. */
let holder: RecordHolder | undefined;

/** A drill waits long enough for a short backup to finish. */
export function recordRequest(record: NewRecord): OperationRequest {
  return record.kind === 'setup'
    ? { ...record, withoutEtcd: 'continue' }
    : { ...record, waitMs: 45_000, waitsFor: ({ kind }) => kind !== record.kind };
}

export const BEGIN_RECORD = defineCall({
  name: 'record the operation',
  async run(record: NewRecord, { atEnd }): Promise<HolderAnswer> {
    const { dcs, cluster } = await nodeClient();
    // Without etcd, a turn takes no further step.
    const host = record.avoidsWindow
      ? updatingNode(
          await dcs
            .operations(cluster)
            .list()
            .catch(() => []),
          Date.now(),
        )
      : undefined;
    if (host !== undefined) return { problem: WINDOW_ERRORS.turnInProgress({ host }) };
    holder = new RecordHolder(dcs.operations(cluster), recordRequest(record));
    atEnd?.(holder.abandon.bind(holder));
    return holder.greeting;
  },
});

export const UPDATE_RECORD = defineCall({
  name: 'update the operation record',
  limitMs: 60_000,
  run: async (message: HolderMessage) => holder?.send(message),
});

/** `node` is undefined if no member is running, as in a new cluster or without etcd. */
export async function recorded(
  plan: Plan,
  node: Host | undefined,
  { shellFor, warn, detail, mayRepair = true }: RecordRequest,
  work: Work,
): Promise<void> {
  if (node === undefined || plan.stages.length === 0) return work(UNRECORDED);
  // Every other operation needs etcd in order to finish, so only an operator can stop its repair.
  const isRepair = mayRepair && plan.stages.some(({ steps }) => steps.some(changesEtcd));
  const isBinding = ({ code }: Problem): boolean =>
    !isRepair || code === HOST_ERRORS.taskCancelled.code || code === WINDOW_ERRORS.turnInProgress.code;
  const session = new HostSession({ host: node, shellFor });
  const run: Work = async (operation) => {
    await endTurnOfRemovedNode(plan, { session, shellFor, warn, signal: operation.signal });
    await work(operation);
  };
  try {
    const begun = await session.try(BEGIN_RECORD, {
      kind: 'setup',
      requestedBy: operatorIdentity(),
      detail: detail !== undefined && detail.length > DETAIL_CHARS ? `${detail.slice(0, DETAIL_CHARS - 3)}...` : detail,
      avoidsWindow: isRoutineRestart(plan),
    });
    const { id, problem, why }: HolderAnswer & { why?: string } =
      begun.kind === 'answered' ? begun.value : { why: begun.why };
    if (id !== undefined) return await runHeld({ id, node, session, isBinding }, run);
    if (problem !== undefined && isBinding(problem)) throw new Refusal(problem);
    warn(
      problem === undefined
        ? `other operations will not see this run, because ${node.name} could not record it: ${why}`
        : `${problem.message}; continuing anyway, because the plan changes etcd`,
    );
    await run(UNRECORDED);
  } finally {
    session.close();
  }
}

/** It restarts something, and neither starts a service nor adds or removes a host. */
function isRoutineRestart({ stages }: Plan): boolean {
  const has = (...kinds: readonly Step['kind'][]): boolean => stepsOf(stages).some(({ kind }) => kinds.includes(kind));
  return (
    has('restart', 'restartMember', 'rollingRestart', 'reboot') &&
    !has('start', 'joinEtcd', 'leaveEtcd', 'forgetMember')
  );
}

function changesEtcd(step: Step): boolean {
  return step.kind === 'joinEtcd' || step.kind === 'leaveEtcd' || ('unit' in step && step.unit === UNITS.etcd);
}

export async function runHeld({ id, node, session, isBinding }: Held, work: Work): Promise<void> {
  const stopped = new AbortController();
  const ended = new AbortController();
  const lost = SETUP_ERRORS.connectionLost({
    host: hostLabel(node),
    step: 'hold the operation record',
    detail: 'it no longer answers',
  });
  let progress: TaskProgress = { phase: 'starting' };
  let hold: Hold | undefined;
  const report = async (kind: 'progress' | 'confirm'): Promise<void> => {
    const { problem } = valueOf(await session.try(UPDATE_RECORD, { kind, progress, hold })) ?? { problem: lost };
    if (problem !== undefined && isBinding(problem)) stopped.abort(new Refusal(problem));
  };
  const keepReporting = async (): Promise<void> => {
    while (!ended.signal.aborted) {
      await report('progress');
      await pause(REPORT_MS, deadlineIn(PROCESS_CLOCK, REPORT_MS, ended.signal));
    }
  };
  const reporting = keepReporting();
  let problem: Problem | undefined;
  try {
    await work({
      id,
      signal: stopped.signal,
      progress(now) {
        progress = now;
      },
      async confirm(now) {
        hold = now;
        await report('confirm');
        stopped.signal.throwIfAborted();
      },
    });
  } catch (error) {
    // The lines after the first quote a host's logs, which do not belong in etcd.
    const failure = operationProblem('setup', error);
    problem = { ...failure, message: failure.message.split('\n', 1).join('') };
    throw error;
  } finally {
    ended.abort();
    await reporting;
    await session.try(UPDATE_RECORD, { kind: 'end', problem });
  }
}
