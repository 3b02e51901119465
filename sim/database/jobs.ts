import {
  type AwaitedStandbys,
  type FollowTarget,
  type Job,
  type JobOutcome,
  OTHER_STANDBYS_MS,
  type ServerSettings,
} from '../../src/core/model/job.ts';
import { lsn } from '../../src/core/model/lsn.ts';
import { crashRecoveryMs } from './crash-recovery.ts';
import { type ClusterFiles, newFiles } from './disk.ts';
import { failStart, failsToStart, obstacleToPromotion, witnessStart } from './defects.ts';
import { isStalled } from './disk-fault.ts';
import { failed, type JobRun } from './job-run.ts';
import { DONE, type JobOf, type JobPlace } from './job-place.ts';
import { clone, reach, recordDivergence, rewind, setAside } from './repair-jobs.ts';
import { isSameTarget } from './receiver.ts';
import { Server } from './server.ts';
import { copyOf } from './slots.ts';
import { forksOf, normalized, type WalEnd } from './wal.ts';
import type { PgServer, PgWorld } from './world.ts';

/** Timeout of a hook that hangs. */
const HOOK_MS = 30_000;
const CHECK_WAL_MS = 20;
const FIRST_LSN = 0x1500000;

export async function runJob(job: Job, run: JobRun, place: JobPlace): Promise<JobOutcome> {
  const { world } = place;
  if (job.kind !== 'stop' && world.chance.happens(world.behavior.jobFailureRate)) {
    await run.pass(world.chance.between(10, 500));
    return failed(`${job.kind} failed (injected fault)`);
  }
  // A stalled disk blocks the job until it recovers. A read-only disk fails it at once.
  if (!(await run.until(() => !isStalled(place.host.disk)))) return run.end();
  if (place.host.disk.fault?.kind === 'readOnly' && job.kind !== 'stop')
    return failed(`${job.kind}: Read-only file system`);
  if (place.host.disk.defects.has('unreadable') && job.kind !== 'stop') return failed('the programs are missing');
  if (job.kind === 'rewind' && place.host.disk.files?.blocksRewind === true)
    return { kind: 'failed', why: 'permission denied', wasUnprepared: true };
  return perform(job.kind, job, run, place);
}

async function bootstrap({ settings }: JobOf<'bootstrap'>, run: JobRun, place: JobPlace): Promise<JobOutcome> {
  const { host, world } = place;
  if (host.disk.files !== undefined || host.disk.unfinished !== undefined) return failed('data directory is not empty');
  host.disk.unfinished = 'bootstrap';
  if (!(await run.pass(world.chance.between(800, 2500)))) return run.end();
  host.disk.files = newFiles(place.newSystemId(), world.forest.root(1, FIRST_LSN), settings);
  host.disk.unfinished = undefined;
  world.witness.replaced(host);
  if (host.disk.hasPostBootstrap !== true) return DONE;
  const started = start({ settings, follow: undefined, isStandby: false }, run, place);
  host.disk.firstPid = host.server?.id.pid;
  return started;
}

interface StartRequest {
  readonly settings: ServerSettings;
  readonly follow: FollowTarget | undefined;
  readonly isStandby: boolean;
  readonly keepUpstream?: true;
  readonly needsLockRoom?: true;
}

async function start(request: StartRequest, run: JobRun, place: JobPlace): Promise<JobOutcome> {
  const { host, world } = place;
  const { files, unfinished } = host.disk;
  if (files === undefined || unfinished !== undefined) return failed('no usable data directory');
  if (host.server !== undefined) return failed('lock file "postmaster.pid" already exists');
  host.orphans?.kill();
  if (host.orphans !== undefined) return failed('processes of the previous PostgreSQL are still running');
  if (failsToStart(host)) return failStart(run);
  witnessStart(host, world.witness);
  files.settings = request.settings;
  files.backupLabel = false;
  files.standbySignal = request.isStandby;
  if (request.keepUpstream !== true) files.follow = request.follow;
  host.collations?.noteStart();
  const server = new Server(host, world, files);
  server.hasLockRoom = request.needsLockRoom === true;
  host.server = server;
  place.started(server);
  if (!(await run.until(() => server.phase !== 'starting' || !server.process.alive))) return run.end();
  return server.process.alive ? DONE : failed('the server ended while it started');
}

/** After a void reload, the job waits until its deadline. */
async function follow(job: JobOf<'follow'>, run: JobRun, place: JobPlace): Promise<JobOutcome> {
  const { files } = place.host.disk;
  const { server } = place.host;
  if (files === undefined || server?.role !== 'standby') return failed('no running standby');
  files.follow = job.follow;
  files.settings = job.settings;
  server.reload();
  if (!(await run.pass(place.world.chance.between(5, 40)))) return run.end();
  if (!(await run.until(() => isSameTarget(server.follow, job.follow) || !server.process.alive))) return run.end();
  if (job.unblocksReplay === true) server.process.run(() => server.unblockReplay());
  return DONE;
}

