import { BACKUP_ERRORS } from '../errors/features/backup.ts';
import { Refusal } from '../system/refusal.ts';
import type { Client, Observer } from './client.ts';
import { awaitTask, type StartedTask } from './feature-client.ts';
import { tryRead } from './read-cluster.ts';

/** Like `awaitTask`, for a task that ends with its member's term, such as a backup. A dead primary cannot report that, so etcd is asked. */
export function awaitLeaderTask<Result>(
  cluster: string,
  client: Pick<Client, 'callApi' | 'dcs'>,
  task: StartedTask<Result>,
  observer: Observer,
): Promise<Result> {
  const { name } = task.member;
  const onSilence = async (): Promise<void> => {
    const reading = await tryRead(cluster, client);
    if ('view' in reading && (reading.view.leader?.name ?? name) !== name)
      throw new Refusal(BACKUP_ERRORS.leaderChanged({ operation: task.started.kind, member: name }));
  };
  return awaitTask(client, { ...task, onSilence }, observer);
}
