// The SQL for changes that lock tables which the application is using. A request for such a lock makes the application's statements
// queue behind it, so it waits only briefly, gives back the locks that it has, and tries again later. Pure.
import { literal } from '../../../core/model/sql-quote.ts';

export interface LockingStep {
  /** For a message. */
  readonly name: string;
  readonly sql: string;
}

/** The attempts wait this long in turn. All stay below the default deadlock_timeout, so that the application's statement never fails. */
const WAITS_MS = [100, 200, 400, 800];
const WAIT_MIN_MS = 20;
const PAUSE = { stepSeconds: 0.25, maxSeconds: 5 };

/**
 * One statement that runs all of the steps or none, in any order. Commit right after it.
 *
 * The step that had to wait goes first in the next attempt, because the application may lock its tables in that order. PostgreSQL
 * cancels an autovacuum that is in the way only after deadlock_timeout.
 */
export function withBriefLocks(steps: readonly LockingStep[], patienceMs: number): string {
  const texts = (field: keyof LockingStep): string =>
    `ARRAY[${steps.map((step) => literal(step[field])).join(', ')}]::text[]`;
  const block = `DECLARE names text[] := ${texts('name')}; steps text[] := ${texts('sql')};
      turns int[] := ARRAY(SELECT generate_series(1, ${steps.length})); step int; attempt int := 0; turn_ends timestamptz;
      patience_ends timestamptz := clock_timestamp() + interval '${patienceMs} ms';
    BEGIN
      PERFORM set_config('deadlock_timeout', '50', true);
      LOOP
        BEGIN
          turn_ends := clock_timestamp() + (ARRAY[${WAITS_MS.join(', ')}])[attempt % ${WAITS_MS.length} + 1] * interval '1 ms';
          FOREACH step IN ARRAY turns LOOP
            PERFORM set_config('lock_timeout', greatest(${WAIT_MIN_MS}, 1000 * extract(epoch FROM turn_ends - clock_timestamp()))::int::text, true);
            EXECUTE steps[step];
          END LOOP;
          RETURN;
        EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
          IF clock_timestamp() > patience_ends THEN
            RAISE lock_not_available USING MESSAGE = format('%s: other sessions kept its tables locked; "kornakctl sessions" shows long transactions', names[step]);
          END IF;
          turns := step || array_remove(turns, step);
        WHEN OTHERS THEN
          RAISE USING ERRCODE = SQLSTATE, MESSAGE = format('%s: %s', names[step], SQLERRM);
        END;
        attempt := attempt + 1;
        PERFORM pg_sleep(least(${PAUSE.maxSeconds}, attempt * ${PAUSE.stepSeconds}));
      END LOOP;
    END`;
  return `DO ${literal(block)};`;
}

/** Otherwise, the attempts of a restore that was killed would go on. It must come before them, and needs PostgreSQL 14. */
export const WATCH_CLIENT = `SELECT set_config(name, '1000', false) FROM pg_settings WHERE name = 'client_connection_check_interval';`;
