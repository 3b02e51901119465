import type { FollowTarget } from '../../src/core/model/job.ts';
import type { PostmasterId } from '../../src/core/model/local-postgres.ts';
import { Chance } from '../time/chance.ts';
import { Process } from '../time/process.ts';
import { crashRecoveryMs } from './crash-recovery.ts';
import type { ClusterFiles } from './disk.ts';
import { whenResponsive, writeRefusal } from './disk-fault.ts';
import { isSameTarget, Receiver } from './receiver.ts';
import { VoidReloads } from './reloads.ts';
import { Checkpointer } from './checkpointer.ts';
import type { Rejection } from './session-faults.ts';
import { PostmasterSuspension } from './suspension.ts';
import { SyncWait } from './sync-wait.ts';
import { contains, cutAt, type WalEnd, walEndToText } from './wal.ts';
import type { CancelWait, PgHost, PgServer, PgWorld, WalReceiver, WalSender } from './world.ts';

const CHECKPOINT_BYTES = 112;
const SEGMENT_BYTES = 16 * 2 ** 20;
/** Long enough for the last commits to reach the standbys. */
const DRAIN_MS = 100;

interface Session {
  readonly acknowledge: (at: WalEnd) => void;
  cancel?: CancelWait;
}

/** A running PostgreSQL, for the lifetime of its postmaster. */
export class Server implements PgServer {
  readonly host: PgHost;
  readonly world: PgWorld;
  readonly files: ClusterFiles;
  readonly process: Process;
  readonly id: PostmasterId;
  role: 'primary' | 'standby';
  phase: 'starting' | 'up' | 'stopping' = 'starting';
  readonly senders: WalSender[] = [];
  readonly sync: SyncWait;
  follow: FollowTarget | undefined;
  receiver: Receiver | undefined;
  /** A standby has replayed all the WAL that was on disk when it started. */
  replayedAll = false;
  /** The end of the upstream's WAL when this server first streamed. */
  catchUpLsn: number | undefined;
  /** Replay is blocked by a conflict until this time. */
  replayStalledUntilMs = 0;
  startedAtMs: number;
  readonly suspension: PostmasterSuspension;
  /** Simulation time since which a fault has kept the postmaster from accepting connections. */
  hungSinceMs: number | undefined;
  rejection: Rejection | undefined;
  /** Replayed locks take over half of the lock table. */
  holdsManyLocks = false;
  /** It was started with a larger lock table. */
  hasLockRoom = false;
  /** The last WAL receiver error in the server log. */
  refusal: string | undefined;
  /** An operator started or promoted it with pg_ctl. */
  isByHand = false;
  hasLongRecovery = false;
  garblesFrom: WalEnd | undefined;
  hasLostDatabase = false;
  /** Replay is working through a backlog until `untilMs`. */
  private backlog: { readonly from: WalEnd; readonly sinceMs: number; readonly untilMs: number } | undefined;
  private readonly reloads: VoidReloads;
  private replayedBefore: WalEnd;
  private receivedAtMs = 0;
  private changed: (what: string) => void = () => undefined;

  constructor(host: PgHost, world: PgWorld, files: ClusterFiles) {
    this.host = host;
    this.world = world;
    this.files = files;
    this.process = new Process(host.machine);
    this.suspension = new PostmasterSuspension(this.process);
    this.id = { pid: world.chance.integer(300, 32000), startTicks: Math.floor(host.machine.bootMs() / 10) };
    this.role = files.standbySignal ? 'standby' : 'primary';
    // A separate random stream leaves the rest of the run unchanged.
    const reading = new Chance(this.id.pid);
    this.sync = new SyncWait(
      this.process,
      files.settings.syncNames,
      () => this.senders,
      () => reading.between(1, world.behavior.walsenderReadMsMax),
    );
    this.sync.writtenLsn = () => this.log().lsn;
    this.sync.checkpointer = new Checkpointer(world.agenda, world.behavior.spreadCheckpoints);
    this.reloads = new VoidReloads(host.disk);
    this.follow = files.standbySignal ? files.follow : undefined;
    this.startedAtMs = world.agenda.nowMs;
    this.replayedBefore = cutAt(
      files.log,
      Math.max(files.checkpoint.lsn, files.log.lsn - world.chance.integer(0, 4000)),
    );
    this.start();
  }

  /** Simulation time since which the postmaster has not accepted connections. */
  get unresponsiveSinceMs(): number | undefined {
    return this.hungSinceMs ?? this.suspension.sinceMs;
  }

  set unresponsiveSinceMs(sinceMs: number | undefined) {
    this.hungSinceMs = sinceMs;
  }

  log(): WalEnd {
    return this.files.log;
  }

  onChange(changed: (what: string) => void): void {
    this.changed = changed;
  }

