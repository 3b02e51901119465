import { KornakError } from '../../../errors/kornak-error.ts';

/** Ends a job with an error from the catalog. */
export class JobFailure extends KornakError {
  override readonly name = 'JobFailure';
}

/** The job could not reach the server that it needed, and changed nothing. */
export class Unreached extends JobFailure {}

/** A step before the job's own work failed, which says nothing about the data. */
export class Unprepared extends JobFailure {}
