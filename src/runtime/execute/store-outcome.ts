import type { Compare, TxnOutcome } from '../../ports/store.ts';
import { DONE, type StepContext, notDone, type StepOutcome } from './step-context.ts';

/** Converts a transaction's outcome to a step's. After anything but success, the next cycle decides again. */
export function fromTxn(outcome: TxnOutcome): StepOutcome {
  if (outcome.kind === 'unknown') return notDone(`outcome unknown: ${outcome.why}`);
  if (outcome.kind === 'notDone') return notDone(outcome.why);
  return outcome.kind === 'done' ? DONE : notDone('etcd has changed since the decision');
}

/** Compares that this member holds the leader key in the given term. */
export function leaderIsOurs({ keys, self }: StepContext, term: number): readonly Compare[] {
  return [
    { target: 'value', key: keys.leader, value: self.name },
    { target: 'mod', key: keys.leader, revision: term },
  ];
}
