import type { ServerTrouble } from '../../core/model/healing.ts';
import type { SqlStatus } from '../../core/model/local-postgres.ts';
import type { Seen } from '../../core/model/seen.ts';
import type { Clock } from '../../ports/clock.ts';

/** Longer than an upstream takes to refuse; for a server whose log does not tell that streaming has begun. */
const DOUBT_MS = 2_000;

/**
 * PostgreSQL tells a receiver as streaming from its login on, two round trips before the upstream may refuse it. Taken at its word,
 * a standby far from its upstream would count as well every few seconds, and never be mended.
 */
export class RefusedReceiver {
  readonly #clock: Clock;
  #sinceMs: number | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The status as far as it is to be believed, by what the log said last. To be asked at every look. */
  believed(sql: Seen<SqlStatus>, trouble: ServerTrouble | undefined): Seen<SqlStatus> {
    const wasRefused = trouble?.kind === 'walRemoved' || trouble?.kind === 'diverged';
    if (
      !wasRefused ||
      sql.kind !== 'seen' ||
      sql.value.kind !== 'standby' ||
      sql.value.receiver?.status !== 'streaming'
    ) {
      this.#sinceMs = undefined;
      return sql;
    }
    const nowMs = this.#clock.bootMs();
    this.#sinceMs ??= nowMs;
    if (nowMs - this.#sinceMs >= DOUBT_MS) return sql;
    return { ...sql, value: { ...sql.value, receiver: { ...sql.value.receiver, status: 'starting' } } };
  }
}
