import { join } from 'node:path';
import type { Lsn } from '../../../core/model/lsn.ts';
import { lsnFromText, maxLsn, LSN_ZERO } from '../../../core/model/lsn.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { readAt } from '../../../system/read-range.ts';
import { beginOf, historyFromText, PLACEHOLDER, readHistory } from '../../access/formats/history-file.ts';
import { type SqlPlace, withConnection } from '../../access/sql/sql-connection.ts';
import type { StatusAnswer } from './status-answer.ts';
import { segmentName } from '../../access/formats/wal-segments.ts';

/** The timeline and the end of the last WAL record that a standby has. */
export interface HeldWal {
  readonly timeline: number;
  readonly lsn: Lsn;
  /** False if the timeline of received but unreplayed WAL could not be determined. */
  readonly isCertain: boolean;
}

interface Identity {
  readonly timeline: number;
  readonly lsn: Lsn;
}

/**
 * Finds a standby's timeline. The WAL receiver reports a timeline before it has received anything on it, pg_control
 * lags, and a history file in pg_wal may describe another server's timeline. These sources are reliable:
 * - the receiver's timeline, once it has flushed WAL past the start of that timeline;
 * - IDENTIFY_SYSTEM, which returns the timeline of the last *replayed* record and the end of the local WAL on it;
 * - without a login, the last certain result: a standby stores a timeline's history file before any of its WAL.
 */
export class StandbyTimeline {
  readonly #dataDir: string;
  readonly #place: SqlPlace;
  readonly #begins = new Map<number, Lsn>();
  #identified: { readonly at: string; readonly identity: Identity } | undefined;
  #lastCertain: Identity | undefined;

  constructor(dataDir: string, place: SqlPlace) {
    this.#dataDir = dataDir;
    this.#place = place;
  }

  forget(): void {
    this.#begins.clear();
    this.#identified = undefined;
    this.#lastCertain = undefined;
  }

  async held(answer: StatusAnswer, deadline: Deadline): Promise<HeldWal> {
    const held = await this.#find(answer, deadline);
    if (held.isCertain) this.#lastCertain = held;
    return held;
  }

  async #find(answer: StatusAnswer, deadline: Deadline): Promise<HeldWal> {
    const received = answer.receivedLsn ?? LSN_ZERO;
    const end = maxLsn(received, answer.replayedLsn ?? LSN_ZERO);
    const receiving = answer.receiver?.timeline ?? 0;
    if (receiving > 0 && (await this.#hasReceivedOn(receiving, received))) {
      return { timeline: receiving, lsn: end, isCertain: true };
    }
    return this.#findWithoutReceiver(answer, received, end, deadline);
  }

  async #findWithoutReceiver(answer: StatusAnswer, received: Lsn, end: Lsn, deadline: Deadline): Promise<HeldWal> {
    // After a backend crash, replay starts again from an earlier position, possibly on an earlier timeline.
    const last = this.#lastCertain !== undefined && this.#lastCertain.lsn <= end ? this.#lastCertain : undefined;
    if (last !== undefined && !(await this.#hasLaterTimeline(last.timeline, end)))
      return { timeline: last.timeline, lsn: end, isCertain: true };
    const identified = this.#identify(`${answer.startedAt} ${received} ${end}`, deadline);
    const { timeline, lsn } = await (last === undefined ? identified : identified.catch(() => last));
    if (lsn >= end) return { timeline, lsn, isCertain: true };
    // The standby has further WAL, on a timeline that replay has not reached.
    const next = await this.#writtenAfter(timeline, received, BigInt(answer.segmentBytes));
    return next === undefined ? { timeline, lsn, isCertain: false } : { timeline: next, lsn: end, isCertain: true };
  }

  /** Whether pg_wal has the history of a later timeline that begins before `end`. */
  async #hasLaterTimeline(timeline: number, end: Lsn): Promise<boolean> {
    for (let next = timeline + 1; ; next += 1) {
      const text = await readHistory(this.#dataDir, next);
      if (text === undefined) return false;
      if (text !== PLACEHOLDER && beginOf(historyFromText(text)) < end) return true;
    }
  }

  async #hasReceivedOn(timeline: number, received: Lsn): Promise<boolean> {
    const begin = await this.#beginOf(timeline);
    return begin !== undefined && received > begin;
  }

  async #beginOf(timeline: number): Promise<Lsn | undefined> {
    if (timeline === 1) return LSN_ZERO;
    const known = this.#begins.get(timeline);
    if (known !== undefined) return known;
    const text = await readHistory(this.#dataDir, timeline);
    if (text === undefined) return undefined;
    const begin = beginOf(historyFromText(text));
    this.#begins.set(timeline, begin);
    return begin;
  }

  async #identify(at: string, deadline: Deadline): Promise<Identity> {
    if (this.#identified?.at === at) return this.#identified.identity;
    const place = { ...this.#place, replication: 'database' } as const;
    const identity = await withConnection(place, 'timeline', deadline, async (connection) => {
      const row = (await connection.query('IDENTIFY_SYSTEM', deadline))[0];
      return { timeline: Number(row?.['timeline']), lsn: lsnFromText(String(row?.['xlogpos'])) ?? LSN_ZERO };
    });
    this.#identified = { at, identity };
    return identity;
  }

  /**
   * The timeline that continues `timeline` before `received`, and whose page just before `received` is on disk here.
   */
  async #writtenAfter(timeline: number, received: Lsn, segmentBytes: bigint): Promise<number | undefined> {
    let found: number | undefined;
    for (let next = timeline + 1; ; next += 1) {
      const text = await readHistory(this.#dataDir, next);
      if (text === undefined) return found;
      const history = historyFromText(text);
      const continues = history.some((entry) => entry.timeline === timeline) && beginOf(history) < received;
      if (continues && (await hasPage(this.#dataDir, next, received, segmentBytes))) found = next;
    }
  }
}

const PAGE_BYTES = 8_192n;

/** Whether the timeline's segment has the page that ends at `end`. A recycled segment has other page addresses. */
async function hasPage(dataDir: string, timeline: number, end: Lsn, segmentBytes: bigint): Promise<boolean> {
  const pageAt = ((end - 1n) / PAGE_BYTES) * PAGE_BYTES;
  const file = join(dataDir, 'pg_wal', segmentName(timeline, pageAt, segmentBytes));
  try {
    // XLogPageHeaderData: magic (2 bytes), info (2), timeline (4), address of the page (8).
    return (await readAt(file, Number(pageAt % segmentBytes), 16)).readBigUInt64LE(8) === pageAt;
  } catch {
    return false;
  }
}
