// Validates WAL as recovery does: page headers, record lengths, back links and checksums. The layout is that of PostgreSQL 9.5
// and later, with 8 kB pages on 64-bit little-endian machines.
import { crc32c } from './crc32c.ts';
import { endOf } from './wal-segments.ts';
import { lsn, type Lsn } from '../../core/model/lsn.ts';

export const PAGE_BYTES = 8_192;

/** XLogPageHeaderData and XLogLongPageHeaderData. */
const PAGE = {
  info: 2,
  timeline: 4,
  address: 8,
  remaining: 16,
  shortBytes: 24,
  systemId: 24,
  segmentBytes: 32,
  pageBytes: 36,
  longBytes: 40,
} as const;
const FLAGS = { continues: 1, isLong: 2, overwrites: 8, all: 15 } as const;
/** XLogRecord. */
const RECORD = { previous: 8, info: 16, manager: 17, checksum: 20, bytes: 24 } as const;
const XLOG_SWITCH = 0x40;

export interface WalLayout {
  readonly segmentBytes: bigint;
  /** The timeline being read and its ancestors. */
  readonly timelines: readonly number[];
  /** Not compared if undefined. */
  readonly systemId: bigint | undefined;
}

/** Reads records from consecutive pages. It keeps only a record's header, so a record may have any size. */
export class RecordReader {
  /** The end of the last valid record. */
  end: Lsn;
  /** The position of the page that `read` needs next. */
  pageAt: bigint;
  readonly #layout: WalLayout;
  readonly #until: Lsn | undefined;
  readonly #header = Buffer.alloc(RECORD.bytes);
  #magic: number | undefined;
  #timeline = 0;
  #previous: bigint | undefined;
  #record: { readonly at: bigint; readonly bytes: number; taken: number; crc: number } | undefined;

  /** `from` is the start of a record or of a page. Reading stops after the record that reaches `until`. */
  constructor(layout: WalLayout, from: Lsn, until: Lsn | undefined) {
    this.#layout = layout;
    this.#until = until;
    this.end = from;
    this.pageAt = from - (from % BigInt(PAGE_BYTES));
  }

  /** See `ReadableWal`. */
  get nextEndLsn(): Lsn {
    const record = this.#record;
    return record === undefined ? this.end : endOf(record.at, BigInt(record.bytes), this.#layout.segmentBytes);
  }

  /** The header of a later page agrees with the length of the first unreadable record. */
  get isNextEndCertain(): boolean {
    const record = this.#record;
    return record !== undefined && Number(record.at % BigInt(PAGE_BYTES)) + record.taken > PAGE_BYTES;
  }

  /** Returns whether reading continues with another page. */
  read(page: Buffer): boolean {
    let offset = this.#isValid(page) ? this.#firstOffset(page) : undefined;
    while (offset !== undefined && offset < PAGE_BYTES) {
      offset = this.#take(page, offset);
      if (this.#until !== undefined && this.end >= this.#until) return false;
    }
    const next = this.pageAt + BigInt(PAGE_BYTES);
    this.pageAt = this.end > next ? this.end : next;
    return offset !== undefined;
  }

  #isValid(page: Buffer): boolean {
    const { segmentBytes, timelines, systemId } = this.#layout;
    const [magic, info, timeline] = [
      page.readUInt16LE(0),
      page.readUInt16LE(PAGE.info),
      page.readUInt32LE(PAGE.timeline),
    ];
    this.#magic ??= magic;
    if (magic !== this.#magic || info > FLAGS.all || page.readBigUInt64LE(PAGE.address) !== this.pageAt) return false;
    if (timeline < this.#timeline || !timelines.includes(timeline)) return false;
    this.#timeline = timeline;
    if ((info & FLAGS.isLong) === 0) return this.pageAt % segmentBytes !== 0n;
    return (
      page.readUInt32LE(PAGE.segmentBytes) === Number(segmentBytes) &&
      page.readUInt32LE(PAGE.pageBytes) === PAGE_BYTES &&
      (systemId === undefined || page.readBigUInt64LE(PAGE.systemId) === systemId)
    );
  }

  /** Undefined if the page does not continue the previous one. */
  #firstOffset(page: Buffer): number | undefined {
    if (this.end > this.pageAt) return Number(this.end - this.pageAt);
    const info = page.readUInt16LE(PAGE.info);
    const headerBytes = (info & FLAGS.isLong) === 0 ? PAGE.shortBytes : PAGE.longBytes;
    const remaining = (info & FLAGS.continues) === 0 ? undefined : page.readUInt32LE(PAGE.remaining);
    // An earlier crash recovery abandoned the incomplete record.
    if ((info & FLAGS.overwrites) !== 0) this.#record = undefined;
    if (this.#record !== undefined)
      return remaining === this.#record.bytes - this.#record.taken ? headerBytes : undefined;
    if (remaining === undefined) return headerBytes;
    return this.#previous === undefined ? aligned(headerBytes + remaining) : undefined;
  }

  /** Consumes this page's part of one record. Returns the offset after it, or undefined if the record is invalid. */
  #take(page: Buffer, offset: number): number | undefined {
    const record = this.#record ?? {
      at: this.pageAt + BigInt(offset),
      bytes: page.readUInt32LE(offset),
      taken: 0,
      crc: 0,
    };
    if (record.bytes < RECORD.bytes) return undefined;
    this.#record = record;
    const to = Math.min(PAGE_BYTES, offset + record.bytes - record.taken);
    const headerBytes = record.taken < RECORD.bytes ? page.copy(this.#header, record.taken, offset, to) : 0;
    record.crc = crc32c(page, offset + headerBytes, to, record.crc);
    record.taken += to - offset;
    if (record.taken < record.bytes) return to;

    const header = this.#header;
    if (crc32c(header, 0, RECORD.checksum, record.crc) !== header.readUInt32LE(RECORD.checksum)) return undefined;
    if (this.#previous !== undefined && header.readBigUInt64LE(RECORD.previous) !== this.#previous) return undefined;
    this.#previous = record.at;
    this.#record = undefined;
    const { segmentBytes } = this.#layout;
    const isSwitch = header.readUInt8(RECORD.manager) === 0 && (header.readUInt8(RECORD.info) & 0xf0) === XLOG_SWITCH;
    this.end = lsn(this.pageAt + (isSwitch ? segmentBytes - (this.pageAt % segmentBytes) : BigInt(aligned(to))));
    return isSwitch ? PAGE_BYTES : aligned(to);
  }
}

function aligned(offset: number): number {
  return Math.ceil(offset / 8) * 8;
}
