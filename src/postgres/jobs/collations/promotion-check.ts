import type { StandbyStatus } from '../../../core/model/local-postgres.ts';
import type { Lsn } from '../../../core/model/lsn.ts';
import { lacksRecord } from '../../../core/election/wal-evidence.ts';
import type { Survey } from './survey.ts';

const LIMIT_MS = 30_000;
const STILL_MS = 1_000;
/** The WAL of a lost primary can end with part of a record, which is never replayed. */
const TORN_BYTES = 1_048_576n;

/** Repeats the survey on an elected standby once it has replayed its WAL, because the last commits may have created an index. */
export class PromotionCheck {
  readonly #survey: Pick<Survey, 'repeat' | 'forget' | 'isCurrent'>;
  readonly #readCollations: () => void;
  readonly #untilMs: number;
  #phase: 'replaying' | 'surveying' | 'over' = 'replaying';
  #replayed: { readonly lsn: Lsn; readonly sinceMs: number } | undefined;

  constructor(survey: Pick<Survey, 'repeat' | 'forget' | 'isCurrent'>, readCollations: () => void, nowMs: number) {
    this.#readCollations = readCollations;
    this.#survey = survey;
    this.#untilMs = nowMs + LIMIT_MS;
  }

  get isOver(): boolean {
    return this.#phase === 'over';
  }

  advance(status: StandbyStatus, nowMs: number): void {
    if (this.#phase === 'over') return;
    if (this.#phase === 'surveying' && this.#survey.isCurrent) this.#phase = 'over';
    else if (nowMs >= this.#untilMs) this.#giveUp();
    else if (this.#phase === 'replaying' && !status.receiverRuns && status.upstream === undefined)
      this.#awaitReplay(status, nowMs);
  }

  #awaitReplay({ timeline, receivedLsn, replayedLsn, replayedAll, replayStall }: StandbyStatus, nowMs: number): void {
    if (this.#replayed?.lsn !== replayedLsn) this.#replayed = { lsn: replayedLsn, sinceMs: nowMs };
    const isStill = nowMs - this.#replayed.sinceMs >= STILL_MS;
    if (isStill && replayStall !== undefined) return this.#giveUp();
    const isTorn = isStill && !lacksRecord({ timeline, lsn: replayedLsn }, { timeline, lsn: receivedLsn });
    if (!replayedAll || receivedLsn - replayedLsn > (isTorn ? TORN_BYTES : 0n)) return;
    this.#phase = 'surveying';
    this.#survey.repeat();
    this.#readCollations();
  }

  /** Without a result, the member is promoted as a closed primary. */
  #giveUp(): void {
    this.#phase = 'over';
    this.#survey.forget();
  }
}
