// What a pause begins and ends with. While our mark stands in the store, nobody takes the key and nothing fences this PostgreSQL.
import { encodeUnguarded } from '../../core/layout/own-keys.ts';
import { BUDGETS } from '../budgets.ts';
import { DONE, notDone, type Perform, type StepOutcome } from './step-context.ts';
import { fromTxn } from './store-outcome.ts';

function unlessRefused(refusal: string | undefined): StepOutcome {
  return refusal === undefined ? DONE : notDone(refusal);
}

/** Compared: that nobody has led since, and that the pause still stands. So no mark lands after either. */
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

export const standDown: Perform<'standDown'> = async (_step, { keeper }) => unlessRefused(await keeper.standDown());

export const armGuard: Perform<'armGuard'> = async ({ term }, { keeper }) =>
  unlessRefused(await keeper.guardAgain(term));

/** /config is compared too: a next pause rests on the mark that still stands, and a deletion must not land after that. */
export const clearUnguarded: Perform<'clearUnguarded'> = async (
  { revision, configRevision },
  { keys, self, transactor },
) => {
  const key = keys.unguarded(self.name);
  const compares = [
    { target: 'mod', key, revision },
    { target: 'mod', key: keys.config, revision: configRevision },
  ] as const;
  return fromTxn(await transactor.commit(compares, [{ kind: 'delete', key }]));
};

export const notePause: Perform<'notePause'> = async ({ paused }, { postgres }) => {
  const outcome = await postgres.notePause(paused, BUDGETS.settings);
  return outcome.kind === 'done' ? DONE : notDone(outcome.why);
};
