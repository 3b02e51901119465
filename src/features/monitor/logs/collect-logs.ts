// Answers a logs request on the local member.
import { orAfter } from '../../../client/time-limits.ts';
import type { LocalConfig } from '../../../config/local-config.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { LOG_SOURCES } from '../choices.ts';
import type { LogsQuery } from '../requests.ts';
import { secretsIn, withoutLoggedSecrets } from '../secrets.ts';
import {
  type Cursor,
  inTimeOrder,
  type LogEntry,
  type LogSource,
  type LogWindow,
  type MemberLogs,
  type SourceLogs,
} from './logs.ts';
import type { LogSources } from './sources.ts';

const SOURCE_MS = 5_000;
const ENTRY_CHARS_MAX = 8_000;
/** Of the JSON response. */
const BYTES_MAX = 3 * 1024 * 1024;

export async function collectLogs(
  sources: Pick<LogSources, 'read'>,
  config: LocalConfig,
  { since, until, lines, after, source: wanted = [...LOG_SOURCES] }: LogsQuery,
): Promise<MemberLogs> {
  const atMs = Date.now();
  const window = { sinceMs: since, untilMs: until, lines, after };
  const reads = [...new Set(wanted)].map(async (source) =>
    (await readSource(sources, source, window)).map((logs) => ({ ...logs, source })),
  );
  const parts = (await Promise.all(reads)).flat();
  const all = parts.flatMap(({ source, records }) =>
    records.map(({ atMs: ms, text }) => ({ time: new Date(ms).toISOString(), member: config.name, source, text })),
  );
  const entries = newest(inTimeOrder(all).slice(-window.lines), secretsIn(config));
  const cursor: Cursor = {
    atMs,
    positions: Object.fromEntries(parts.flatMap(({ positions }) => Object.entries(positions))),
  };
  return {
    entries,
    is_truncated: entries.length < all.length || parts.some(({ isTruncated }) => isTruncated),
    notes: parts.flatMap(({ source, note, isJournalDenied }) =>
      note === undefined ? [] : [{ source, text: note, is_journal_denied: isJournalDenied }],
    ),
    cursor: Buffer.from(JSON.stringify(cursor)).toString('base64url'),
  };
}

function readSource(
  sources: Pick<LogSources, 'read'>,
  source: LogSource,
  window: LogWindow,
): Promise<readonly SourceLogs[]> {
  const failed = (note: string): readonly SourceLogs[] => [{ records: [], positions: {}, isTruncated: false, note }];
  const reading = sources.read(source, window).catch((error: unknown) => failed(reasonOf(error)));
  return orAfter(reading, SOURCE_MS, failed(`the log could not be read within ${SOURCE_MS / 1000} s`));
}

/** The newest entries that fit in a response, without secrets. */
function newest(entries: readonly LogEntry[], secrets: readonly string[]): readonly LogEntry[] {
  const kept: LogEntry[] = [];
  let bytes = 0;
  for (const entry of entries.toReversed()) {
    const text = withoutLoggedSecrets(entry.text, secrets);
    const shown = { ...entry, text: text.length > ENTRY_CHARS_MAX ? `${text.slice(0, ENTRY_CHARS_MAX)}...` : text };
    bytes += Buffer.byteLength(JSON.stringify(shown));
    if (bytes > BYTES_MAX) break;
    kept.push(shown);
  }
  return kept.toReversed();
}
