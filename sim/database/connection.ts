import { whenResponsive } from './disk-fault.ts';
import type { SyncNames } from './sync-names.ts';
import { contains, forksOf, positionOf, type WalEnd } from './wal.ts';
import type { PgServer, WalReceiver, WalSender } from './world.ts';

/** Retransmission interval during a partition. */
const RESEND_MS = 300;
/** Number of consecutive silent checks after which the connection times out. */
const CHECKS = 3;
/** The first batches of WAL on a connection count as small, so a standby can start streaming on a link that drops large packets. */
const SMALL_BATCHES = 50;

export const FORKED_OFF = 'new timeline forked off before current recovery point';

/**
 * A replication connection: WAL in one direction and acknowledgements in the other. Each end stays open until it learns
 * that the other end has closed, or times out.
 */
export class Connection implements WalSender {
  readonly name: string;
  readonly slot: string | undefined;
  readonly sender: PgServer;
  readonly receiver: WalReceiver;
  isSenderOpen = true;
  isReceiverOpen = false;
  state: 'catchup' | 'streaming' = 'catchup';
  /** The standby's flush position as known to the sender. */
  flushedLsn = 0;
  names: SyncNames | undefined;
  /** A new walsender inherits the postmaster's current settings. */
  hasRead = true;
  retransmissions = 0;
  /** The end of the receiver's WAL when it connected. */
  private readonly start: WalEnd;
  private batches = 0;
  private isSending = false;
  private isAcknowledging = false;
  private silentChecks = 0;

  constructor(sender: PgServer, receiver: WalReceiver) {
    this.sender = sender;
    this.receiver = receiver;
    this.name = receiver.server.host.name;
    this.slot = receiver.target.slot;
    this.start = receiver.reached();
    this.names = sender.sync.names;
    this.check();
  }

  /** How far the sender can have sent. For a receiver that has diverged on an older timeline, that is the fork. */
  get sentLsn(): number {
    const log = this.sender.log();
    if (contains(log, this.start)) return log.lsn;
    const { timeline } = positionOf(this.start);
    return forksOf(log).find((fork) => fork.timeline === timeline)?.lsn ?? log.lsn;
  }

  /** The first exchange on a new connection: the WAL that the receiver already has counts as acknowledged. */
  greet(): void {
    if (this.flushedLsn < this.sender.log().lsn) this.pump();
    this.receiver.server.process.run(() => this.acknowledge());
  }

  /** Sends the WAL that the receiver lacks, one batch at a time. */
  pump(): void {
    if (!this.isSenderOpen || this.isSending) return;
    const snapshot = this.sender.log();
    if (this.flushedLsn >= snapshot.lsn) return;
    this.isSending = true;
    this.batches += 1;
    this.transmit(this.sender, this.receiver.server, () =>
      whenResponsive(this.receiver.server.host.disk, () =>
        this.receiver.server.process.run(() => {
          this.arrive(snapshot);
          this.sender.process.run(() => this.sent());
        }),
      ),
    );
  }

  /** The WAL receiver exits. The kernel notifies the other end if it is reachable. */
  closeReceiver(): void {
    if (!this.isReceiverOpen) return;
    this.isReceiverOpen = false;
    this.notify(this.name, this.sender.host.name, () => this.sender.process.run(() => this.dropSender()));
  }

  /** The walsender or its server exits. */
  closeSender(): void {
    if (!this.isSenderOpen) return;
    this.dropSender();
    this.notify(this.sender.host.name, this.name, () => this.receiver.server.process.run(() => this.dropReceiver()));
  }

  private sent(): void {
    this.isSending = false;
    if (this.isReceiverOpen && this.receiver.reached().lsn < this.sender.log().lsn) this.pump();
  }

  private arrive(snapshot: WalEnd): void {
    if (!this.isReceiverOpen) return;
    const refusal = this.receiver.refusal();
    if (refusal !== undefined) {
      this.receiver.end(refusal);
      return;
    }
    if (!contains(snapshot, this.receiver.reached())) {
      if (!contains(this.receiver.reached(), snapshot)) this.receiver.end(FORKED_OFF);
      return;
    }
    this.receiver.receive(snapshot);
    this.acknowledge();
  }

  private acknowledge(): void {
    if (this.isAcknowledging) return;
    this.isAcknowledging = true;
    const flushedLsn = this.receiver.reached().lsn;
    this.transmit(this.receiver.server, this.sender, () => {
      this.isAcknowledging = false;
      this.sender.process.run(() => this.acknowledged(flushedLsn));
      if (this.isReceiverOpen && this.receiver.reached().lsn > flushedLsn) this.acknowledge();
    });
  }

  private acknowledged(flushedLsn: number): void {
    if (!this.isSenderOpen) return;
    this.flushedLsn = Math.max(this.flushedLsn, flushedLsn);
    // For a receiver that has diverged, the upstream has nothing to send beyond the fork.
    const log = this.sender.log();
    if (this.state === 'catchup' && (flushedLsn >= log.lsn || !contains(log, this.receiver.reached()))) {
      this.state = 'streaming';
      this.sender.caughtUp();
    }
    this.sender.acknowledgedBy(this);
    this.pump();
  }

  /** A connection loses nothing: data is retransmitted until it arrives or one end closes. */
  private transmit(from: PgServer, to: PgServer, arrive: () => void): void {
    const { network, agenda } = this.sender.world;
    const ends = [from.host.name, to.host.name] as const;
    const isWal = from === this.sender;
    agenda.after(network.betweenMs(...ends) + (isWal ? network.walDelayMs(...ends) : 0), () => {
      if (!this.isSenderOpen && !this.isReceiverOpen) return;
      const isTooLarge = isWal && this.batches > SMALL_BATCHES && network.dropsLargePackets(...ends);
      const isLost = isTooLarge || !network.isOpen(...ends);
      if (isWal) this.retransmissions = isLost ? this.retransmissions + 1 : 0;
      if (to.process.alive && !isLost) arrive();
      else if (from.process.alive)
        agenda.after(RESEND_MS, () => from.process.run(() => this.transmit(from, to, arrive)));
    });
  }

  private notify(from: string, to: string, arrive: () => void): void {
    const { network, agenda, hosts } = this.sender.world;
    if (hosts.get(from)?.machine.up !== true || !network.isOpen(from, to)) return;
    agenda.after(network.betweenMs(from, to), arrive);
  }

  private check(): void {
    const { agenda, behavior } = this.sender.world;
    agenda.after(behavior.replicationTimeoutMs / CHECKS, () => {
      if (!this.isSenderOpen && !this.isReceiverOpen) return;
      this.silentChecks = this.isSilent() ? this.silentChecks + 1 : 0;
      if (this.silentChecks < CHECKS) this.check();
      else this.giveUp();
    });
  }

  private isSilent(): boolean {
    const { network } = this.sender.world;
    const up = this.sender.host.name;
    const down = this.name;
    if (!network.isOpen(up, down) || !network.isOpen(down, up)) return true;
    if (this.isSenderOpen !== this.isReceiverOpen) return true;
    return !this.sender.process.canRun() || !this.receiver.server.process.canRun();
  }

  private giveUp(): void {
    this.sender.process.run(() => this.dropSender());
    this.receiver.server.process.run(() => this.dropReceiver());
    this.silentChecks = 0;
    this.check();
  }

  private dropSender(): void {
    if (!this.isSenderOpen) return;
    this.isSenderOpen = false;
    this.sender.lost(this);
  }

  private dropReceiver(): void {
    if (this.isReceiverOpen) this.receiver.end('connection lost');
  }
}
