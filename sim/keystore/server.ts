import type { KeyValue, Txn } from '../../src/ports/store.ts';
import type { Agenda } from '../time/agenda.ts';
import type { Chance } from '../time/chance.ts';
import type { Trace } from '../time/trace.ts';
import { type Applied, type Change, isHeld, StoreState } from './state.ts';

/** How often etcd checks for expired leases. */
const LEASE_SCAN_MS = 500;
/** How long an etcd leader that has lost its followers keeps confirming keepalives. */
const DEPOSED_LEADER_MS = 1800;

export interface Feed {
  onChange(change: Change): void;
}

/**
 * A three-member etcd cluster, modeled as one server that is available or not. One member may be partitioned from the
 * others while clients still reach it. It then serves only the requests that etcd serves from local memory.
 */
export class StoreServer {
  readonly state: StoreState;
  readonly feeds = new Set<Feed>();
  /** Watches attached to the partitioned member. They receive no events. */
  readonly staleFeeds = new Set<Feed>();
  /** `down` refuses connections. `silent` drops requests. `electing` does not respond, but applies some requests later. */
  mode: 'up' | 'down' | 'silent' | 'electing' = 'up';
  /** The local state of the partitioned etcd member. */
  stale:
    | {
        readonly keys: ReadonlyMap<string, KeyValue>;
        readonly leases: ReadonlyMap<string, number>;
        readonly wasLeader: boolean;
        readonly sinceMs: number;
      }
    | undefined;
  private readonly agenda: Agenda;
  private readonly chance: Chance;
  private readonly trace: Trace;
  private parked: (() => void)[] = [];
  private electionNumber = 0;

  constructor(agenda: Agenda, chance: Chance, trace: Trace, watched: (change: Change) => void) {
    this.agenda = agenda;
    this.chance = chance;
    this.trace = trace;
    this.state = new StoreState((change) => {
      watched(change);
      for (const feed of this.feeds) feed.onChange(change);
    });
    agenda.after(LEASE_SCAN_MS, () => this.scanLeases());
  }

  /** Applies a request now, after an election, or never. */
  arrive(apply: () => void): void {
    if (this.mode === 'up') apply();
    else if (this.mode === 'electing' && this.chance.happens(0.5)) this.parked.push(apply);
  }

  elect(): void {
    const number = ++this.electionNumber;
    const lengthMs = this.chance.between(1400, 2900) * (this.state.electionTimeoutMs / 1000);
    this.mode = 'electing';
    this.trace.note('store', () => `election, ${Math.round(lengthMs)} ms`);
    this.agenda.after(lengthMs, () => {
      if (number === this.electionNumber) this.ready();
    });
  }

  /** An orderly transfer of the leadership resets the leases like an election, but fails no request. */
  transferLeadership(): void {
    this.trace.note('store', () => 'transfer of leadership');
    if (this.mode === 'up') this.state.rearm(this.agenda.nowMs);
  }

  stop(mode: 'down' | 'silent'): void {
    this.electionNumber += 1;
    this.mode = mode;
    this.trace.note('store', () => mode);
  }

  /** Partitions one member from the other two. If it was the etcd leader, they elect a new one. */
  isolateOne(wasLeader: boolean): void {
    const leases = new Map([...this.state.leases.values()].map((lease) => [lease.id, lease.ttlMs]));
    this.stale = { keys: new Map(this.state.keys), leases, wasLeader, sinceMs: this.agenda.nowMs };
    for (const feed of this.feeds) this.attach(feed);
    this.trace.note('store', () => `one member is cut off from the others${wasLeader ? ', the leader' : ''}`);
    if (wasLeader) this.elect();
  }

  /** A watch attaches to a random member. */
  attach(feed: Feed): void {
    if (this.stale !== undefined && this.chance.happens(1 / 3)) this.staleFeeds.add(feed);
  }

  rejoin(): void {
    this.stale = undefined;
    this.staleFeeds.clear();
    this.trace.note('store', () => 'partition ends');
  }

  /** The partitioned member's response to a transaction, or undefined if it cannot respond. */
  staleTxn(txn: Txn): Applied | undefined {
    const { stale } = this;
    if (stale === undefined) return undefined;
    const held = txn.compares.every((compare) => isHeld(compare, stale.keys.get(compare.key)));
    const ops = held ? txn.success : (txn.failure ?? []);
    return ops.length === 0 ? { kind: held ? 'done' : 'refused', revision: this.state.revision, reads: [] } : undefined;
  }

  /** The TTL that a partitioned etcd leader still confirms, although the keepalive has no effect. */
  staleKeepAlive(leaseId: string): number | undefined {
    const { stale } = this;
    if (stale === undefined || !stale.wasLeader || this.agenda.nowMs > stale.sinceMs + DEPOSED_LEADER_MS)
      return undefined;
    return stale.leases.get(leaseId);
  }

  /** Ends all faults. If etcd was down, it holds an election first. */
  heal(): void {
    this.stale = undefined;
    this.staleFeeds.clear();
    if (this.mode === 'down' || this.mode === 'silent') this.elect();
  }

  private ready(): void {
    this.mode = 'up';
    this.state.rearm(this.agenda.nowMs);
    const { parked } = this;
    this.parked = [];
    for (const apply of parked) this.agenda.after(this.chance.between(0, 30), apply);
  }

  private scanLeases(): void {
    this.agenda.after(LEASE_SCAN_MS, () => this.scanLeases());
    if (this.mode !== 'up') return;
    for (const lease of this.state.leases.values()) {
      if (lease.endsAtMs <= this.agenda.nowMs) this.expire(lease.id);
    }
  }

  private expire(leaseId: string): void {
    this.agenda.after(this.chance.between(2, 60), () => {
      const lease = this.state.leases.get(leaseId);
      if (this.mode === 'up' && lease !== undefined && lease.endsAtMs <= this.agenda.nowMs) this.state.revoke(leaseId);
    });
  }
}
