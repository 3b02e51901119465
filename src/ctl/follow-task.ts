import { awaitTask } from '../client/feature-client.ts';
import type { FeatureName } from '../config/features/index.ts';
import type { Member } from '../core/model/cluster.ts';
import type { TaskRecord } from '../core/model/task.ts';
import type { Session } from './session.ts';

/** Like `awaitTask`, with the progress on the session's terminal. */
export function followTask<Result>(
  session: Pick<Session, 'callApi' | 'terminal'>,
  member: Member,
  feature: FeatureName,
  started: TaskRecord,
): Promise<Result> {
  return awaitTask(session, { member, feature, started }, session.terminal);
}
