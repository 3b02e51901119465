// Acquires the leader lock in one transaction that compares everything the decision was based on. If the outcome is unknown, the
// key is read until the outcome is known or the lease must have expired.
import type { TermRecord } from '../../core/model/cluster.ts';
import type { TakeOver } from '../../core/model/plan.ts';
import { known } from '../../core/model/seen.ts';
import { permitAlone } from '../../core/layout/alone-key.ts';
import { encodeFailover } from '../../core/layout/failover-key.ts';
import { encodeTerm } from '../../core/layout/own-keys.ts';
import { encodeSync } from '../../core/layout/sync-key.ts';
import type { Compare, KeyValue, LeaseAnswer, LeaseId } from '../../ports/store.ts';
import { BUDGETS } from '../budgets.ts';
import { pause } from '../pause.ts';
import type { Write } from '../cluster/transactor.ts';
import { DONE, type StepContext, notDone, type Perform, type StepOutcome } from './step-context.ts';
import { fromTxn, leaderIsOurs } from './store-outcome.ts';

const ASK_AGAIN_MS = 200;
const RECREATE_SETTLE_MS = 3_000;
const NO_LEASE = notDone('etcd granted no lease for the leader key');

type Granted = Extract<LeaseAnswer, { kind: 'alive' }>;

export const takeKey: Perform<'takeKey'> = async ({ takeOver }, context) => {
  const lease = await context.store.grantLease(takeOver.leaderTtlMs, { budgetMs: budgetOf(takeOver) });
  return lease.kind === 'alive' ? putKey(takeOver, lease, context) : NO_LEASE;
};

export const moveKey: Perform<'moveKey'> = async ({ takeOver }, context) => {
  const lease = await context.store.grantLease(takeOver.leaderTtlMs, { budgetMs: budgetOf(takeOver) });
  if (lease.kind !== 'alive') return NO_LEASE;
  const suspended = await context.keeper.suspend(lease);
  const outcome = suspended.kind === 'succeeded' ? await putKey(takeOver, lease, context) : notDone(suspended.why);
  context.keeper.resume();
  return outcome;
};

/**
 * A primary in failsafe mode that re-creates its key must not block the HA loop for a whole lease, or its grants would expire. If
 * the transaction is applied later, the primary finds a term that it does not know and fences itself.
 */
function settleWithinMs({ goesOn, revokes }: TakeOver, lease: Granted): number {
  return goesOn === true && revokes === undefined ? Math.min(lease.ttlMs, RECREATE_SETTLE_MS) : lease.ttlMs;
}

/** After this returns, the transaction can no longer be applied, except as `settleWithinMs` describes. */
async function putKey(takeOver: TakeOver, lease: Granted, context: StepContext): Promise<StepOutcome> {
  const deadMs = context.clock.bootMs() + settleWithinMs(takeOver, lease);
  if (context.grants.isBound()) {
    await revoke(lease.leaseId, 0, context);
    return notDone('a failsafe grant is in effect');
  }
  const writes = writesOf(takeOver, lease, context);
  const commit = () => context.transactor.commit(comparesOf(takeOver, context), writes, budgetOf(takeOver));
  const outcome = await commit();
  if (outcome.kind === 'done') return termBegins(takeOver, outcome.revision, lease, context);
  if (outcome.kind === 'unknown') {
    // Send it again; at most one copy is applied. A move applied after the read below would be deleted with its lease, leaving no
    // leader key.
    if (takeOver.goesOn === true && takeOver.revokes !== undefined) await commit();
    const term = await readOwnTerm(lease.leaseId, deadMs, context);
    if (term !== undefined) return termBegins(takeOver, term, lease, context);
  }
  // Once the lease is revoked, a transaction that is still in flight fails. A refused one is never applied.
  await revoke(lease.leaseId, outcome.kind === 'unknown' ? deadMs : 0, context);
  return fromTxn(outcome);
}

/** In failsafe mode, a longer wait would block the loop until the grants expire. */
function budgetOf({ goesOn, leaderTtlMs }: TakeOver): number {
  return goesOn === true ? Math.min(leaderTtlMs / 6, BUDGETS.write) : BUDGETS.write;
}

function comparesOf(takeOver: TakeOver, { keys }: StepContext): readonly Compare[] {
  const unchanged = (key: string, revision: number): Compare => ({ target: 'mod', key, revision });
  return [
    keyCompare(takeOver, keys.leader),
    unchanged(keys.term, takeOver.termRevision),
    unchanged(keys.sync, takeOver.syncRevision),
    unchanged(keys.config, takeOver.configRevision),
    unchanged(keys.failover, takeOver.failoverRevision),
    unchanged(keys.initialize, takeOver.initializeRevision),
    unchanged(keys.last, takeOver.lastRevision),
    ...markOf(takeOver).map(({ name, revision }) => unchanged(keys.unguarded(name), revision)),
    ...takeOver.votes.map((vote) => unchanged(keys.vote(vote.name), vote.revision)),
  ];
}

