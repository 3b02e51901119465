import { operatorPermission } from '../../src/core/layout/alone-key.ts';
import { encodeFailover } from '../../src/core/layout/failover-key.ts';
import { decodeSlotRecord, encodeSlotRecord } from '../../src/core/layout/slots-key.ts';
import type { FailoverRequest } from '../../src/core/model/cluster.ts';
import { wallAt } from '../time/machine.ts';
import type { Chance } from '../time/chance.ts';
import { ByHand } from './by-hand.ts';
import type { ClusterContext } from './context.ts';

/** Minimum delay between the operator's bootstrap requests. */
const BOOTSTRAP_PAUSE_MS = 4000;

const RESUME_PACE_MS = 100;

/** An operator's actions, written directly to etcd: both `kornakctl` commands and careless manual edits. */
export class Operator {
  readonly byHand: ByHand;
  private readonly cluster: ClusterContext;

  constructor(cluster: ClusterContext) {
    this.cluster = cluster;
    this.byHand = new ByHand(cluster);
  }

  /** Asks random members to bootstrap until the cluster exists, and then once more, which must be refused. */
  bootstrap(chance: Chance): void {
    const { agenda, members, store, keys } = this.cluster;
    agenda.after(chance.between(BOOTSTRAP_PAUSE_MS, 2 * BOOTSTRAP_PAUSE_MS), () => {
      chance.pick(members)?.agent?.askForBootstrap();
      if ((store.state.keys.get(keys.initialize)?.value ?? '') === '') this.bootstrap(chance);
    });
  }

  deleteLeaderKey(): void {
    const { keys } = this.cluster;
    this.write(keys.leader, undefined);
  }

  /** Simulates a stuck etcd leader that revokes leases which were renewed elsewhere (etcd#15247). */
  revokeLeaderLease(): void {
    const { store, keys } = this.cluster;
    const leaseId = store.state.keys.get(keys.leader)?.leaseId;
    if (leaseId !== undefined && store.mode === 'up') store.state.revoke(leaseId);
  }

  /** Writes an invalid value. */
  writeInvalid(key: string, text: string): void {
    this.write(key, text);
  }

  switchover(chance: Chance): void {
    const leader = this.cluster.leader()?.name;
    if (leader === undefined) return;
    const candidate = chance.pick(this.cluster.members.map((each) => each.name).filter((name) => name !== leader));
    if (candidate === undefined) return;
    if (chance.happens(0.5)) this.switchoverToAny();
    else this.switchoverTo(candidate, this.cluster.options.seed % 2 === 0 ? {} : { allowsAsync: true });
  }

  switchoverTo(candidate: string, more: FailoverRequest = {}): void {
    const leader = this.cluster.leader()?.name;
    if (leader !== undefined) this.write(this.cluster.keys.failover, encodeFailover({ leader, candidate, ...more }));
  }

  switchoverToAny(): void {
    const leader = this.cluster.leader()?.name;
    if (leader !== undefined) this.write(this.cluster.keys.failover, encodeFailover({ leader }));
  }

  switchoverToSite(site: string): void {
    const leader = this.cluster.leader()?.name;
    if (leader !== undefined) this.write(this.cluster.keys.failover, encodeFailover({ leader, site }));
  }

  /** Schedules a switchover, sometimes for a time that has already passed. */
  switchoverLater(chance: Chance): void {
    const leader = this.cluster.leader()?.name;
    if (leader === undefined) return;
    const atMs = this.cluster.agenda.nowMs + chance.between(-20_000, 30_000);
    // Derived from the time, because one more random draw would change every seed that a test depends on.
    const names = this.cluster.members.map(({ name }) => name);
    const candidate = names[Math.abs(Math.round(atMs)) % names.length];
    const request = { leader, scheduledAt: wallAt(atMs) };
    const isNamed = candidate !== undefined && candidate !== leader;
    this.write(this.cluster.keys.failover, encodeFailover(isNamed ? { ...request, candidate } : request));
    if (chance.happens(0.3)) this.cluster.agenda.after(chance.between(0, 30_000), () => this.withdrawRequest());
  }

  withdrawRequest(): void {
    this.write(this.cluster.keys.failover, encodeFailover(undefined));
  }

  failover(chance: Chance): void {
    const candidate = chance.pick(this.cluster.members)?.name;
    if (candidate !== undefined) this.failoverTo(candidate);
  }

  failoverTo(candidate: string): void {
    this.write(this.cluster.keys.failover, encodeFailover({ candidate }));
  }

  /** Does what `kornakctl accept-gap` does, for every logical slot that has a gap. */
  acceptGaps(): void {
    const { keys, store } = this.cluster;
    const record = decodeSlotRecord(store.state.keys.get(keys.slots)?.value ?? '').value;
    if (record === undefined || record.gaps.every(({ isAccepted }) => isAccepted)) return;
    const gaps = record.gaps.map(({ name, cause, at }) => ({ name, cause, at, isAccepted: true }));
    this.write(keys.slots, encodeSlotRecord({ ...record, gaps }));
  }

  /** Does what `kornakctl continue-alone` does, with a transaction that arrives after `delayMs`. */
  continueAlone(delayMs: number): void {
    const { agenda, keys, store, trace } = this.cluster;
    const leader = store.state.keys.get(keys.leader);
    if (leader === undefined) return;
    const syncRevision = store.state.keys.get(keys.sync)?.modRevision ?? 0;
    const txn = operatorPermission(keys, { name: leader.value, term: leader.modRevision }, syncRevision);
    agenda.after(delayMs, () => {
      trace.note('OPERAT', () => `continue-alone (${leader.value})`);
      if (store.mode === 'up') store.state.txn(txn);
    });
  }

  pause(isPaused: boolean): void {
    this.changeConfig({ pause: isPaused });
  }

  /** Leaves maintenance mode, retrying until etcd accepts the write. */
  resume(): void {
    const { agenda } = this.cluster;
    this.pause(false);
    if (this.isPaused()) agenda.after(RESUME_PACE_MS, () => this.resume());
  }

  /** Turns the cluster into a standby cluster of an unreachable source, or back. */
  standBy(isStandby: boolean): void {
    this.changeConfig({ standby_cluster: isStandby ? { host: 'far', port: 5432 } : null });
  }

  /** Removes `standby_cluster`, retrying until etcd accepts the write. */
  promoteCluster(): void {
    const { agenda, store } = this.cluster;
    this.standBy(false);
    if (store.mode !== 'up') agenda.after(RESUME_PACE_MS, () => this.promoteCluster());
  }

  /** According to etcd's actual state. */
  isPaused(): boolean {
    const text = this.cluster.store.state.keys.get(this.cluster.keys.config)?.value;
    const config: unknown = text === undefined ? undefined : JSON.parse(text);
    return typeof config === 'object' && config !== null && 'pause' in config && config.pause === true;
  }

  changeConfig(change: Readonly<Record<string, unknown>>): void {
    const { keys, store } = this.cluster;
    const text = store.state.keys.get(keys.config)?.value;
    if (text === undefined) return;
    const config: unknown = JSON.parse(text);
    if (typeof config === 'object' && config !== null)
      this.write(keys.config, JSON.stringify({ ...config, ...change }));
  }

  private write(key: string, value: string | undefined): void {
    const { store, trace } = this.cluster;
    if (store.mode !== 'up') return;
    trace.note('OPERAT', () => `${key} := ${value ?? '(deleted)'}`);
    store.state.txn({
      compares: [],
      success: [value === undefined ? { kind: 'delete', key } : { kind: 'put', key, value }],
    });
  }
}
