import { encodeSync } from '../../core/layout/sync-key.ts';
import { type StepContext, type Perform, type StepOutcome } from './step-context.ts';
import { fromTxn, leaderIsOurs } from './store-outcome.ts';
import type { Write } from '../cluster/transactor.ts';

interface SyncWrite {
  readonly leader?: string | undefined;
  readonly term: number;
  readonly revision: number;
  readonly writes: readonly Write[];
}

export const writeSync: Perform<'writeSync'> = ({ leader, term, revision, value, endsAlone }, context) => {
  const writes: Write[] = [{ kind: 'put', key: context.keys.sync, value: encodeSync(value) }];
  if (endsAlone === true) writes.push({ kind: 'delete', key: context.keys.alone });
  return commit({ leader, term, revision, writes }, context);
};

export const deleteSync: Perform<'deleteSync'> = ({ term, revision }, context) =>
  commit({ term, revision, writes: [{ kind: 'delete', key: context.keys.sync }] }, context);

/** An unknown outcome is reported to the core, which repeats the write. A read would not stop the first write from being applied late. */
async function commit({ leader, term, revision, writes }: SyncWrite, context: StepContext): Promise<StepOutcome> {
  const { keys, transactor, unsettled } = context;
  const sameLeader =
    leader === undefined ? leaderIsOurs(context, term) : [{ target: 'mod', key: keys.leader, revision: term } as const];
  const compares = [...sameLeader, { target: 'mod', key: keys.sync, revision } as const];
  const outcome = await transactor.commitRoutine(compares, writes);
  if (outcome.kind === 'done') unsettled.settle('sync');
  if (outcome.kind === 'unknown') unsettled.note('sync');
  return fromTxn(outcome);
}
