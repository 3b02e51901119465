// The response of `GET /kornak/monitor/logs`.
import { z } from 'zod';
import type { Shape } from '../../../client/endpoint.ts';
import { LOG_SOURCES } from '../choices.ts';

export type LogSource = (typeof LOG_SOURCES)[number];

const LOG_ENTRY = z.object({
  /** ISO 8601 in UTC, so the texts sort by time. */
  time: z.string(),
  member: z.string(),
  source: z.enum(LOG_SOURCES),
  /** Without its timestamp. It may have several lines. */
  text: z.string(),
});
export type LogEntry = Shape<typeof LOG_ENTRY>;

export const MEMBER_LOGS = z.object({
  /** Oldest first. */
  entries: z.array(LOG_ENTRY),
  /** Older entries of the requested period were left out. */
  is_truncated: z.boolean(),
  /** Logs that exist but could not be read in full. */
  notes: z.array(
    z.object({
      source: z.enum(LOG_SOURCES),
      text: z.string(),
      /** The agent's account may not read the journal, as on a host that setup made. */
      is_journal_denied: z.boolean().optional(),
    }),
  ),
  /** Pass it as `after` to get only newer entries. */
  cursor: z.string(),
});
export type MemberLogs = Shape<typeof MEMBER_LOGS>;

/** A message from one source. */
export interface LogRecord {
  readonly atMs: number;
  readonly text: string;
}

/** What to read from one source. */
export interface LogWindow {
  readonly sinceMs: number | undefined;
  readonly untilMs: number | undefined;
  readonly lines: number;
  readonly after: Cursor | undefined;
}

export interface Cursor {
  /** When the previous read began. */
  readonly atMs: number;
  /** How far each file or journal has been read. */
  readonly positions: Readonly<Record<string, number>>;
}

export interface SourceLogs {
  readonly records: readonly LogRecord[];
  readonly positions: Cursor['positions'];
  readonly isTruncated: boolean;
  readonly note?: string;
  readonly isJournalDenied?: true;
}

export function isInWindow({ atMs }: LogRecord, { sinceMs = -Infinity, untilMs = Infinity }: LogWindow): boolean {
  return atMs >= sinceMs && atMs <= untilMs;
}

/** Entries with the same time keep their order. */
export function inTimeOrder(entries: readonly LogEntry[]): readonly LogEntry[] {
  return entries.toSorted((a, b) => (a.time < b.time ? -1 : Number(a.time > b.time)));
}
