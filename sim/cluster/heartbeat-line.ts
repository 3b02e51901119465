import type { Beat } from '../../src/core/model/leader-signs.ts';
import type { BeatSink } from '../../src/ports/peers.ts';
import type { Process } from '../time/process.ts';
import type { ClusterContext } from './context.ts';
import type { MemberAgent, SimMember } from './member.ts';

/** How soon the kernel resets the connection of a dead process. */
const RESET_MS = 20;

/**
 * A heartbeat stream between two agents. Beats arrive in order, and lost ones are not resent. If the remote process
 * dies, its machine resets the connection when it can. If the remote machine dies, the stream just goes silent.
 */
export class HeartbeatLine {
  private readonly cluster: ClusterContext;
  private readonly process: Process;
  private readonly sink: BeatSink;
  private isOver = false;
  private sent = 0;
  private arrived = 0;
  private stop: (() => void) | undefined;

  constructor(cluster: ClusterContext, process: Process, sink: BeatSink) {
    this.cluster = cluster;
    this.process = process;
    this.sink = sink;
  }

  open(other: SimMember, budgetMs: number): void {
    const { cluster, process } = this;
    const me = process.machine;
    const isBegun = (): boolean => this.arrived > 0;
    process.after(budgetMs / me.clockRate, () => {
      if (!isBegun()) this.end('silent', 'no answer in time');
    });
    cluster.network.send(me.name, other.name, () => {
      if (!other.machine.up) return;
      const { agent } = other;
      if (agent === undefined || !agent.process.alive) this.reportedEnd(other, 'refused', 'connection refused');
      else agent.process.run(() => this.admit(other, agent));
    });
  }

  close(): void {
    this.isOver = true;
    this.stop?.();
  }

  private admit(other: SimMember, agent: MemberAgent): void {
    if (this.isOver) return;
    const stop = agent.heartbeat((beat) => {
      if (beat === undefined) this.reportedEnd(other, 'refused', 'the stream ended');
      else this.send(other, beat);
    });
    if (stop === undefined) this.reportedEnd(other, 'silent', '503');
    else {
      const reset = (): void => this.reset(other);
      agent.process.exitListeners.add(reset);
      this.stop = () => {
        agent.process.exitListeners.delete(reset);
        agent.process.run(stop);
      };
    }
  }

  private send(other: SimMember, beat: Beat): void {
    // The listening process is dead, and so is the connection.
    if (!this.process.alive) return this.close();
    const number = ++this.sent;
    this.transmit(other, () => {
      if (number < this.arrived) return;
      this.arrived = number;
      this.sink.onBeat(beat);
    });
  }

  private reportedEnd(other: SimMember, how: 'refused' | 'silent', why: string): void {
    this.transmit(other, () => this.end(how, why));
  }

  private transmit(other: SimMember, arrive: () => void): void {
    const { network, agenda } = this.cluster;
    const me = this.process.machine.name;
    if (this.isOver || !network.isOpen(other.name, me)) return;
    agenda.after(network.betweenMs(other.name, me), () =>
      this.process.run(() => {
        if (!this.isOver) arrive();
      }),
    );
  }

  private reset(other: SimMember): void {
    this.cluster.agenda.after(RESET_MS, () => {
      if (other.machine.up) this.reportedEnd(other, 'refused', 'connection reset');
    });
  }

  private end(how: 'refused' | 'silent', why: string): void {
    if (this.isOver) return;
    this.close();
    this.cluster.settler.touch();
    this.sink.onEnd(how, why);
  }
}
