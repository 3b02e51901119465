import { encodeFailsafe } from '../../core/layout/failsafe-key.ts';
import { notDone, type Perform } from './step-context.ts';
import { fromTxn, leaderIsOurs } from './store-outcome.ts';

/** An unknown outcome is reported to the core, which then asks every member that /failsafe may list and repeats the write. */
export const writeFailsafe: Perform<'writeFailsafe'> = async ({ term, revision, value }, context) => {
  const { keeper, keys, transactor, unsettled } = context;
  // The write was decided before failsafe mode began. It could allow a member that has given no grant to become leader.
  if (keeper.isAskingMembers()) return notDone('failsafe grants are being requested');
  const key = keys.failsafe;
  const compares = [...leaderIsOurs(context, term), { target: 'mod', key, revision } as const];
  const write =
    value === undefined
      ? ({ kind: 'delete', key } as const)
      : ({ kind: 'put', key, value: encodeFailsafe(value) } as const);
  const outcome = await transactor.commit(compares, [write]);
  if (outcome.kind === 'done') unsettled.settle('failsafe');
  if (outcome.kind === 'unknown') unsettled.note('failsafe');
  return fromTxn(outcome);
};
