import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { Refusal } from '../../system/refusal.ts';

/** Turns an error of the file system into a Refusal. */
export async function accessing<Result>(dir: string, work: () => Promise<Result>): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof Refusal || !(error instanceof Error)) throw error;
    throw new Refusal(SETUP_ERRORS.cannotAccess({ path: dir, detail: error.message }));
  }
}
