import { known } from '../../core/model/seen.ts';
import { encodeMember } from '../../core/layout/member-key.ts';
import { encodeStatus, NO_STATUS } from '../../core/layout/status-key.ts';
import { BUDGETS } from '../budgets.ts';
import { pause } from '../pause.ts';
import type { Write } from '../cluster/transactor.ts';
import { DONE, type StepContext, notDone, type Perform, type StepOf, type StepOutcome } from './step-context.ts';
import { lastPosition } from './last-position.ts';
import { fromTxn, leaderIsOurs } from './store-outcome.ts';
import { confirmedPosition } from '../../core/election/wal-evidence.ts';

export const adoptKey: Perform<'adoptKey'> = (
  { term, leaseId, deadlineMs, ttlMs, unguarded },
  { keeper, unsettled },
) => {
  // The previous agent may have left writes in flight. They compare this same term, so they can still be applied.
  unsettled.note('sync');
  unsettled.note('failsafe');
  keeper.adopt({ term, leaseId, deadlineMs, ttlMs, unguarded });
  return Promise.resolve(DONE);
};

/** The member key reports the stop in the transaction that deletes the leader key. That is how others recognize a release. */
export const releaseKey: Perform<'releaseKey'> = async (step, context) => {
  const { keys, keeper, mirror, publisher, transactor } = context;
  await publisher.idle();
  const memberLease = await publisher.memberLease();
  const member = memberLease === undefined ? undefined : publisher.write(encodeMember(step.member), memberLease);
  if (member === undefined) return notDone('cannot publish that PostgreSQL is down: there is no member lease');
  // With PostgreSQL down, failsafe mode no longer applies. Deleting /failsafe lets members that it does not list become leader.
  const gone = [keys.leader, keys.failsafe].map((key): Write => ({ kind: 'delete', key }));
  const writes: readonly Write[] = [...statusOf(step, context), member, ...gone];
  const leaseId = mirror.get(keys.leader)?.leaseId;
  const outcome = await transactor.commit(leaderIsOurs(context, step.term), writes);
  // If the transaction was refused because the key is no longer ours, the goal is reached too.
  const isGone = outcome.kind === 'done' || (outcome.kind === 'refused' && !isStillOurs(step.term, context));
  if (outcome.kind === 'unknown') context.unsettled.note('release');
  if (!isGone) return fromTxn(outcome);
  keeper.release();
  // Writes sent during that term compare it, so they can no longer be applied.
  for (const write of ['sync', 'failsafe', 'release'] as const) context.unsettled.settle(write);
  if (leaseId !== undefined && outcome.kind === 'done')
    void context.store.revokeLease(leaseId, { budgetMs: BUDGETS.lease });
  await context.guard.disarm(BUDGETS.guard);
  return DONE;
};

function statusOf({ optime, switchLsn, timeline, term }: StepOf<'releaseKey'>, context: StepContext): readonly Write[] {
  if (optime === undefined) return [];
  const view = known(context.mirror.view());
  const confirmed = view && confirmedPosition(view);
  const published = view?.status ?? NO_STATUS;
  const end = switchLsn === undefined ? { lsn: optime } : { lsn: switchLsn, checkpoint: optime };
  const status: Write = { kind: 'put', key: context.keys.status, value: encodeStatus(end.lsn, published) };
  return timeline === undefined
    ? [status]
    : [status, lastPosition({ term, timeline, ...end, final: true, confirmed }, context)];
}

function isStillOurs(term: number, { keys, mirror, self }: StepContext): boolean {
  const key = mirror.get(keys.leader);
  return key?.value === self.name && key.modRevision === term;
}

export const abandonLease: Perform<'abandonLease'> = ({ problem }, { keeper }) => {
  keeper.lose(problem);
  return Promise.resolve(DONE);
};

export const disarmGuard: Perform<'disarmGuard'> = async (_step, { guard, keeper }) => {
  const answer = await guard.disarm(BUDGETS.guard);
  if (answer.kind === 'unanswered') return notDone(`the guard does not answer: ${answer.why}`);
  keeper.forgetLost();
  return answer.state.kind === 'armed' ? notDone('the guard is still armed') : DONE;
};

export const fence: Perform<'fence'> = async (_step, context): Promise<StepOutcome> => {
  // The kill continues in the background. A process in state D must not delay the next decision.
  const outcome = await Promise.race([context.fence.now(), pause(context.clock, BUDGETS.fence)]);
  if (outcome === undefined) return notDone('PostgreSQL is being killed');
  return outcome.kind === 'done' ? DONE : notDone(outcome.why);
};

export const suspendServer: Perform<'suspendServer'> = ({ postmaster }, { suspension }) => {
  suspension.begin(postmaster);
  return Promise.resolve(DONE);
};

export const resumeServer: Perform<'resumeServer'> = (_step, { suspension }) => {
  suspension.resume();
  return Promise.resolve(DONE);
};
