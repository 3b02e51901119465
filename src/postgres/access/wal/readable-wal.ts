// Finds how far recovery could read pg_wal. Every function throws if pg_waldump cannot run, and at the deadline.
import { availableParallelism } from 'node:os';
import { lsn, type Lsn, lsnToText, maxLsn } from '../../../core/model/lsn.ts';
import type { ReadableWal } from '../../../core/model/wal-report.ts';
import { SegmentRun, type WalRecord, type WalScan } from '../formats/segment-run.ts';
import { nextRecordAt, PAGE_BYTES, roundDown } from '../formats/wal-segments.ts';
import { type Span, validate, type ValidRecords, type Waldump } from './waldump.ts';

/** One process reads this many segments. */
const PART_SEGMENTS = 8n;
const PROCESSES_MAX = 4;

type OnProgress = (percent: number) => void;

interface Part {
  /** The record that ends this part and begins the next, so that no link between records goes unchecked. */
  readonly shared: WalRecord | undefined;
  readonly result: Promise<ValidRecords | undefined>;
}

/** Where recovery from pg_wal would end. That is `scan.from` if no record is readable. */
export async function readableWal(waldump: Waldump, scan: WalScan, onProgress?: OnProgress): Promise<ReadableWal> {
  const { timeline, from, segmentBytes } = scan;
  const run = await SegmentRun.find(scan, waldump.deadline);
  const valid = await validateInParts(waldump, { run, from, to: run.end }, onProgress);
  const last = valid && (await lastRecord(waldump, run, valid));
  // pg_waldump notices a wrong timeline only on the following page.
  const lastPage = last && roundDown(last.dataEnd - 1n, PAGE_BYTES);
  if (lastPage !== undefined && (await run.isOnForeignTimeline(lastPage)))
    return readableWal(waldump, { ...scan, until: lastPage });
  const end = last?.end ?? from;
  const next = await run.recordAt(nextRecordAt(end, segmentBytes));
  return { timeline, lsn: end, nextEndLsn: next?.dataEnd ?? end };
}

/** Whether the first record from `scan.from` on is valid. */
export async function hasRecord(waldump: Waldump, scan: WalScan): Promise<boolean> {
  const run = await SegmentRun.find(scan, waldump.deadline);
  return (await firstRecord(waldump, { run, from: scan.from, to: run.end })) !== undefined;
}

/** Whether a record begins between `scan.from` and `at`, and ends after `at`. One that begins at `at` never counts. */
export async function isInsideRecord(waldump: Waldump, scan: WalScan, at: Lsn): Promise<boolean> {
  const { lsn: end } = await readableWal(waldump, { ...scan, until: at });
  if (end >= at) return end > at;
  const run = await SegmentRun.find(scan, waldump.deadline);
  const spans = (record: WalRecord): boolean => record.start < at && at < record.end;
  const valid = await firstRecord(waldump, { run, from: end, to: run.end });
  if (valid !== undefined) return spans(valid);
  // Replay stops the WAL receiver at the first error, so a long record may never arrive in full. Its length counts if the
  // header of a later page agrees. That page must reach `at`, because a crash may have abandoned the record before.
  const partial = end > scan.from ? await run.recordAt(nextRecordAt(end, run.segmentBytes)) : undefined;
  if (partial === undefined || !spans(partial)) return false;
  const page = maxLsn(roundDown(partial.start + PAGE_BYTES, PAGE_BYTES), roundDown(at - 1n, PAGE_BYTES));
  return (await run.continuedUntil(page)) === partial.dataEnd;
}

/** Validates several parts at a time. Returns the result of the part in which the valid WAL ends. */
async function validateInParts(
  waldump: Waldump,
  span: Span,
  onProgress?: OnProgress,
): Promise<ValidRecords | undefined> {
  const processes = Math.min(availableParallelism(), PROCESSES_MAX);
  const running: Part[] = [];
  let from: Lsn | undefined = span.from;
  let valid: ValidRecords | undefined;
  for (;;) {
    while (from !== undefined && running.length < processes) {
      const part = await startPart(waldump, { ...span, from });
      running.push(part);
      from = part.shared?.start;
    }
    const { result, shared } = running.shift() ?? {};
    const found = await result;
    if (found === undefined || !includes(found, shared)) return found ?? valid;
    valid = found;
    onProgress?.(Number((100n * (found.to - span.from)) / (span.to - span.from)));
  }
}

function includes({ last, to }: ValidRecords, record: WalRecord | undefined): boolean {
  return record !== undefined && to >= record.dataEnd && (last ?? to) >= record.start;
}

/** Starts to validate the first part of a span. */
async function startPart(waldump: Waldump, span: Span): Promise<Part> {
  const { segmentBytes } = span.run;
  const boundary = roundDown(span.from + PART_SEGMENTS * segmentBytes, segmentBytes);
  const shared = await firstRecord(waldump, { ...span, from: boundary });
  const result = validate(waldump, { ...span, to: shared?.dataEnd ?? span.to });
  // The caller awaits the parts in order. A failure after the end of the valid WAL does not matter.
  result.catch(() => undefined);
  return { shared, result };
}

async function firstRecord(waldump: Waldump, span: Span): Promise<WalRecord | undefined> {
  const valid = await validate(waldump, span, 1);
  return valid && validRecordAt(span.run, valid.first);
}

async function validRecordAt(run: SegmentRun, start: Lsn): Promise<WalRecord> {
  const record = await run.recordAt(start);
  if (record === undefined) throw new Error(`could not read the length of the WAL record at ${lsnToText(start)}`);
  return record;
}

/** pg_waldump names its last record only if an invalid one follows. Otherwise the lengths on the last page lead to it. */
async function lastRecord(waldump: Waldump, run: SegmentRun, { first, last, to }: ValidRecords): Promise<WalRecord> {
  if (last !== undefined) return validRecordAt(run, last);
  let record = await validRecordAt(run, await startOnLastPage(waldump, { run, from: first, to }));
  const pageEnd = roundDown(record.start + PAGE_BYTES, PAGE_BYTES);
  while (record.end < pageEnd) {
    const next = await run.recordAt(record.end);
    if (next === undefined || next.dataEnd > to) break;
    record = next;
  }
  return record;
}

/** Bisects a validated span for the last page on which a complete record begins. Its final page is the most likely. */
async function startOnLastPage(waldump: Waldump, span: Span): Promise<Lsn> {
  const { segmentBytes } = span.run;
  let start = span.from;
  let highest = (span.to - 1n) / PAGE_BYTES;
  for (let page = highest; start / PAGE_BYTES < highest; page = (start / PAGE_BYTES + highest + 1n) / 2n) {
    const from = lsn(page * PAGE_BYTES);
    // The page may be padding after a WAL switch.
    const valid =
      (await validate(waldump, { ...span, from }, 1)) ??
      (await validate(waldump, { ...span, from: roundDown(from + segmentBytes, segmentBytes) }, 1));
    if (valid === undefined) highest = page - 1n;
    else start = valid.first;
  }
  return start;
}
