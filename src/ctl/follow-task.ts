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

/** Prints `notice` if Ctrl-C ends this process during `work`. The process still ends by that signal, so a calling script stops too. */
export async function withInterruptNotice<T>(
  { terminal }: Pick<Session, 'terminal'>,
  notice: string,
  work: () => Promise<T>,
): Promise<T> {
  const interrupted = (): void => {
    terminal.progress(undefined);
    terminal.talk(notice);
    process.kill(process.pid, 'SIGINT');
  };
  process.once('SIGINT', interrupted);
  try {
    return await work();
  } finally {
    process.off('SIGINT', interrupted);
  }
}
