// Notices when a new primary needs its disk for more urgent work: its clients fill a cold cache, or a checkpoint runs at full speed.
import type { Clock } from '../../../ports/clock.ts';
import type { LocalMember } from '../../feature.ts';
import { PERIODIC_SQL } from '../../query.ts';

/** A single reader may be a report, or the ANALYZE itself. */
const IS_BUSY = `select count(*) filter (where backend_type = 'client backend') > 1
    or count(*) filter (where backend_type = 'checkpointer') > 0 as busy
  from pg_stat_activity where wait_event like 'DataFile%' or wait_event = 'AioIoCompletion'`;
const BUSY_SAMPLES = 2;
const CALM_MS = 30_000;

export class DiskDemand {
  readonly #member: Pick<LocalMember, 'sql'>;
  readonly #clock: Clock;
  #streak = 0;
  #busyUntilMs = -Infinity;

  constructor(member: Pick<LocalMember, 'sql'>, clock: Clock) {
    this.#member = member;
    this.#clock = clock;
  }

  /** Whether consecutive samples have recently found sessions waiting for the disk. */
  get isHigh(): boolean {
    return this.#clock.bootMs() < this.#busyUntilMs;
  }

  async sample(): Promise<void> {
    const [row] = await this.#member.sql(PERIODIC_SQL, (query) => query(IS_BUSY));
    this.#streak = row?.['busy'] === true ? this.#streak + 1 : 0;
    if (this.#streak >= BUSY_SAMPLES) this.#busyUntilMs = this.#clock.bootMs() + CALM_MS;
  }
}
