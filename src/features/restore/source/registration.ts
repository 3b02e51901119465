// Keeps another cluster from expiring the backups that this one is restoring.
import { RecordUnavailable } from '../../../client/record/record-store.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import type { TaskProgress } from '../../../core/model/task.ts';
import { type Instance, QUEUE_MS } from '../../copies/instance.ts';
import type { RestoreRequest } from '../request.ts';

/** The other cluster whose repository is read, if any. */
function sourceOf({ context }: Instance, request: RestoreRequest | undefined): string | undefined {
  const isOther = request?.from_basebackup === undefined && request?.from_cluster !== context.scope;
  return isOther ? request?.from_cluster : undefined;
}

/** For the plan. `origin` is what this etcd has under the source's name. */
export function registrationWarning(local: Instance, request: RestoreRequest, origin: ClusterView): string | undefined {
  const source = sourceOf(local, request);
  if (source === undefined) return undefined;
  if (origin.initialize.value === undefined) return warning(source, 'it is not in this etcd');
  const patroni = origin.members.find(({ data }) => data.kornak === undefined);
  return patroni && warning(source, `${patroni.name} runs Patroni`);
}

function warning(source: string, reason: string): string {
  return `This restore cannot register with cluster ${source}: ${reason}. A backup there may expire the one that is being restored.`;
}

/** Runs `work` under an operation record in the source cluster, if that is possible. Its operators can cancel it. */
export async function registeredWithSource<Result>(
  local: Instance,
  request: RestoreRequest | undefined,
  progress: (now: TaskProgress) => void,
  work: (local: Instance) => Promise<Result>,
): Promise<Result> {
  const { context, signal } = local;
  const source = sourceOf(local, request);
  if (source === undefined || (await context.dcs.read(source)).view.initialize.value === undefined) return work(local);
  const started = await context.dcs
    .operations(source)
    .start(
      {
        kind: 'remote restore',
        detail: `into cluster ${context.scope}`,
        waitMs: QUEUE_MS,
        signal,
        onChange: (record) => record.is_queued && record.progress && progress(record.progress),
      },
      (operation) => work({ ...local, signal: AbortSignal.any([signal, operation.signal]) }),
    )
    .catch((error: unknown) => {
      // This cluster's etcd user may only be allowed to read the source's keys.
      if (!(error instanceof RecordUnavailable)) throw error;
      context.publish({ kind: 'restore.unregistered', level: 'WARNING', text: warning(source, error.message) });
    });
  return started ? started.result : work(local);
}