/** An existing leader key must belong to the term that the votes were cast against. */
function keyCompare({ revokes }: TakeOver, key: string): Compare {
  return revokes === undefined ? { target: 'create', key, revision: 0 } : { target: 'mod', key, revision: revokes };
}

/** A maintenance marker written since the decision means that the previous leader may still accept writes. */
function markOf({ lastLeaderMark }: TakeOver): readonly { readonly name: string; readonly revision: number }[] {
  return lastLeaderMark === undefined ? [] : [lastLeaderMark];
}

function writesOf(takeOver: TakeOver, { leaseId, ttlMs }: Granted, context: StepContext): readonly Write[] {
  const { keys, self } = context;
  const writes: Write[] = [
    { kind: 'put', key: keys.leader, value: self.name, leaseId },
    { kind: 'put', key: keys.term, value: encodeTerm(termRecord(takeOver, self.name, ttlMs)) },
  ];
  if (takeOver.sync !== undefined) writes.push({ kind: 'put', key: keys.sync, value: encodeSync(takeOver.sync) });
  if (takeOver.alone === 'ends') writes.push({ kind: 'delete', key: keys.alone });
  else if (takeOver.alone !== undefined) writes.push(permitAlone(keys, self.name, takeOver.alone));
  if (takeOver.goesOn !== true && fulfillsRequest(context))
    writes.push({ kind: 'put', key: keys.failover, value: encodeFailover(undefined) });
  writes.push({ kind: 'delete', key: keys.vote(self.name) });
  return writes;
}

function termRecord(
  { timeline, from, priority, leaderTtlMs, wal }: TakeOver,
  name: string,
  grantedTtlMs: number,
): TermRecord {
  return { name, timeline, ...(from && { from }), priority, grantedTtlMs, requestedTtlMs: leaderTtlMs, wal };
}

/** Whether this member becoming leader fulfills the /failover request. The transaction compares that the request is unchanged. */
function fulfillsRequest({ mirror, self }: StepContext): boolean {
  const request = known(mirror.view())?.failover.value;
  return request !== undefined && (request.candidate === undefined || request.candidate === self.name);
}

async function termBegins(
  takeOver: TakeOver,
  term: number,
  lease: Granted,
  context: StepContext,
): Promise<StepOutcome> {
  // Writes sent during the previous term compare that term, so they can no longer be applied.
  for (const write of ['sync', 'failsafe', 'vote', 'release'] as const) context.unsettled.settle(write);
  const begun = await context.keeper.begin({
    term,
    leaseId: lease.leaseId,
    ttlMs: lease.ttlMs,
    sentAtMs: lease.sentAtMs,
    unguarded: takeOver.unguarded,
  });
  if (begun.kind === 'succeeded') return DONE;
  // PostgreSQL is running as primary: keep the key until it is fenced, and leave the guard armed.
  if (takeOver.goesOn === true) return notDone(`cannot continue as leader: ${begun.why}`);
  await context.transactor.commit(leaderIsOurs(context, term), [{ kind: 'delete', key: context.keys.leader }]);
  await revoke(lease.leaseId, 0, context);
  // The guard may have accepted the order without answering, and would then kill a standby at the deadline.
  await context.guard.disarm(BUDGETS.guard);
  return notDone(`released the leader lock: ${begun.why}`);
}

function isOurs(key: KeyValue | undefined, leaseId: LeaseId, { self }: StepContext): boolean {
  return key?.value === self.name && key.leaseId === leaseId;
}

/** Returns the term if the key is ours. Returns undefined if it is not, or if it could not be read before `deadMs`. */
async function readOwnTerm(leaseId: LeaseId, deadMs: number, context: StepContext): Promise<number | undefined> {
  while (context.clock.bootMs() < deadMs) {
    const reads = await context.transactor.read([context.keys.leader], BUDGETS.write);
    const key = reads?.[0];
    if (reads !== undefined) return isOurs(key, leaseId, context) ? key?.modRevision : undefined;
    await pause(context.clock, ASK_AGAIN_MS);
  }
  return undefined;
}

/** Tries at least once, and retries until `deadMs`, when the lease has expired anyway. */
async function revoke(leaseId: LeaseId, deadMs: number, { clock, store }: StepContext): Promise<void> {
  for (;;) {
    const answer = await store.revokeLease(leaseId, { budgetMs: BUDGETS.lease });
    if (answer.kind === 'done' || clock.bootMs() >= deadMs) return;
    await pause(clock, ASK_AGAIN_MS);
  }
}
