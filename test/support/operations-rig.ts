// Operation records on an in-memory etcd, for several processes that can each be disconnected from it.
import { setImmediate } from 'node:timers/promises';
import { Operations } from '../../src/client/record/operations.ts';
import { keysFor } from '../../src/core/layout/keys.ts';
import type { Store } from '../../src/ports/store.ts';
import { FakeClock, FakeStore } from './runtime-ports.ts';

const STEP_MS = 200;
const SILENT = Promise.resolve({ kind: 'unanswered', why: 'no route' } as const);

export interface RigProcess {
  readonly operations: Operations;
  /** To the others, a disconnected process looks dead. */
  isConnected: boolean;
}

/** Every reading differs, so that ids sort in the order of their creation. */
class TickingClock extends FakeClock {
  #readings = 0;

  override wallAt(): string {
    this.#readings += 1;
    return new Date(Date.parse(super.wallAt()) + this.nowMs + this.#readings).toISOString();
  }
}

export class OperationsRig {
  readonly clock: FakeClock = new TickingClock();
  readonly store = new FakeStore(this.clock);
  readonly keys = keysFor('service', 'batman');

  process(member: string): RigProcess {
    const { store } = this;
    const link = fakeStoreWith({
      range: (prefix) => (self.isConnected ? store.range(prefix) : SILENT),
      txn: (txn) => (self.isConnected ? store.txn(txn) : Promise.resolve({ kind: 'notDone', why: 'no route' })),
      grantLease: (ttlMs) => (self.isConnected ? store.grantLease(ttlMs) : SILENT),
      keepAlive: (id) => (self.isConnected ? store.keepAlive(id) : SILENT),
      revokeLease: (id) => (self.isConnected ? store.revokeLease(id) : SILENT),
    });
    const operations = new Operations(link, this.keys, this.clock, { member, requestedBy: 'alice' });
    const self: RigProcess = { operations, isConnected: true };
    return self;
  }

  /** Lets time pass, and expires leases as etcd would. */
  async advance(ms: number): Promise<void> {
    for (let passedMs = 0; passedMs < ms; passedMs += STEP_MS) {
      await this.clock.advance(STEP_MS);
      await setImmediate();
      for (const [id, { untilMs }] of this.store.leases)
        if (untilMs <= this.clock.nowMs) await this.store.revokeLease(id);
    }
  }
}

export function fakeStoreWith(methods: Partial<Store>): Store {
  return Object.assign(new FakeStore(new FakeClock()), methods);
}