  replayed(): WalEnd {
    if (this.files.readableUntil !== undefined) return this.files.readableUntil;
    const { agenda, behavior } = this.world;
    if (this.backlog !== undefined) {
      const { from, sinceMs, untilMs } = this.backlog;
      const share = (agenda.nowMs - sinceMs) / (untilMs - sinceMs);
      return cutAt(this.files.log, from.lsn + Math.floor(share * (this.files.log.lsn - from.lsn)));
    }
    const isBehind =
      !this.replayedAll ||
      agenda.nowMs < this.replayStalledUntilMs ||
      agenda.nowMs < this.receivedAtMs + behavior.replayLagMs;
    return isBehind ? this.replayedBefore : this.files.log;
  }

  /** Blocks replay for a while. A running WAL receiver goes on, but none is started or stopped. */
  stallReplay(lengthMs: number): void {
    this.replayedBefore = this.replayed();
    this.replayStalledUntilMs = this.world.agenda.nowMs + lengthMs;
    this.process.after(lengthMs, () => this.receive());
  }

  /** The sessions that block replay are terminated. */
  unblockReplay(): void {
    this.replayStalledUntilMs = 0;
    this.receive();
  }

  /** Replay advances, but reaches the end of the WAL only after this time. Until then, no new WAL receiver starts. */
  slowReplay(lengthMs: number): void {
    const { nowMs } = this.world.agenda;
    this.backlog = { from: this.replayed(), sinceMs: nowMs, untilMs: nowMs + lengthMs };
    this.process.after(lengthMs, () => {
      this.backlog = undefined;
      this.receive();
    });
  }

  /** The agent watches the data directory, so a deletion starts its next cycle. */
  noteFileChange(): void {
    this.changed('the data directory changed');
  }

  get hasBacklog(): boolean {
    return this.backlog !== undefined;
  }

  /** A client's commit: writes the WAL, waits for the standbys, then acknowledges. */
  commit(bytes: number, acknowledge: (at: WalEnd) => void, refuse: (why: string) => void): CancelWait {
    if (this.phase !== 'up' || this.role !== 'primary') {
      refuse(this.phase === 'up' ? 'read-only' : 'not accepting connections');
      return () => undefined;
    }
    const { world } = this;
    const session: Session = { acknowledge };
    this.process.after(world.behavior.commitMs * (0.5 + world.chance.next()), () => {
      if (this.phase !== 'up') return;
      const refusal = writeRefusal(this.host.disk);
      if (refusal === undefined) whenResponsive(this.host.disk, () => this.flush(bytes, session));
      else refuse(refusal);
    });
    return () => this.suspension.whenRunning(() => session.cancel?.());
  }

  /** The write of a killed backend may still reach the disk, but the client gets no acknowledgement. */
  private flush(bytes: number, session: Session): void {
    const { world } = this;
    if (!this.process.alive) {
      if (this.host.server === this && world.chance.happens(0.5)) this.append(bytes);
      return;
    }
    this.process.run(() => {
      if (this.phase !== 'up') return;
      const at = this.append(bytes);
      const acceptedAtMs = world.agenda.nowMs;
      world.witness.accepted(this.host, at);
      const endWait = this.sync.wait(at.lsn, () => {
        world.witness.acknowledged(this.host, at, acceptedAtMs);
        session.acknowledge(at);
      });
      session.cancel = () => {
        if (!endWait()) return;
        world.witness.acknowledgedByCancel();
        session.acknowledge(at);
      };
    });
  }

  /** The reload signal. The server reads its files as they are when it handles the signal. */
  reload(): void {
    this.process.after(this.world.chance.between(0.5, 4), () => {
      if (!this.reloads.signal()) return;
      const { settings, follow } = this.host.disk.files ?? this.files;
      if ((settings.syncNames ?? '') !== this.sync.text) this.sync.reload(settings.syncNames);
      if (this.role !== 'standby' || isSameTarget(follow, this.follow)) return;
      this.follow = follow;
      this.receive();
    });
  }

  shownSyncNames(): string {
    return this.reloads.shownNames(this.sync.text);
  }

  endReceiver(why: string): void {
    this.receiver?.end(why);
  }

  receiverEnded(receiver: WalReceiver, why: string): void {
    if (this.receiver !== receiver) return;
    this.receiver = undefined;
    this.refusal = why;
    if (why.endsWith('already been removed')) this.restoreFromArchive();
    this.world.trace.note(this.host.name, () => `receiver from ${receiver.target.member} ends: ${why}`);
    this.changed('receiver lost');
    const pauseMs = this.world.behavior.receiverRetryMs * (0.5 + this.world.chance.next());
    this.process.after(pauseMs, () => this.receive());
  }

