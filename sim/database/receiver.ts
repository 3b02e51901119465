import type { FollowTarget } from '../../src/core/model/job.ts';
import { Connection, FORKED_OFF } from './connection.ts';
import { slotError } from './slots.ts';
import { refusesLogins } from './disk.ts';
import { writeRefusal } from './disk-fault.ts';
import { contains, forksOf, positionOf, type WalEnd } from './wal.ts';
import type { PgServer, WalReceiver } from './world.ts';

/** Connection timeout of the WAL receiver. */
const CONNECT_MS_MAX = 8000;
const RESEND_MS = 400;

const AHEAD = 'requested starting point is ahead of the WAL flush position of this server';

export function isSameTarget(one: FollowTarget | undefined, other: FollowTarget | undefined): boolean {
  return one?.upstream.host === other?.upstream.host && one?.slot === other?.slot;
}

/** A WAL receiver process. It connects, streams and exits. */
export class Receiver implements WalReceiver {
  readonly server: PgServer;
  readonly target: FollowTarget;
  status: 'connecting' | 'streaming' = 'connecting';
  isOver = false;
  /** When the last message arrived, on this machine's clock. */
  private messageMs = 0;
  private connection: Connection | undefined;
  private readonly sinceMs: number;

  constructor(server: PgServer, target: FollowTarget) {
    this.server = server;
    this.target = target;
    this.sinceMs = server.world.agenda.nowMs;
    this.connect();
  }

  /** The end of the WAL on this disk. */
  reached(): WalEnd {
    return this.server.log();
  }

  receive(snapshot: WalEnd): void {
    this.noteMessage();
    this.server.received(snapshot);
  }

  /** Records a message from the sender. */
  noteMessage(): void {
    this.messageMs = this.server.host.machine.bootMs();
  }

  messageAgeMs(): number {
    return this.server.host.machine.bootMs() - this.messageMs;
  }

  /** The error that prevents writing received WAL, or undefined. */
  refusal(): string | undefined {
    return writeRefusal(this.server.host.disk);
  }

  end(why: string): void {
    if (this.isOver) return;
    this.isOver = true;
    this.connection?.closeReceiver();
    this.server.receiverEnded(this, why);
  }

  /** Connects to the upstream, retrying while the network is partitioned. */
  private connect(): void {
    const { world, host, process } = this.server;
    if (this.isOver) return;
    if (world.agenda.nowMs - this.sinceMs > CONNECT_MS_MAX) {
      this.end('connection timed out');
      return;
    }
    const upstream = world.hosts.get(this.target.upstream.host);
    const isOpen = upstream !== undefined && upstream.machine.up && world.network.isOpen(host.name, upstream.name);
    if (!isOpen) {
      process.after(RESEND_MS, () => this.connect());
      return;
    }
    world.agenda.after(world.network.oneWayMs(), () => {
      const { server } = upstream;
      if (server?.unresponsiveSinceMs !== undefined) return;
      if (server === undefined) this.refuse(upstream.name, 'connection refused');
      else server.process.run(() => this.admit(server));
    });
    process.after(CONNECT_MS_MAX, () => {
      if (this.status === 'connecting') this.end('connection timed out');
    });
  }

  /** Runs in the upstream's process: accepts the receiver or refuses it with a reason. */
  private admit(upstream: PgServer): void {
    if (this.isOver) return;
    const why = this.rejection(upstream);
    if (why !== undefined) {
      this.refuse(upstream.host.name, why);
      return;
    }
    const connection = new Connection(upstream, this);
    upstream.senders.push(connection);
    const { world, host, process } = this.server;
    if (!world.network.isOpen(upstream.host.name, host.name)) return;
    world.agenda.after(world.network.oneWayMs(), () => process.run(() => this.begin(connection)));
  }

  private rejection(upstream: PgServer): string | undefined {
    if (upstream.phase !== 'up') return 'the database system is not accepting connections';
    if (refusesLogins(upstream.host.disk)) return 'no pg_hba.conf entry for replication connection';
    if (upstream.files.systemId !== this.server.files.systemId) return 'system identifiers differ';
    const { slot } = this.target;
    const why = slot === undefined ? undefined : slotError(upstream, slot);
    if (why !== undefined) return why;
    if (contains(upstream.log(), this.reached())) {
      const isGone = this.reached().lsn < upstream.files.walFrom;
      return isGone ? 'requested WAL segment has already been removed' : undefined;
    }
    if (this.isRequestValid(upstream.log())) return undefined;
    return contains(this.reached(), upstream.log()) ? AHEAD : FORKED_OFF;
  }

  /** The upstream checks only the timeline and the start of the segment, so it can admit a receiver that is ahead or has diverged. */
  private isRequestValid(offered: WalEnd): boolean {
    const { timeline } = positionOf(this.reached());
    const { lsn } = this.reached();
    const start = lsn - (lsn % this.server.world.behavior.segmentBytes);
    if (timeline === offered.branch.timeline) return start <= offered.lsn;
    return forksOf(offered).some((fork) => fork.timeline === timeline && start < fork.lsn);
  }

  private begin(connection: Connection): void {
    if (this.isOver) return;
    if (!connection.isSenderOpen) {
      this.end('connection reset');
      return;
    }
    this.connection = connection;
    connection.isReceiverOpen = true;
    this.status = 'streaming';
    this.noteMessage();
    if (contains(connection.sender.log(), this.reached())) this.server.streaming();
    connection.sender.process.run(() => connection.greet());
  }

  private refuse(upstreamName: string, why: string): void {
    const { world, host, process } = this.server;
    if (!world.network.isOpen(upstreamName, host.name)) return;
    world.agenda.after(world.network.oneWayMs(), () => process.run(() => this.end(why)));
  }
}
