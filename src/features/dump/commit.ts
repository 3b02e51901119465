// The last step of a restore can take effect although its answer is lost, for example while the commit waits for a standby.
import { reasonOf } from '../../core/basics/thrown.ts';
import { DUMP_ERRORS } from '../../errors/features/dump.ts';
import { Refusal } from '../../system/refusal.ts';
import { isStatementFailure } from '../import/target.ts';

/** Throws Refusal for a failure that does not show that the transaction was rolled back. psql and pg_dump report no SQLSTATE. */
export async function committing<T>(what: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    const detail = reasonOf(error);
    if (error instanceof Refusal || isStatementFailure(error) || /\(exit code 3\)|ERROR: |pg_dump: error/.test(detail))
      throw error;
    throw new Refusal(DUMP_ERRORS.outcomeUnknown({ what, detail }));
  }
}
