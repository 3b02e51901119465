import type { TaskEndpoint } from '../client/endpoint.ts';
import { awaitTask } from '../client/feature-client.ts';
import type { Member } from '../core/model/cluster.ts';
import type { TaskRecord } from '../core/model/task.ts';
import type { Session } from './session.ts';

/** Like `awaitTask`, with the progress on the session's terminal. */
export function followTask<Result>(
  session: Pick<Session, 'callApi' | 'terminal'>,
  member: Member,
  endpoint: TaskEndpoint<Result>,
  started: TaskRecord,
): Promise<Result> {
  return awaitTask(session, { member, endpoint, started }, session.terminal);
}