  streaming(): void {
    const upstream = this.upstream();
    this.catchUpLsn ??= upstream?.log().lsn;
    if (upstream?.role === 'primary') this.world.witness.rejoins(this.host);
    this.world.trace.note(
      this.host.name,
      () => `streams from ${this.receiver?.target.member ?? ''} at ${walEndToText(this.files.log)}`,
    );
    this.changed('receiver streams');
  }

  received(snapshot: WalEnd): void {
    this.replayedBefore = this.replayed();
    this.receivedAtMs = this.world.agenda.nowMs;
    const upstream = this.upstream();
    // A standby passes on what it has flushed, whether or not it can read it.
    const garbage = upstream?.garblesFrom ?? upstream?.files.garbledFrom;
    if (garbage !== undefined && this.files.log.lsn <= garbage.lsn && snapshot.lsn > garbage.lsn)
      this.meetGarbage(garbage);
    this.files.log = snapshot;
    this.pumpAll();
  }

  /** The WAL receiver confirms the garbage before replay finds it. */
  private meetGarbage(from: WalEnd): void {
    this.files.readableUntil = from;
    this.files.garbledFrom = from;
    this.process.after(this.world.behavior.replayLagMs, () => this.endReceiver('invalid record length'));
  }

  acknowledgedBy(sender: WalSender): void {
    if (this.role === 'primary') this.sync.release(sender);
  }

  /** A standby has caught up for the first time. */
  caughtUp(): void {
    this.changed('a standby caught up');
  }

  lost(connection: WalSender): void {
    const at = this.senders.indexOf(connection);
    if (at >= 0) this.senders.splice(at, 1);
    const slot = this.files.slots.get(connection.slot ?? '');
    if (slot !== undefined) slot.restartLsn = Math.max(slot.restartLsn ?? 0, connection.flushedLsn);
    this.changed('a standby is gone');
  }

  /** Ends recovery on a new timeline. */
  promote(timeline: number, term: number | undefined, skipsArchive = false): void {
    this.endReceiver('promoted');
    if (this.files.garbledFrom !== undefined) this.dropUnreadableWal();
    const from = this.files.log;
    this.files.damageAtPromotion?.();
    this.files.log = this.world.forest.fork(this.files.log, timeline);
    this.files.standbySignal = false;
    this.files.follow = undefined;
    this.files.control = 'in production';
    this.role = 'primary';
    this.sync.restarted();
    this.isByHand = term === undefined;
    this.world.witness.serving(
      this.host,
      term === undefined ? { kind: 'byHand' } : { kind: 'promoted', term, from, skipsArchive },
    );
    this.forceCheckpoint();
    this.changed('promoted');
  }

  /** Starts a forced checkpoint. Its record is written when it ends. */
  forceCheckpoint(): number {
    const lengthMs = this.world.chance.between(20, this.world.behavior.checkpointMsMax);
    this.sync.checkpointer.force(lengthMs);
    if (this.role === 'primary') this.writeCheckpoint();
    return lengthMs;
  }

  /**
   * Starts a fast shutdown: sessions end, and the last record is sent to the standbys. `ended` is called when each of
   * them has it or has disconnected.
   */
  stopFast(ended: (shutdown: WalEnd | undefined) => void): void {
    if (this.host.disk.fault?.kind === 'readOnly') {
      // The shutdown checkpoint cannot be written, so the server aborts.
      this.kill();
      ended(undefined);
      return;
    }
    this.phase = 'stopping';
    this.sync.cancel();
    this.endReceiver('shutting down');
    if (this.files.switchesAlone === true) {
      this.process.after(DRAIN_MS, () => this.finishAlone(ended));
      return;
    }
    if (this.role === 'primary') this.writeCheckpoint();
    const wait = (): void => {
      const isSent = this.senders.every((each) => each.flushedLsn >= this.files.log.lsn);
      if (!isSent) this.process.after(5, wait);
      else this.finish(ended);
    };
    this.process.after(this.world.chance.between(5, 60), wait);
  }

  /** Kills only the postmaster. Its backends keep running until they notice or are killed. */
  orphan(): void {
    if (this.host.server !== this || !this.process.alive || this.phase !== 'up') return;
    this.host.orphans?.kill();
    if (this.host.orphans !== undefined) return;
    this.host.server = undefined;
    this.host.orphans = this;
    this.unresponsiveSinceMs = this.world.agenda.nowMs;
    this.changed('postmaster gone');
    this.process.after(this.world.chance.between(20, this.world.behavior.orphansMsMax), () => this.kill());
  }

  /** Sends SIGKILL to every process. Nothing runs after that, but a process blocked on a stalled disk exits only later. */
  kill(): void {
    if (!this.process.alive) return;
    if (this.role === 'standby') this.files.minRecoveryEnd = this.recordedReplay();
    this.process.kill();
    this.sync.cancel();
    this.receiver?.end('killed');
    for (const sender of this.senders.slice()) sender.closeSender();
    whenResponsive(this.host.disk, () => {
      if (this.host.server === this) this.host.server = undefined;
      if (this.host.orphans === this) this.host.orphans = undefined;
      this.changed('postmaster gone');
    });
  }

