import { reasonOf } from '../../../core/basics/thrown.ts';
import type { Job, JobFacts } from '../../../core/model/job.ts';
import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { CheckpointWork } from '../../observe/status/checkpoint-work.ts';
import { atMost, type Deadline, deadlineIn, isOver, poll, remainingMs, within } from '../../../system/deadline.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import { killServer, signal } from '../../access/processes/kill-server.ts';
import { hasWalWriter, isOnlyArchiving, seemsOnlyArchiving } from '../archiving/last-archiving.ts';
import { endLogicalSenders, LateStandbys, NO_SENDERS, unnamedClients, walSenders } from './wal-senders.ts';
import { childrenOf, isAlive, isSameProcess, title } from '../../../system/process-table.ts';
import { checkpointUntilShort } from './checkpoint.ts';
import { archiveEnd } from '../archiving/archive-ready.ts';
import { startFreshSegment } from './fresh-segment.ts';
import { putStandbySignal } from '../../access/conf/signal-files.ts';
import { wakeStartup } from '../../access/processes/startup-process.ts';
import { runHook } from '../context/hook.ts';
import { assertNotCancelled, type JobContext } from '../context/job-context.ts';

type Stop = Extract<Job, { kind: 'stop' }>;

interface Shutdown extends Pick<Stop, 'patience' | 'leavesArchiver'> {
  readonly late: LateStandbys | undefined;
  /** It was a running primary, and clients wait for its successor. */
  readonly handsOver: boolean;
}

const POLL_MS = 5;
/** How often to check what the shutdown is waiting for. */
const CHECK_EVERY_MS = 250;
/** A check can miss, if a process is just exiting. */
const EARLY_CHECKS_MAX = 3;
/** Time reserved before the deadline for killing a server that does not stop. */
const KILL_MS = 1_000;
/** How long consumers of logical slots get to confirm the last changes, while writes are blocked. */
const CONSUMERS_MS = 1_000;
/** The same where the slots may not outlive the stop, as when the cluster is demoted or upgraded. */
const LAST_CONSUMERS_MS = 10_000;
/** How long logins that have already reached PostgreSQL get to finish. */
const LOGINS_MS = 250;
const NAMED_PROCESSES_MAX = 10;

/** Stops the server by the deadline, with SIGKILL if necessary. */
export async function stop(context: JobContext, job: Stop): Promise<JobFacts> {
  const postmaster = context.postmaster.find();
  if (postmaster !== undefined) {
    const serving = { ...context, deadline: atMost(context.deadline, job.patience?.idleMs ?? Infinity) };
    if (job.checkpointFirst) await checkpointWhileServing(serving);
    if (job.switchesWal === true) await startFreshSegment(serving, postmaster);
    if (context.deadline.signal.aborted) throw new JobFailure(POSTGRES_ERRORS.cancelled());
    await beforeStop(serving);
    if (job.holdsClients === true) {
      await holdClients(serving, job.isForced === true);
      await finishLogins(serving, postmaster);
    }
    await shutDown(context, postmaster, job);
  }
  const facts = await shutdownFacts(context);
  if (job.asStandby === true) await leaveAsStandby(context, facts);
  return facts;
}

async function shutDown(context: JobContext, postmaster: PostmasterId, job: Stop): Promise<void> {
  const { deadline } = context;
  if (job.delaysArchiver === true) context.archive.delayArchiving(postmaster);
  const senders = job.mode === 'fast' ? await walSenders(context, postmaster) : NO_SENDERS;
  assertNotCancelled(context);
  context.progress(`stopping PostgreSQL (${job.mode}): ${job.why}`);
  const handsOver = job.leavesArchiver === true && hasWalWriter(postmaster);
  signal(postmaster.pid, job.mode === 'fast' ? 'SIGINT' : 'SIGQUIT');
  const untilKillMs = Math.min(
    remainingMs(deadline),
    job.patience?.idleMs ?? Infinity,
    job.patience?.totalMs ?? Infinity,
  );
  const areClientsWaiting = job.leavesArchiver === true || job.holdsClients === true;
  const consumersMs = areClientsWaiting ? CONSUMERS_MS : LAST_CONSUMERS_MS;
  const cancel = endLogicalSenders(context, senders.logical, Math.min(consumersMs, untilKillMs / 3));
  const late = job.awaits && new LateStandbys(context, postmaster, senders, job.awaits);
  await waitOrKill(context, postmaster, { ...job, late, handsOver }).finally(cancel);
}

/** standby.signal comes first: once the archive has the last segment, no more WAL may be written on this timeline. */
async function leaveAsStandby(context: JobContext, { shutdownLsn, timeline }: JobFacts): Promise<void> {
  await putStandbySignal(context.options);
  if (shutdownLsn !== undefined && timeline !== undefined) await archiveEnd(context, { timeline, lsn: shutdownLsn });
}

async function checkpointWhileServing(context: JobContext): Promise<void> {
  context.progress('checkpoint before stopping');
  try {
    await checkpointUntilShort(context, atMost(context.deadline, remainingMs(context.deadline) / 2));
  } catch (error) {
    // This checkpoint only shortens the one that the shutdown runs anyway.
    context.options.note?.(`the checkpoint before the shutdown failed: ${reasonOf(error)}`, 'WARNING');
  }
}

