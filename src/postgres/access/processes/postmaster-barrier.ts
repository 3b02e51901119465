import { connect } from 'node:net';
import { constants } from 'node:os';
import type { PostmasterId, Upstream } from '../../../core/model/local-postgres.ts';
import { type Deadline, poll, within } from '../../../system/deadline.ts';
import { hasPendingSignal, isAlive, readProcess } from '../../../system/process-table.ts';

const POLL_MS = 2;

/**
 * Waits until the postmaster has handled the signals sent to it so far: it has passed a reload on to all of its children, and
 * has forked the processes that were requested. Needs no login. Returns false if that is not certain by the deadline.
 *
 * The postmaster handles signals before it accepts a connection, and a connection that sends nothing is closed by the child
 * forked for it, without a log line. If the address cannot be reached (a removed socket file), /proc has to show the same.
 */
export async function postmasterHasCaughtUp(
  postmaster: PostmasterId,
  address: Upstream,
  deadline: Deadline,
): Promise<boolean> {
  if (await isAcceptedAndClosed(address, deadline)) return true;
  const look = (): boolean | undefined => (isAlive(postmaster) ? isIdle(postmaster) || undefined : false);
  return (await poll(look, POLL_MS, deadline)) === true;
}

async function isAcceptedAndClosed({ host, port }: Upstream, deadline: Deadline): Promise<boolean> {
  const socket = host.startsWith('/') ? connect(`${host}/.s.PGSQL.${port}`) : connect(port, host);
  const closed = new Promise<boolean>((resolve) => {
    socket.once('end', () => resolve(true));
    socket.on('error', () => resolve(false));
  });
  socket.resume().end();
  try {
    return (await within(closed, deadline)) === true;
  } finally {
    socket.destroy();
  }
}

/** The order matters: the process must be seen asleep after it has taken the signals. */
function isIdle({ pid }: PostmasterId): boolean {
  const { SIGHUP, SIGUSR1 } = constants.signals;
  return !hasPendingSignal(pid, SIGHUP) && !hasPendingSignal(pid, SIGUSR1) && readProcess(pid)?.state === 'S';
}
