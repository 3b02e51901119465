// The jobs that copy, rewind or give up a data directory.
import type { FollowTarget, JobOutcome } from '../../src/core/model/job.ts';
import { POSTGRES_ERRORS } from '../../src/errors/postgres.ts';
import { type ClusterFiles, type DivergenceNote, newFiles, refusesLogins } from './disk.ts';
import { DONE, type JobOf, type JobPlace } from './job-place.ts';
import { failed, type JobRun } from './job-run.ts';
import { contains, normalized, type WalEnd, walEndToText } from './wal.ts';
import type { PgHost, PgServer, PgWorld } from './world.ts';

/** The upstream server, if it is reachable in both directions and accepts connections. */
export function reach(target: FollowTarget, place: JobPlace): PgServer | undefined {
  const { world, host } = place;
  const other = world.hosts.get(target.upstream.host);
  if (other?.server === undefined || !other.server.process.canRun() || other.server.phase !== 'up') return undefined;
  if (refusesLogins(other.disk)) return undefined;
  const isOpen = world.network.isOpen(host.name, other.name) && world.network.isOpen(other.name, host.name);
  return isOpen && !world.network.dropsLargePackets(host.name, other.name) ? other.server : undefined;
}

export async function clone(job: JobOf<'clone'>, run: JobRun, place: JobPlace): Promise<JobOutcome> {
  const { host, world } = place;
  if (host.disk.files !== undefined || host.disk.unfinished !== undefined) return failed('data directory is not empty');
  if (job.from === undefined) return failed('there are no backups');
  const source = reach(job.from, place);
  if (source === undefined) return failed('could not connect to the source');
  begin(host, world, 'clone');
  source.forceCheckpoint();
  const steps = 4;
  const usualMs = world.chance.between(world.behavior.cloneMsMax / 4, world.behavior.cloneMsMax);
  const lengthMs = host.disk.slowCloneMs ?? usualMs;
  for (let step = 1; step <= steps; step += 1) {
    if (!(await run.pass(lengthMs / steps))) return run.end();
    if (reach(job.from, place) !== source) return failed('connection to the source lost');
    run.control.progress({ text: 'copying', percent: (100 * step) / steps });
  }
  if (source.files.pageDamage !== undefined) {
    source.files.pageDamage = 'failed a clone';
    return failed('checksum verification failed');
  }
  const files = newFiles(source.files.systemId, source.log(), job.settings);
  files.standbySignal = true;
  files.control = 'in production';
  files.backupLabel = true;
  files.walFrom = source.log().lsn;
  files.isIncomplete = source.files !== source.host.disk.files;
  files.lacksChecksums = source.files.lacksChecksums === true;
  host.disk.files = files;
  host.disk.lostFiles = undefined;
  finish(host);
  world.witness.replaced(host);
  return DONE;
}

export async function rewind(job: JobOf<'rewind'>, run: JobRun, place: JobPlace): Promise<JobOutcome> {
  const { host, world } = place;
  const { files, unfinished } = host.disk;
  if (files === undefined || unfinished !== undefined || host.server !== undefined) return failed('no stopped cluster');
  const source = reach(job.from, place);
  if (source === undefined) return failed('could not connect to the source');
  const refusal = rewindRefusal(source, files);
  if (refusal !== undefined) return refusal;
  if (!(await run.pass(world.chance.between(50, 400)))) return run.end();
  if (!needsRewind(source.log(), files.log)) return DONE;
  world.trace.note(host.name, () => `rewinds; discards its WAL at ${walEndToText(files.log)}`);
  world.witness.rejoins(host);
  world.witness.discardsWal(host, files.log);
  begin(host, world, 'rewind');
  world.witness.replaced(host);
  if (!(await run.pass(world.chance.between(300, world.behavior.cloneMsMax)))) return run.end();
  if (reach(job.from, place) !== source) return failed('connection to the source lost');
  becomeLike(source.log(), files, job);
  finish(host);
  world.witness.replaced(host);
  return DONE;
}