/** A failure of the hook does not prevent the stop. */
async function beforeStop(context: JobContext): Promise<void> {
  const { options, deadline } = context;
  if (options.beforeStop === undefined) return;
  context.progress('before_stop');
  const why = await runHook('before_stop', options.beforeStop, atMost(deadline, remainingMs(deadline) / 2));
  if (why === undefined) options.note?.('before_stop succeeded');
  else options.note?.(`${why}; stopping PostgreSQL anyway`, 'WARNING');
  assertNotCancelled(context);
}

async function holdClients(context: JobContext, isForced: boolean): Promise<void> {
  const { options, deadline } = context;
  if (options.holdClients === undefined) return;
  assertNotCancelled(context);
  context.progress('waiting for the proxies to hold clients');
  const refusal = await within(options.holdClients(isForced), deadline);
  assertNotCancelled(context);
  if (refusal !== undefined) throw new JobFailure(refusal);
}

/** A backend has the postmaster's title until it has read the client's first message. */
async function finishLogins({ deadline }: JobContext, postmaster: PostmasterId): Promise<void> {
  const inherited = title(postmaster.pid);
  const isLogin = (text: string): boolean => text === inherited || /[)\]] (?:authentication|startup)$/.test(text);
  const logins = childrenOf(postmaster, isLogin);
  await poll(() => logins.every(({ pid }) => !isLogin(title(pid))) || undefined, POLL_MS, atMost(deadline, LOGINS_MS));
}

async function waitOrKill(context: JobContext, postmaster: PostmasterId, job: Shutdown): Promise<void> {
  const { deadline, options } = context;
  const patient = atMost(deadline, Math.max(remainingMs(deadline) - KILL_MS, remainingMs(deadline) / 2));
  if (await endsOrIsLeft(context, postmaster, job, atMost(patient, job.patience?.totalMs ?? Infinity))) return;
  if (deadline.signal.aborted) throw new JobFailure(POSTGRES_ERRORS.cancelledDuringShutdown());
  context.progress('killing PostgreSQL');
  const remaining = childrenOf(postmaster, () => true)
    .slice(0, NAMED_PROCESSES_MAX)
    .map(({ pid }) => title(pid));
  if (remaining.length > 0) options.note?.(`processes that have not stopped include: ${remaining.join('; ')}`);
  options.note?.(`PostgreSQL in ${options.dataDir} did not stop in time; sending SIGKILL`, 'WARNING');
  if (await killServer(options.dataDir, postmaster, deadlineIn(deadline.clock, KILL_MS))) return;
  throw new JobFailure(POSTGRES_ERRORS.survivesKill({ dataDir: options.dataDir }));
}

/** Returns false on timeout: the server has not exited, and more than its archiver is still running. */
async function endsOrIsLeft(
  context: JobContext,
  postmaster: PostmasterId,
  job: Shutdown,
  patient: Deadline,
): Promise<boolean> {
  let earlyChecks = EARLY_CHECKS_MAX;
  // False brings the next full check forward.
  const hasEnded = (): boolean | undefined => {
    if (!isAlive(postmaster)) return true;
    if (job.leavesArchiver === true) job.late?.endReconnections();
    if (!job.handsOver || earlyChecks === 0 || !seemsOnlyArchiving(postmaster)) return undefined;
    earlyChecks -= 1;
    return false;
  };
  const work = new CheckpointWork(patient.clock, postmaster);
  let silent: readonly PostmasterId[] = [];
  while (!isOver(patient) && work.idleMs() < (job.patience?.idleMs ?? Infinity)) {
    if ((await poll(hasEnded, POLL_MS, atMost(patient, CHECK_EVERY_MS))) === true) return true;
    wakeStartup(postmaster);
    silent = endSilentClients(postmaster, silent);
    await job.late?.check(work.idleMs());
    if (job.leavesArchiver !== true || !(await isOnlyArchiving(context, postmaster, job.handsOver))) continue;
    if (!isAlive(postmaster)) return true;
    context.options.note?.('PostgreSQL has shut down; it finishes archiving and exits in the background');
    context.postmaster.leave(postmaster);
    return true;
  }
  return !isAlive(postmaster);
}

/**
 * Returns the processes that wait for a client's first message, and ends those that already did `before`.
 * If such a client connected while the server was starting or stopping, PostgreSQL 17 and
 * older would wait for it until `authentication_timeout`.
 */
function endSilentClients(postmaster: PostmasterId, before: readonly PostmasterId[]): readonly PostmasterId[] {
  const silent = unnamedClients(postmaster);
  for (const child of silent) if (before.some((each) => isSameProcess(each, child))) signal(child.pid, 'SIGTERM');
  return silent;
}

/** The end of the WAL is known only after a clean shutdown of a primary. */
async function shutdownFacts(context: JobContext): Promise<JobFacts> {
  const { directory, binaries, deadline } = context;
  const file = await directory.lastControl(binaries.dir, deadlineIn(deadline.clock, KILL_MS));
  if (file.kind === 'failed') return {};
  const { state, checkpointLsn, checkpointTimeline } = file.value.control;
  return state === 'shut down' ? { shutdownLsn: checkpointLsn, timeline: checkpointTimeline } : {};
}
