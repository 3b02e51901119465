import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import { type Deadline, poll } from '../../../system/deadline.ts';
import { signal } from './kill-server.ts';
import {
  childPids,
  childrenOf,
  cpuTicks,
  hasPendingSignal,
  isSameProcess,
  readProcess,
  title as titleOf,
} from '../../../system/process-table.ts';

const SIGHUP = 1;
const POLL_MS = 2;
/** CPU time is counted in whole ticks, so an increase of one can mean almost no work. */
const BUSY_TICKS = 2;

/**
 * Waits until the startup process has read the last reload, which the postmaster must already have passed on. Until
 * then, it would start a new WAL receiver for the old upstream, whatever other sessions show for the setting.
 *
 * The proof: once no SIGHUP is pending, its reload flag is set, and it checks that flag between any two attempts to get
 * WAL. It is past the few instructions after its previous check once it sleeps or has used more CPU time than they
 * take. Also true if there is no startup process, because only that process requests a receiver.
 */
export async function startupHasRead(postmaster: PostmasterId, deadline: Deadline): Promise<boolean> {
  let first: { readonly startup: PostmasterId; readonly ticks: number } | undefined;
  const hasRead = (): true | undefined => {
    const startup = startupOf(postmaster);
    if (startup === undefined) return true;
    if (hasPendingSignal(startup.pid, SIGHUP)) return undefined;
    const ticks = cpuTicks(startup.pid) ?? 0;
    if (!isSameProcess(first?.startup, startup)) first = { startup, ticks };
    const isAsleep = ['S', 'D'].includes(readProcess(startup.pid)?.state ?? '');
    return isAsleep || ticks - (first?.ticks ?? ticks) >= BUSY_TICKS ? true : undefined;
  };
  return (await poll(hasRead, POLL_MS, deadline)) === true;
}

/**
 * Wakes the startup process between two attempts to get WAL. If asked to stop just before that sleep, PostgreSQL 12 was
 * seen to sleep for 5 s even with a `wal_retrieve_retry_interval` of 1 s, and a postmaster that is shutting down passes
 * on no reload. Later versions only reread their configuration.
 */
export function wakeStartup(postmaster: PostmasterId): void {
  const startup = startupOf(postmaster);
  if (startup !== undefined) signal(startup.pid, 'SIGHUP');
}

/** Ends the sleep, of up to a second, between the startup process's checks of a conflict. The signal has no other effect. */
export function interruptStartup(postmaster: PostmasterId): void {
  const startup = startupOf(postmaster);
  if (startup !== undefined) signal(startup.pid, 'SIGUSR1');
}

/**
 * Whether the startup process is running `restore_command` for a history file. Once the server accepts connections, it
 * looks for newer timelines only after every source of WAL has failed.
 */
export function looksForTimelines(startupPid: number): boolean {
  const startup = readProcess(startupPid);
  return startup !== undefined && childrenOf(startup, (title) => /[0-9A-F]{8}\.history/.test(title)).length > 0;
}

/** One run of `restore_command` for a WAL segment. */
export interface SegmentRequest {
  readonly segment: string;
  readonly process: PostmasterId;
}

/** The request that the startup process is waiting for. Only its own child counts, because a command may retry by itself. */
export function segmentRequestOf(startupPid: number): SegmentRequest | undefined {
  const startup = readProcess(startupPid);
  const [process] = startup === undefined ? [] : childrenOf(startup, () => true);
  if (process === undefined) return undefined;
  // With %r, the command names a second segment, and nothing shows which one it fetches.
  const [segment, other] = new Set(titleOf(process.pid).match(/\b[0-9A-F]{24}\b/g));
  return segment === undefined || other !== undefined ? undefined : { segment, process };
}

/** Kills the pgBackRest that Kornak's `restore_command` is waiting for. The script around it then reports a miss. */
export function endArchiveRequest(postmaster: PostmasterId): void {
  const endBelow = (parent: PostmasterId): void => {
    // `timeout` leads a process group. A pgBackRest below a wrapper must end too, or it would overwrite the next request's file.
    if (titleOf(parent.pid).startsWith('timeout ')) signal(-parent.pid, 'SIGKILL');
    else for (const child of childrenOf(parent, () => true)) endBelow(child);
  };
  const startup = startupOf(postmaster);
  if (startup !== undefined) endBelow(startup);
}

/** Waits until the startup process has dealt with the result of its current `restore_command`: it then sleeps, or runs another. */
export async function archiveRequestHasEnded(postmaster: PostmasterId, deadline: Deadline): Promise<void> {
  const startup = startupOf(postmaster);
  if (startup === undefined) return;
  const before = childPids(startup);
  const hasEnded = (): true | undefined => {
    const [child] = childPids(startup);
    const isWorking = ['R', 'D'].includes(readProcess(startup.pid)?.state ?? '');
    const isPast = child === undefined ? !isWorking : !before.includes(child);
    return isPast || undefined;
  };
  await poll(hasEnded, POLL_MS, deadline);
}

function startupOf(postmaster: PostmasterId): PostmasterId | undefined {
  return childrenOf(postmaster, (title) => /^postgres: (?:.*: )?startup\b/.test(title))[0];
}
