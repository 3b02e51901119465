// A key with a lease that is renewed in the background.
import { HOST_ERRORS } from '../../errors/features/host.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Store } from '../../ports/store.ts';
import { deadlineIn, pause } from '../../system/deadline.ts';
import type { HeldKey } from '../feature.ts';

const BUDGET = { budgetMs: 3_000 };

interface Lease {
  readonly leaseId: string;
  readonly ttlMs: number;
  readonly sentAtMs: number;
}

export interface WantedKey {
  readonly key: string;
  readonly value: string;
  readonly ttlMs: number;
}

/** Undefined if the key exists. */
export async function holdKey(
  store: Store,
  clock: Clock,
  { key, value, ttlMs }: WantedKey,
): Promise<HeldKey | undefined> {
  const unreachable = (detail: string): KornakError =>
    new KornakError(HOST_ERRORS.etcdUnreachable({ action: 'create', key, detail }));
  const lease = await store.grantLease(ttlMs, BUDGET);
  if (lease.kind !== 'alive') throw unreachable(lease.kind === 'gone' ? 'the lease expired' : lease.why);
  const { leaseId } = lease;
  const outcome = await store.txn(
    { compares: [{ target: 'create', key, revision: 0 }], success: [{ kind: 'put', key, value, leaseId }] },
    BUDGET,
  );
  if (outcome.kind !== 'done') {
    // This also deletes the key if a write with an unknown outcome has created it.
    await store.revokeLease(leaseId, BUDGET);
    if ('why' in outcome) throw unreachable(outcome.why);
    return undefined;
  }
  const lost = new AbortController();
  void renew(store, clock, lease, lost);
  return {
    lost: lost.signal,
    async release() {
      lost.abort();
      await store.revokeLease(leaseId, BUDGET);
    },
  };
}

async function renew(
  store: Store,
  clock: Clock,
  { leaseId, ttlMs, sentAtMs }: Lease,
  lost: AbortController,
): Promise<void> {
  let cancelExpiry = clock.after(sentAtMs + ttlMs - clock.bootMs(), () => lost.abort());
  while (!lost.signal.aborted) {
    await pause(ttlMs / 4, deadlineIn(clock, ttlMs, lost.signal));
    if (lost.signal.aborted) break;
    const answer = await store.keepAlive(leaseId, { budgetMs: ttlMs / 4 });
    if (answer.kind === 'gone') lost.abort();
    if (answer.kind !== 'alive') continue;
    cancelExpiry();
    cancelExpiry = clock.after(answer.sentAtMs + answer.ttlMs - clock.bootMs(), () => lost.abort());
  }
  cancelExpiry();
}
