// A vote whose response was lost must never be applied after its withdrawal. So every vote compares the member key's revision, and
// every withdrawal writes the member key.
import { encodeVote } from '../../core/layout/own-keys.ts';
import type { TxnOutcome } from '../../ports/store.ts';
import { type StepContext, notDone, type Perform, type StepOutcome } from './step-context.ts';
import { fromTxn } from './store-outcome.ts';

export const putVote: Perform<'putVote'> = async ({ term, position, readiness }, context) => {
  const { keys, mirror, grants, publisher, self, transactor } = context;
  await publisher.idle();
  const leaseId = await publisher.memberLease();
  if (leaseId === undefined) return notDone('cannot vote: there is no member lease');
  const kept = await grants.clear();
  if (kept !== undefined) return notDone(`cannot remove the failsafe grant file: ${kept}`);
  // This member may have given a failsafe grant since the decision.
  if (grants.isBound()) return notDone('a failsafe grant is in effect');
  const member = keys.member(self.name);
  const revision = mirror.get(member)?.modRevision ?? 0;
  const outcome = await transactor.commit(
    [{ target: 'mod', key: member, revision }],
    [{ kind: 'put', key: keys.vote(self.name), value: encodeVote(term, position, readiness), leaseId }],
  );
  return settledBy(outcome, context);
};

/** A withdrawal and a takeover that counts the vote cannot both succeed: each compares the key that the other writes. */
export const withdrawVote: Perform<'withdrawVote'> = async ({ term }, context) => {
  const { keys, publisher, self, transactor } = context;
  await publisher.idle();
  const leaseId = await publisher.memberLease();
  const member = leaseId === undefined ? undefined : publisher.write(undefined, leaseId);
  if (member === undefined) return notDone('cannot withdraw the vote: there is no member lease');
  const outcome = await transactor.commit(
    [{ target: 'mod', key: keys.leader, revision: term }],
    [{ kind: 'delete', key: keys.vote(self.name) }, member],
  );
  return settledBy(outcome, context);
};

function settledBy(outcome: TxnOutcome, { unsettled }: StepContext): StepOutcome {
  if (outcome.kind === 'done') unsettled.settle('vote');
  if (outcome.kind === 'unknown') unsettled.note('vote');
  return fromTxn(outcome);
}
