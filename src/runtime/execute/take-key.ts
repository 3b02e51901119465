// Takes the leader key in one transaction that compares everything the decision rests on. An outcome that the store did not
// tell is read until it is known, or until the lease under it can no longer be alive.
import type { TermRecord } from '../../core/model/cluster.ts';
import type { TakeOver } from '../../core/model/plan.ts';
import { known } from '../../core/model/seen.ts';
import { encodeFailover } from '../../core/layout/failover-key.ts';
import { encodeTerm } from '../../core/layout/own-keys.ts';
import { encodeSync } from '../../core/layout/sync-key.ts';
import type { Compare, KeyValue, LeaseAnswer, LeaseId } from '../../ports/store.ts';
import { BUDGETS } from '../budgets.ts';
import { pause } from '../pause.ts';
import type { Write } from '../transactor.ts';
import { DONE, type StepContext, notDone, type Perform, type StepOutcome } from './step-context.ts';
import { fromTxn, leaderIsOurs } from './store-outcome.ts';

const ASK_AGAIN_MS = 200;
const RECREATE_SETTLE_MS = 3_000;
const NO_LEASE = notDone('the store granted no lease for the leader key');

type Granted = Extract<LeaseAnswer, { kind: 'alive' }>;

export const takeKey: Perform<'takeKey'> = async ({ takeOver }, context) => {
  const lease = await context.store.grantLease(takeOver.leaderTtlMs, { budgetMs: budgetOf(takeOver) });
  return lease.kind === 'alive' ? putKey(takeOver, lease, context) : NO_LEASE;
};

export const moveKey: Perform<'moveKey'> = async ({ takeOver }, context) => {
  const lease = await context.store.grantLease(takeOver.leaderTtlMs, { budgetMs: budgetOf(takeOver) });
  if (lease.kind !== 'alive') return NO_LEASE;
  const refusal = await context.keeper.suspend(lease);
  const outcome = refusal === undefined ? await putKey(takeOver, lease, context) : notDone(refusal);
  context.keeper.resume();
  return outcome;
};

/**
 * A primary in failsafe mode that re-creates its key must not block the HA loop for a whole lease, or its grants would run out. If
 * the transaction lands later, the primary finds a term that it does not know and fences itself.
 */
function settleWithinMs({ goesOn, revokes }: TakeOver, lease: Granted): number {
  return goesOn === true && revokes === undefined ? Math.min(lease.ttlMs, RECREATE_SETTLE_MS) : lease.ttlMs;
}

/** When it returns, the transaction cannot land any more, except as `settleWithinMs` describes. */
async function putKey(takeOver: TakeOver, lease: Granted, context: StepContext): Promise<StepOutcome> {
  const deadMs = context.clock.bootMs() + settleWithinMs(takeOver, lease);
  if (context.grants.isBound()) {
    await revoke(lease.leaseId, 0, context);
    return notDone('a promise not to lead runs');
  }
  const writes = writesOf(takeOver, lease, context);
  const commit = () => context.transactor.commit(comparesOf(takeOver, context), writes, budgetOf(takeOver));
  const outcome = await commit();
  if (outcome.kind === 'done') return termBegins(takeOver, outcome.revision, lease, context);
  if (outcome.kind === 'unknown') {
    // One copy lands at most. A move that landed after the reading would go with its lease, and leave no key at all.
    if (takeOver.goesOn === true && takeOver.revokes !== undefined) await commit();
    const term = await findOut(lease.leaseId, deadMs, context);
    if (term !== undefined) return termBegins(takeOver, term, lease, context);
  }
  // With its lease gone, a transaction that is still under way cannot be done any more; one that was refused never will be.
  await revoke(lease.leaseId, outcome.kind === 'unknown' ? deadMs : 0, context);
  return fromTxn(outcome);
}

/** A loop that waits for longer than this while promises carry the lead lets them run out. */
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

/** While one of the leaders' keys stands it must be of the very reign that the pledges are against. */
function keyCompare({ revokes }: TakeOver, key: string): Compare {
  return revokes === undefined ? { target: 'create', key, revision: 0 } : { target: 'mod', key, revision: revokes };
}

/** A mark that came while we looked elsewhere says that the last leader may still write. */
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
  if (takeOver.goesOn !== true && fulfils(context))
    writes.push({ kind: 'put', key: keys.failover, value: encodeFailover(undefined) });
  writes.push({ kind: 'delete', key: keys.vote(self.name) });
  return writes;
}

function termRecord(
  { timeline, from, priority, leaderTtlMs }: TakeOver,
  name: string,
  grantedTtlMs: number,
): TermRecord {
  return { name, timeline, ...(from && { from }), priority, grantedTtlMs, requestedTtlMs: leaderTtlMs };
}

/** Our leading is what the request asked for. The transaction compares that it is still the same one. */
function fulfils({ mirror, self }: StepContext): boolean {
  const request = known(mirror.view())?.failover.value;
  return request !== undefined && (request.candidate === undefined || request.candidate === self.name);
}

async function termBegins(
  takeOver: TakeOver,
  term: number,
  lease: Granted,
  context: StepContext,
): Promise<StepOutcome> {
  // What was sent in the reign before compares that reign, and cannot land any more.
  for (const write of ['sync', 'failsafe', 'vote', 'release'] as const) context.unsettled.settle(write);
  const refusal = await context.keeper.begin({
    term,
    leaseId: lease.leaseId,
    ttlMs: lease.ttlMs,
    sentAtMs: lease.sentAtMs,
    unguarded: takeOver.unguarded,
  });
  if (refusal === undefined) return DONE;
  // PostgreSQL runs: the key stays until it is fenced, and the guard stays armed.
  if (takeOver.goesOn === true) return notDone(`the reign cannot go on: ${refusal}`);
  await context.transactor.commit(leaderIsOurs(context, term), [{ kind: 'delete', key: context.keys.leader }]);
  await revoke(lease.leaseId, 0, context);
  // It may have taken the order without saying so, and would kill a standby at the deadline.
  await context.guard.disarm(BUDGETS.guard);
  return notDone(`the key is given back: ${refusal}`);
}

function isOurs(key: KeyValue | undefined, leaseId: LeaseId, { self }: StepContext): boolean {
  return key?.value === self.name && key.leaseId === leaseId;
}

/** The reign, if the key turns out to be ours; undefined if it is not, or was not to be read in the life of the lease. */
async function findOut(leaseId: LeaseId, deadMs: number, context: StepContext): Promise<number | undefined> {
  while (context.clock.bootMs() < deadMs) {
    const reads = await context.transactor.read([context.keys.leader], BUDGETS.write);
    const key = reads?.[0];
    if (reads !== undefined) return isOurs(key, leaseId, context) ? key?.modRevision : undefined;
    await pause(context.clock, ASK_AGAIN_MS);
  }
  return undefined;
}

/** Once, then again until `deadMs`, when the lease is dead anyway. */
async function revoke(leaseId: LeaseId, deadMs: number, { clock, store }: StepContext): Promise<void> {
  for (;;) {
    const answer = await store.revokeLease(leaseId, { budgetMs: BUDGETS.lease });
    if (answer.kind === 'done' || clock.bootMs() >= deadMs) return;
    await pause(clock, ASK_AGAIN_MS);
  }
}
