// The segment files that recovery would read, and the few header fields that pg_waldump neither checks nor reports.
// The offsets are those of 64-bit little-endian machines. Page flags differ between versions, and are left to pg_waldump.
import { open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { codeOf } from '../../../core/basics/thrown.ts';
import { lsn, type Lsn } from '../../../core/model/lsn.ts';
import { type Deadline, isOver } from '../../../system/deadline.ts';
import { historyFromText, readHistory } from './history-file.ts';
import { endOf, nextRecordAt, PAGE_BYTES, roundDown, segmentName, XLOG_SWITCH } from './wal-segments.ts';

/** XLogLongPageHeaderData. Only a segment's first page has the last two. */
const PAGE = { timeline: 4, address: 8, remaining: 16, systemId: 24, segmentBytes: 32 } as const;
/** XLogRecord, which begins with its length. `kind` is xl_info, followed by xl_rmid. */
const RECORD = { kind: 16n, headerBytes: 24n } as const;
/** Errors of the file itself. Others, such as a lack of memory, say nothing about the WAL. */
const UNREADABLE: ReadonlySet<unknown> = new Set(['ENOENT', 'EIO', 'EACCES', 'EISDIR']);

export interface WalScan {
  readonly dataDir: string;
  /** From pg_control. */
  readonly segmentBytes: bigint;
  readonly timeline: number;
  /** The start of a record or of a page. It may be on an ancestor of `timeline`. */
  readonly from: Lsn;
  /** Nothing is read from this position on. */
  readonly until?: Lsn;
  /** Not compared if absent. */
  readonly systemId?: string;
}

export interface WalRecord {
  readonly start: Lsn;
  /** The end of its own bytes. */
  readonly dataEnd: Lsn;
  /** Where the WAL continues. A WAL switch skips the rest of its segment. */
  readonly end: Lsn;
}

interface FilePage {
  /** Undefined if the file ends before the page does, or cannot be read. */
  readonly page: Buffer | undefined;
  readonly fileBytes: bigint;
}

/** Consecutive segments from the start of a scan, up to the first that is missing, short, unreadable or recycled. */
export class SegmentRun {
  readonly walDir: string;
  readonly segmentBytes: bigint;
  /** Where the files or the scan end. */
  end: Lsn;
  /** The run ends at a missing, short or unreadable file, which no other format of the WAL can explain. */
  endsAtGap = false;
  readonly #begin: Lsn;
  readonly #timelines: readonly number[];
  readonly #names: string[] = [];
  #cached: { readonly at: Lsn; readonly read: Promise<FilePage> } | undefined;

  private constructor({ dataDir, segmentBytes, from }: WalScan, timelines: readonly number[]) {
    this.walDir = join(dataDir, 'pg_wal');
    this.segmentBytes = segmentBytes;
    this.#begin = roundDown(from, segmentBytes);
    this.#timelines = timelines;
    this.end = this.#begin;
  }

  static async find(scan: WalScan, deadline: Deadline): Promise<SegmentRun> {
    const { dataDir, timeline, segmentBytes, until } = scan;
    const history = historyFromText((await readHistory(dataDir, timeline)) ?? '');
    const timelines = [...history.map((entry) => entry.timeline), timeline];
    const run = new SegmentRun(scan, timelines);
    const names = new Set(await readdir(run.walDir));
    for (;;) {
      if (isOver(deadline)) throw new Error(`listing ${run.walDir} timed out or was cancelled`);
      // As in PostgreSQL, the newest timeline that has begun by this segment and has a file for it.
      const name = timelines
        .filter((_, index) => (history[index - 1]?.lsn ?? 0n) < run.end + segmentBytes)
        .map((each) => segmentName(each, run.end, segmentBytes))
        .findLast((each) => names.has(each));
      const isComplete = await run.#append(name, scan.systemId);
      if (until !== undefined && run.end > until) run.end = until;
      if (!isComplete || run.end === until) return run;
    }
  }

  /** The files that hold the WAL from `from` up to, not including, `to`. */
  namesBetween(from: bigint, to: bigint): readonly string[] {
    const indexOf = (at: bigint): number => Number((at - this.#begin) / this.segmentBytes);
    return this.#names.slice(indexOf(from), indexOf(to - 1n) + 1);
  }

  /** The extent of a record according to its header, which this does not validate. */
  async recordAt(start: Lsn): Promise<WalRecord | undefined> {
    const { segmentBytes } = this;
    const bytes = BigInt((await this.#wordAt(start)) ?? 0);
    if (bytes < RECORD.headerBytes) return undefined;
    const dataEnd = endOf(start, bytes, segmentBytes);
    const kind = await this.#wordAt(nextRecordAt(endOf(start, RECORD.kind, segmentBytes), segmentBytes));
    const isSwitch = bytes === RECORD.headerBytes && ((kind ?? 0) & 0xff_f0) === XLOG_SWITCH;
    return { start, dataEnd, end: isSwitch ? roundDown(dataEnd + segmentBytes - 1n, segmentBytes) : dataEnd };
  }

  /** Where the record that continues on a page ends, according to the page's header. */
  async continuedUntil(pageAt: Lsn): Promise<Lsn | undefined> {
    const bytes = BigInt((await this.#page(pageAt))?.readUInt32LE(PAGE.remaining) ?? 0);
    return bytes === 0n ? undefined : endOf(nextRecordAt(pageAt, this.segmentBytes), bytes, this.segmentBytes);
  }

  /** Recovery ends at a page whose timeline is not in the history. */
  async isOnForeignTimeline(pageAt: Lsn): Promise<boolean> {
    const page = await this.#page(pageAt);
    return page !== undefined && !this.#timelines.includes(page.readUInt32LE(PAGE.timeline));
  }

  /** Adds the usable pages of the next segment. Returns whether those are all of its pages. */
  async #append(name: string | undefined, systemId: string | undefined): Promise<boolean> {
    const { page, fileBytes = 0n } = name === undefined ? {} : await readPage(join(this.walDir, name), 0n);
    this.endsAtGap = fileBytes < this.segmentBytes;
    if (name === undefined || page?.readBigUInt64LE(PAGE.address) !== this.end) return false;
    if (BigInt(page.readUInt32LE(PAGE.segmentBytes)) !== this.segmentBytes) return false;
    if (systemId !== undefined && page.readBigUInt64LE(PAGE.systemId) !== BigInt(systemId)) return false;
    this.#names.push(name);
    this.end = lsn(this.end + (this.endsAtGap ? roundDown(fileBytes, PAGE_BYTES) : this.segmentBytes));
    return !this.endsAtGap;
  }

  async #wordAt(at: Lsn): Promise<number | undefined> {
    return (await this.#page(roundDown(at, PAGE_BYTES)))?.readUInt32LE(Number(at % PAGE_BYTES));
  }

  /** Undefined unless the page was written for this position. */
  async #page(at: Lsn): Promise<Buffer | undefined> {
    const [name] = this.namesBetween(at, at + 1n);
    if (name === undefined) return undefined;
    if (this.#cached?.at !== at) this.#cached = { at, read: readPage(join(this.walDir, name), at % this.segmentBytes) };
    const { page } = await this.#cached.read;
    return page?.readBigUInt64LE(PAGE.address) === at ? page : undefined;
  }
}

async function readPage(path: string, offset: bigint): Promise<FilePage> {
  try {
    const file = await open(path, 'r');
    try {
      const buffer = Buffer.alloc(Number(PAGE_BYTES));
      const { bytesRead } = await file.read({ buffer, position: Number(offset) });
      return { page: bytesRead === buffer.length ? buffer : undefined, fileBytes: BigInt((await file.stat()).size) };
    } finally {
      await file.close();
    }
  } catch (error) {
    if (!UNREADABLE.has(codeOf(error))) throw error;
    return { page: undefined, fileBytes: 0n };
  }
}
