import type { ServerTrouble } from '../../../core/model/healing.ts';
import type { SqlStatus } from '../../../core/model/local-postgres.ts';
import type { Seen } from '../../../core/model/seen.ts';
import type { Clock } from '../../../ports/clock.ts';

/** Longer than an upstream takes to refuse. Needed for a server whose log does not show that streaming has begun. */
const CONFIRM_MS = 2_000;

/**
 * PostgreSQL reports a WAL receiver as streaming as soon as it logs in, two round trips before the upstream can refuse
 * it. Without this filter, a standby far from its upstream would look healthy every few seconds and never be repaired.
 */
export class RefusedReceiver {
  readonly #clock: Clock;
  #sinceMs: number | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The status, corrected by the last error in the log. Call this at every observation. */
  filter(sql: Seen<SqlStatus>, trouble: ServerTrouble | undefined): Seen<SqlStatus> {
    const wasRefused = trouble !== undefined && ['walRemoved', 'walDamaged', 'diverged'].includes(trouble.kind);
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
    if (nowMs - this.#sinceMs >= CONFIRM_MS) return sql;
    return { ...sql, value: { ...sql.value, receiver: { ...sql.value.receiver, status: 'starting' } } };
  }
}
