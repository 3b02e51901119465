// Steps for entering and leaving maintenance mode. While this member's maintenance marker exists in etcd, no other member acquires
// the leader lock and this PostgreSQL is not fenced.
import type { Result } from '../../core/basics/result.ts';
import { encodeUnguarded } from '../../core/layout/own-keys.ts';
import { BUDGETS } from '../budgets.ts';
import { DONE, notDone, type Perform, type StepOutcome } from './step-context.ts';
import { fromTxn } from './store-outcome.ts';

function fromResult(result: Result): StepOutcome {
  return result.kind === 'succeeded' ? DONE : notDone(result.why);
}

/** Compares the term record and /config, so a delayed write cannot create the marker after a new term or after the pause has ended. */
export const markUnguarded: Perform<'markUnguarded'> = async ({ systemId, termRevision, configRevision }, context) => {
  const { keys, self, transactor } = context;
  const outcome = await transactor.commit(
    [
      { target: 'mod', key: keys.term, revision: termRevision },
      { target: 'mod', key: keys.config, revision: configRevision },
    ],
    [
      {
        kind: 'put',
        key: keys.unguarded(self.name),
        value: encodeUnguarded({ term: termRevision, systemId, connUrl: self.connUrl }),
      },
    ],
  );
  return fromTxn(outcome);
};

export const standDown: Perform<'standDown'> = async (_step, { keeper }) => fromResult(await keeper.standDown());

export const armGuard: Perform<'armGuard'> = async ({ term }, { keeper }) => fromResult(await keeper.guardAgain(term));

/** Also compares /config: a later pause relies on the existing marker, so a delayed deletion must not remove it. */
export const clearUnguarded: Perform<'clearUnguarded'> = async (
  { name, revision, configRevision },
  { keys, transactor },
) => {
  const key = keys.unguarded(name);
  const compares = [
    { target: 'mod', key, revision },
    { target: 'mod', key: keys.config, revision: configRevision },
  ] as const;
  return fromTxn(await transactor.commit(compares, [{ kind: 'delete', key }]));
};

export const notePause: Perform<'notePause'> = async ({ paused }, { postgres, self }) => {
  const outcome = await postgres.notePause(paused, BUDGETS.settings, self.name);
  return outcome.kind === 'done' ? DONE : notDone(outcome.why);
};