async function cutOff({ settings }: JobOf<'cutOff'>, run: JobRun, place: JobPlace): Promise<JobOutcome> {
  const { server } = place.host;
  const cleared = await follow({ kind: 'follow', follow: undefined, settings }, run, place);
  if (cleared.kind === 'failed' || server === undefined) return cleared;
  server.process.run(() => server.endReceiver('terminated'));
  if (!(await run.until(() => server.receiver === undefined))) return run.end();
  return DONE;
}

function proveOrHurry(server: PgServer): boolean {
  if (server.sync.isProven()) return true;
  if (server.sync.checkpointer.needsHurry()) server.forceCheckpoint();
  return false;
}

async function promote(job: JobOf<'promote'>, run: JobRun, place: JobPlace): Promise<JobOutcome> {
  const { host, world } = place;
  const { server } = host;
  if (server?.role !== 'standby' || server.phase !== 'up') return failed('no running standby');
  server.files.settings = job.settings;
  server.reload();
  if (!(await run.pass(world.chance.between(5, world.behavior.promoteMsMax)))) return run.end();
  // synchronous_standby_names must be in effect before the first commit, and that depends on the checkpointer (F3, F14).
  // A frozen server has not reloaded, and its proof is for the previous value.
  const { syncNames } = job.settings;
  const isRead = (): boolean => syncNames === undefined || (server.sync.text === syncNames && proveOrHurry(server));
  if (!(await run.until(() => (isRead() && !server.hasBacklog) || !server.process.alive))) return run.end();
  const obstacle = obstacleToPromotion(job, server);
  if (obstacle !== undefined) return failed(obstacle);
  if (!(await run.control.mayPromote())) return failed('leadership could not be confirmed');
  const history = forksOf(server.log()).map((fork) => fork.timeline);
  const used = Math.max(normalized(server.log()).branch.timeline, ...history);
  if (used > job.aboveTimeline) return failed(`timeline ${used} already exists on this server`);
  // The promote signal has been sent. Only stopping the server can cancel it now.
  const timeline = job.aboveTimeline + 1;
  server.process.after(world.chance.between(20, 180), () => {
    if (server.phase === 'up' && server.role === 'standby') server.promote(timeline, job.term, job.holds !== undefined);
  });
  if (!(await run.until(() => server.role === 'primary' || !server.process.alive))) {
    server.kill();
    server.files.standbySignal = true;
    return run.end();
  }
  return server.process.alive
    ? { kind: 'done', facts: { timeline } }
    : failed('the server ended while it was promoted');
}

/** A user's hook script, which is quick, slow, or hangs until it is killed. */
async function hook(run: JobRun, { world }: JobPlace): Promise<boolean> {
  const { chance, behavior } = world;
  if (!chance.happens(behavior.hookRate)) return true;
  const hangs = chance.happens(behavior.hookFailureRate / 2);
  await run.pass(hangs ? HOOK_MS : chance.between(5, 2_000));
  return !hangs && !chance.happens(behavior.hookFailureRate);
}

async function prePromote(_job: JobOf<'prePromote'>, run: JobRun, place: JobPlace): Promise<JobOutcome> {
  return (await hook(run, place)) ? DONE : failed('pre_promote failed');
}

async function restart(job: JobOf<'restart'>, run: JobRun, place: JobPlace): Promise<JobOutcome> {
  const { awaits } = job;
  const stopped = await stop(
    { kind: 'stop', mode: 'fast', checkpointFirst: true, patience: job.patience, awaits, why: 'to be restarted' },
    run,
    place,
  );
  if (stopped.kind === 'failed') return stopped;
  if (run.isOver() !== undefined) return run.end();
  const isStandby = job.role === 'standby';
  const limited = run.within(job.startWithinMs);
  return start({ settings: job.settings, follow: isStandby ? job.follow : undefined, isStandby }, limited, place);
}

/** No simulated checkpoint makes progress for longer than the idle timeout, so the shorter timeout applies. */
function hasEnded({ patience }: JobOf<'stop'>, run: JobRun, isGone: () => boolean): Promise<boolean> {
  return (patience === undefined ? run : run.within(Math.min(patience.idleMs, patience.totalMs))).until(isGone);
}

function endLateSenders(awaits: AwaitedStandbys | undefined, run: JobRun, server: PgServer): void {
  if (awaits === undefined) return;
  const { names, idleMs } = awaits;
  for (const sender of server.senders) {
    const limitMs = names.includes(sender.name) ? idleMs : OTHER_STANDBYS_MS;
    if (limitMs !== undefined) run.process.after(limitMs, () => server.process.run(() => sender.closeSender()));
  }
}

