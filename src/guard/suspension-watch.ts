// Resumes a postmaster whose agent suspended it, and then died or stalled. With its agent silent too, it would look dead to its
// standbys when the network returns, and nothing would renew the lease in time to prevent a failover.
import type { DeadlineWatch } from './deadline-watch.ts';
import { resumeIfRight } from './kill-directory.ts';
import type { WatchedPostmaster } from './protocol.ts';

const silentMsMax = 1_000;

/** Returns the function to call for each of the agent's reminders. */
export function watchSuspension(
  watch: DeadlineWatch,
  log: (text: string) => void,
): (postmaster: WatchedPostmaster) => void {
  let timer: NodeJS.Timeout | undefined;
  const end = (postmaster: WatchedPostmaster): void => {
    // After the deadline, the postmaster is killed without being resumed.
    watch.check();
    if (watch.state.kind !== 'fired' && resumeIfRight(postmaster))
      log('the agent is silent; resumed the postmaster that it had suspended');
  };
  return (postmaster) => {
    clearTimeout(timer);
    timer = setTimeout(() => end(postmaster), silentMsMax);
  };
}
