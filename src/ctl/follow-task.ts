import type { TaskEndpoint } from '../client/endpoint.ts';
import { awaitTask } from '../client/feature-client.ts';
import type { Member } from '../core/model/cluster.ts';
import type { TaskRecord } from '../core/model/task.ts';
import { shellCommand } from '../system/shell-quote.ts';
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

/** The lines of a notice that say how to cancel a task, and how to wait for it again. */
export function taskCommands({ id }: TaskRecord, cluster: string | undefined): string {
  const command = (action: string): string =>
    shellCommand('kornakctl', 'operations', action, id, ...(cluster === undefined ? [] : ['--cluster', cluster]));
  return `To cancel it: ${command('cancel')}\nTo see its result: ${command('follow')}`;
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