async function stop(job: JobOf<'stop'>, run: JobRun, place: JobPlace): Promise<JobOutcome> {
  const { host, world } = place;
  const { server } = host;
  if (server === undefined) return DONE;
  world.witness.stops(server);
  await hook(run, place);
  if (run.isOver() !== undefined) return run.end();
  if (job.mode === 'immediate') {
    if (!(await run.pass(world.chance.between(5, 60)))) return run.end();
    server.kill();
    return DONE;
  }
  if (job.checkpointFirst && server.phase === 'up' && !(await run.pass(server.forceCheckpoint()))) return run.end();
  let shutdown: WalEnd | undefined;
  server.process.run(() => server.stopFast((at) => (shutdown = at)));
  endLateSenders(job.awaits, run, server);
  if (!(await hasEnded(job, run, () => host.server !== server))) return run.end();
  if (job.asStandby === true && host.disk.files !== undefined) host.disk.files.standbySignal = true;
  if (shutdown === undefined) return DONE;
  return { kind: 'done', facts: { shutdownLsn: lsn(shutdown.lsn), timeline: shutdown.branch.timeline } };
}

async function recoverCrash(_job: JobOf<'recoverCrash'>, run: JobRun, place: JobPlace): Promise<JobOutcome> {
  const { host, world } = place;
  const { files, unfinished } = host.disk;
  if (files === undefined || unfinished !== undefined || host.server !== undefined) return failed('no stopped cluster');
  if (files.backupLabel) return failed('backup_label exists: the base backup was never started');
  if (!(await run.pass(crashRecoveryMs(files, world)))) return run.end();
  if (host.server !== undefined) return failed('a server was started meanwhile');
  shutDownAlone(files, world);
  return DONE;
}

async function checkWal(_job: JobOf<'checkWal'>, run: JobRun, { host, world }: JobPlace): Promise<JobOutcome> {
  if (!(await run.pass(CHECK_WAL_MS + (world.behavior.longRecoveryMs ?? 0)))) return run.end();
  const log = host.disk.files?.log;
  if (log === undefined || host.server !== undefined) return failed('no stopped cluster');
  if (host.disk.files?.failsWalCheck === true) return failed('pg_waldump could not be started');
  return {
    kind: 'done',
    facts: { readable: { timeline: log.branch.timeline, lsn: lsn(log.lsn), nextEndLsn: lsn(log.lsn) } },
  };
}

/** Single-user recovery writes a few records of its own on the old timeline. */
function shutDownAlone(files: ClusterFiles, world: PgWorld): void {
  files.checkpoint = files.log;
  files.log = world.forest.append(files.log, 224);
  files.control = 'shut down';
}

async function checkpoint(_job: JobOf<'checkpoint'>, run: JobRun, place: JobPlace): Promise<JobOutcome> {
  const { server } = place.host;
  if (server?.phase !== 'up') return failed('the server does not accept connections');
  if (!(await run.pass(server.forceCheckpoint()))) return run.end();
  return DONE;
}

async function copySlots(job: JobOf<'copySlots'>, run: JobRun, place: JobPlace): Promise<JobOutcome> {
  const source = reach(job.from, place);
  if (source?.role !== 'primary') return failed('the source is not a primary');
  const copies = job.slots.map((slot) => ({ name: slot.name, copy: copyOf(source, slot) }));
  for (const { copy } of copies) if (typeof copy === 'string') return failed(copy);
  const stopped = await stop({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'slots' }, run, place);
  if (stopped.kind === 'failed') return stopped;
  const { files } = place.host.disk;
  for (const { name, copy } of copies) if (typeof copy !== 'string') files?.slots.set(name, copy);
  return start({ settings: job.settings, follow: job.follow, isStandby: true }, run, place);
}

type Perform<K extends Job['kind']> = (job: JobOf<K>, run: JobRun, place: JobPlace) => Promise<JobOutcome>;

const PERFORM: { readonly [K in Job['kind']]: Perform<K> } = {
  bootstrap,
  clone,
  startPrimary: ({ settings }, run, place) => start({ settings, follow: undefined, isStandby: false }, run, place),
  startStandby: (job, run, place) => start({ ...job, isStandby: true }, run, place),
  follow,
  cutOff,
  promote,
  stop,
  recoverCrash,
  checkWal,
  recordDivergence,
  rewind,
  checkpoint,
  copySlots,
  setAside,
  prePromote,
  restart,
};

/** `kind` is a separate parameter so that the compiler can match it with the job's type. */
function perform<K extends Job['kind']>(kind: K, job: JobOf<K>, run: JobRun, place: JobPlace): Promise<JobOutcome> {
  return PERFORM[kind](job, run, place);
}
