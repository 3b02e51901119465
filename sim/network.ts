import type { SiteOptions } from './options.ts';
import type { Agenda } from './time/agenda.ts';
import type { Chance } from './time/chance.ts';

/** Reachability, latency and packet loss between endpoints: members, clients and `store` (etcd). */
export class Network {
  private readonly agenda: Agenda;
  private readonly chance: Chance;
  private readonly blocked = new Map<string, number>();
  /** Typical one-way latency. */
  delayMs = 0.6;
  /** Loss rate of requests and responses. Streaming connections retransmit instead. */
  lossRate = 0;
  /** Share of messages that are delayed far longer than usual. */
  slowRate = 0;
  /** Share of watch events that get an additional long delay. */
  lateWatchRate = 0;
  sites: SiteOptions | undefined;
  /** By member: the mean extra delay of WAL on its links, or Infinity if they drop large packets. */
  readonly walDelaysMs = new Map<string, number>();

  constructor(agenda: Agenda, chance: Chance) {
    this.agenda = agenda;
    this.chance = chance;
  }

  /** Cuts are counted: two cuts need two repairs. */
  cut(from: string, to: string): void {
    this.blocked.set(`${from}>${to}`, (this.blocked.get(`${from}>${to}`) ?? 0) + 1);
  }

  repair(from: string, to: string): void {
    const left = (this.blocked.get(`${from}>${to}`) ?? 0) - 1;
    if (left > 0) this.blocked.set(`${from}>${to}`, left);
    else this.blocked.delete(`${from}>${to}`);
  }

  repairAll(): void {
    this.blocked.clear();
    this.walDelaysMs.clear();
    this.lossRate = 0;
    this.slowRate = 0;
    this.lateWatchRate = 0;
  }

  isOpen(from: string, to: string): boolean {
    return this.blocked.size === 0 || !this.blocked.has(`${from}>${to}`);
  }

  dropsLargePackets(from: string, to: string): boolean {
    return this.walDelaysMs.get(from) === Infinity || this.walDelaysMs.get(to) === Infinity;
  }

  /** Draws the extra delay of one batch of WAL on a slow link. */
  walDelayMs(from: string, to: string): number {
    const meanMs = this.walDelaysMs.get(from) ?? this.walDelaysMs.get(to);
    return meanMs === undefined || meanMs === Infinity ? 0 : this.chance.between(0, 2 * meanMs);
  }

  /** Draws the latency of one message. */
  oneWayMs(): number {
    const usual = this.delayMs * (0.5 + this.chance.next());
    return usual + this.lateMs(this.slowRate);
  }

  /** Like `oneWayMs`, with the distance between the sites of the two endpoints. */
  betweenMs(from: string, to: string): number {
    const { sites } = this;
    const isFar = sites !== undefined && sites.members[from] !== sites.members[to];
    return this.oneWayMs() + (isFar ? sites.roundTripMs / 2 : 0);
  }

  /** Draws the latency of one watch event. */
  watchMs(): number {
    return this.oneWayMs() + this.lateMs(this.lateWatchRate) + (this.sites?.roundTripMs ?? 0) / 2;
  }

  /** Sends a message that may be lost silently. It is never retransmitted. */
  send(from: string, to: string, arrive: () => void): void {
    const isLost = this.lossRate > 0 && this.chance.happens(this.lossRate);
    if (isLost || !this.isOpen(from, to)) return;
    this.agenda.after(this.betweenMs(from, to), arrive);
  }

  private lateMs(rate: number): number {
    return rate > 0 && this.chance.happens(rate) ? this.chance.between(50, 2500) : 0;
  }
}
