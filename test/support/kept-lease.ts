import { LeaseKeeper, type NewTerm } from '../../src/runtime/lease/lease-keeper.ts';
import { FakeClock, FakeGuard, FakePeers, FakeStore } from './runtime-ports.ts';

export const LEADER_KEY = '/service/test/leader';

/** A lease keeper on fake ports, with the losses and changes that it reported. */
export interface KeptLease {
  readonly clock: FakeClock;
  readonly store: FakeStore;
  readonly guard: FakeGuard;
  readonly peers: FakePeers;
  readonly keeper: LeaseKeeper;
  readonly losses: string[];
  readonly changes: string[];
}

export function keptLease(): KeptLease {
  const clock = new FakeClock();
  const store = new FakeStore(clock);
  const guard = new FakeGuard();
  const peers = new FakePeers();
  const losses: string[] = [];
  const changes: string[] = [];
  const keeper = new LeaseKeeper({
    store,
    guard,
    clock,
    leaderKey: LEADER_KEY,
    name: 'ada',
    scope: 'test',
    peers,
    onChange: (reason) => changes.push(reason),
    postmaster: () => undefined,
    onLost: ({ code }) => losses.push(code),
    onTrouble: () => undefined,
  });
  return { clock, store, guard, peers, keeper, losses, changes };
}

/** Writes the leader key for `ada` with a new lease. */
export async function takeKey(store: FakeStore, ttlMs: number): Promise<NewTerm> {
  const lease = await store.grantLease(ttlMs);
  if (lease.kind !== 'alive') throw new Error('no lease');
  store.write(LEADER_KEY, 'ada', lease.leaseId);
  return { term: store.revision, leaseId: lease.leaseId, ttlMs, sentAtMs: lease.sentAtMs, unguarded: false };
}