  /** A standby updates pg_control when it writes a page, and at a shutdown. */
  private recordedReplay(): WalEnd {
    const { control, minRecoveryEnd } = this.files;
    const replayed = this.replayed();
    if (control === 'shut down in recovery') return replayed;
    return cutAt(replayed, Math.max(minRecoveryEnd.lsn, replayed.lsn - this.world.behavior.controlLagBytes));
  }

  private start(): void {
    const { world, files } = this;
    files.exitedAfterCrash = false;
    files.exitedForLocks = false;
    this.dropUnreadableWal();
    files.switchLsn = undefined;
    const isClean = files.control === 'shut down' || files.control === 'shut down in recovery';
    const recoveryMs = isClean ? world.chance.between(40, 250) : crashRecoveryMs(files, world);
    const longMs = files.control === 'in production' ? (world.behavior.longRecoveryMs ?? 0) : 0;
    this.hasLongRecovery = longMs > 0;
    files.control = this.role === 'primary' ? 'in production' : 'in archive recovery';
    this.process.after(recoveryMs + longMs, () => {
      this.phase = 'up';
      if (this.host.disk.defects.has('refuses-all'))
        this.rejection = { kind: undefined, isTotal: true, sinceMs: this.host.machine.bootMs() };
      if (this.role === 'primary') this.serve(isClean);
      else this.replay();
      this.changed('accepts connections');
    });
  }

  private dropUnreadableWal(): void {
    const { files } = this;
    files.log = files.readableUntil ?? files.log;
    files.readableUntil = undefined;
    files.garbledFrom = undefined;
  }

  private serve(isClean: boolean): void {
    this.replayedAll = true;
    this.world.witness.serving(this.host, { kind: 'started' });
    this.writeCheckpoint();
    if (!isClean) this.sync.checkpointer.force(this.world.chance.between(10, 300));
  }

  private replay(): void {
    const { chance, behavior } = this.world;
    const lengthMs = this.host.disk.replayMs ?? chance.between(0, behavior.replayMsMax);
    this.process.after(lengthMs, () => this.caughtUpWithDisk());
  }

  private caughtUpWithDisk(): void {
    delete this.host.disk.replayMs;
    this.replayedAll = true;
    this.changed('replayed what was on disk');
    this.receive();
  }

  /** Restores from the archive the WAL that the upstream has removed. */
  private restoreFromArchive(): void {
    const upstream = this.upstream();
    if (!this.world.behavior.hasArchive || upstream === undefined || this.role !== 'standby') return;
    const archived = cutAt(upstream.log(), upstream.files.walFrom);
    if (contains(archived, this.files.log)) this.received(archived);
  }

  private upstream(): PgServer | undefined {
    return this.world.hosts.get((this.receiver?.target ?? this.follow)?.upstream.host ?? '')?.server;
  }

  /** Stops a WAL receiver with an outdated upstream, and starts one if it is needed. Both happen only when replay runs out of WAL. */
  private receive(): void {
    const isBlocked = this.world.agenda.nowMs < this.replayStalledUntilMs && this.replayed().lsn < this.files.log.lsn;
    if (this.role !== 'standby' || this.phase !== 'up' || !this.replayedAll || this.hasBacklog || isBlocked) return;
    if (!isSameTarget(this.receiver?.target, this.follow)) this.endReceiver('upstream changed');
    if (this.receiver === undefined && this.files.garbledFrom === undefined && this.follow !== undefined)
      this.receiver = new Receiver(this, this.follow);
  }

  private append(bytes: number): WalEnd {
    this.files.log = this.world.forest.append(this.files.log, bytes);
    this.pumpAll();
    return this.files.log;
  }

  private pumpAll(): void {
    for (const sender of this.senders) sender.pump();
  }

  private finishAlone(ended: (shutdown: WalEnd | undefined) => void): void {
    for (const sender of this.senders.slice()) sender.closeSender();
    this.files.switchesAlone = false;
    this.files.switchLsn = this.files.log.lsn;
    this.append(SEGMENT_BYTES);
    this.writeCheckpoint();
    this.finish(ended);
  }

  private finish(ended: (shutdown: WalEnd | undefined) => void): void {
    const isPrimary = this.role === 'primary';
    this.files.control = isPrimary ? 'shut down' : 'shut down in recovery';
    this.kill();
    ended(isPrimary ? this.files.checkpoint : undefined);
  }

  private writeCheckpoint(): void {
    const { branch, lsn } = this.append(CHECKPOINT_BYTES);
    this.files.checkpoint = { branch, lsn: lsn - CHECKPOINT_BYTES };
  }
}