function rewindRefusal(source: PgServer, files: ClusterFiles): JobOutcome | undefined {
  if (source.role !== 'primary') return failed('source server must not be in recovery mode');
  if (source.files.systemId !== files.systemId) return failed('source and target clusters are from different systems');
  if (!isClean(files)) return failed('target server must be shut down cleanly');
  if (files.lacksChecksums !== true || source.files.lacksChecksums === true) return undefined;
  const problem = POSTGRES_ERRORS.checksumsDiffer({ member: source.host.name });
  return { kind: 'failed', why: problem.message, problem };
}

function isClean({ control }: ClusterFiles): boolean {
  return control === 'shut down' || control === 'shut down in recovery';
}

/** pg_rewind compares timeline numbers, so two branches with the same number look like one timeline. */
function needsRewind(source: WalEnd, target: WalEnd): boolean {
  const isOneNumber = normalized(source).branch.timeline === normalized(target).branch.timeline;
  return !isOneNumber && !contains(source, target);
}

function becomeLike(log: WalEnd, files: ClusterFiles, job: JobOf<'rewind'>): void {
  files.log = log;
  files.checkpoint = log;
  files.minRecoveryEnd = log;
  files.settings = job.settings;
  files.follow = undefined;
  files.standbySignal = true;
  files.control = 'in archive recovery';
  files.slots.clear();
}

/** How long an operator takes to review a held divergence. */
const LOOK_AT_HELD_MS = 20_000;

export async function recordDivergence(
  job: JobOf<'recordDivergence'>,
  run: JobRun,
  { host, world, ...place }: JobPlace,
): Promise<JobOutcome> {
  const { files, unfinished } = host.disk;
  if (files === undefined || unfinished !== undefined || host.server !== undefined) return failed('no stopped cluster');
  const source = reach(job.from, { host, world, ...place });
  if (source === undefined) return failed('could not connect to the leader');
  if (!(await run.pass(world.chance.between(20, 300)))) return run.end();
  const { id, verdict, isHeld } = noteOf(files.log, source.log(), job, { host, world, ...place });
  return { kind: 'done', facts: { recorded: { id, verdict, isHeld } } };
}

/** Returns the existing record if this WAL position was recorded before. */
function noteOf(at: WalEnd, leader: WalEnd, job: JobOf<'recordDivergence'>, { host, world }: JobPlace): DivergenceNote {
  const { records, isTight } = host.disk;
  const before = records.find((each) => each.end.branch === at.branch && each.end.lsn === at.lsn);
  if (before !== undefined) return before;
  // A former primary on the leader's timeline number has diverged if the leader's WAL lacks its last record.
  const isUnknown = host.disk.files?.control === 'shut down' && !contains(leader, at);
  const verdict = needsRewind(leader, at) || isUnknown ? 'diverged' : 'none';
  const isHeld = verdict === 'diverged' && (job.protect === true || (isTight && job.hold));
  if (isHeld && job.protect === true) world.witness.protectsWal(host);
  const note: DivergenceNote = { id: `${records.length + 1}`, end: at, verdict, isHeld };
  records.push(note);
  if (isHeld) world.agenda.after(world.chance.between(0, LOOK_AT_HELD_MS), () => (note.isHeld = false));
  return note;
}

/** Until `finish`, the data directory holds neither the old data nor the new. */
function begin({ disk }: PgHost, { behavior }: PgWorld, work: 'clone' | 'rewind'): void {
  disk.isTorn = disk.files !== undefined;
  if (behavior.marksWork) disk.unfinished = work;
}

function finish({ disk }: PgHost): void {
  disk.isTorn = false;
  disk.unfinished = undefined;
}

export async function setAside(_job: JobOf<'setAside'>, run: JobRun, place: JobPlace): Promise<JobOutcome> {
  const { host, world } = place;
  if (host.server !== undefined) return failed('the server is running');
  if (!(await run.pass(world.chance.between(5, 50)))) return run.end();
  const { files, isTorn } = host.disk;
  if (files !== undefined) world.trace.note(host.name, () => `moves its data aside at ${walEndToText(files.log)}`);
  if (files !== undefined && !isTorn) world.witness.discardsWal(host, files.log);
  host.disk.files = undefined;
  finish(host);
  world.witness.replaced(host);
  return DONE;
}
