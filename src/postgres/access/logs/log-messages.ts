// Extracts messages from PostgreSQL's three log formats. The text may begin or end in the middle of a message.
import { forgeableSpans } from './forged-lines.ts';
import type { LogFile } from './log-files.ts';
import { clientInPrefix, type PlainLine, relayedMessage, splitPlainLine } from './plain-line.ts';
import { type LogRecord, recordsIn } from './structured-log.ts';

/** A detail is a message of its own, with the severity DETAIL. */
export type LogMessage = Pick<LogRecord, 'severity' | 'text' | 'client'>;

/**
 * A plain line that can be read in two ways is left out, unless it has the form of a relayed error. So is one that may be forged, if
 * the result of `forgeablePrefix` is given.
 */
export function messagesIn(text: string, format: LogFile['format'], prefix?: string): readonly LogMessage[] {
  if (format !== 'stderr') return recordsIn(text, format).flatMap(withDetail);
  return plainLines(text, prefix)
    .filter((line) => !line.mayBeForged && (!line.isAmbiguous || relayedMessage(line.text) !== undefined))
    .map((line) => ({ severity: line.severity, text: line.text, client: clientInPrefix(line.prefix) }));
}

/** A line that starts with a tab continues a message. It may be a client's text, so it never starts one. */
export function plainLines(text: string, prefix?: string): readonly (PlainLine & { readonly mayBeForged: boolean })[] {
  const spans = prefix === undefined ? [] : forgeableSpans(text, prefix);
  let offset = 0;
  return text.split(/\n(?!\t)/).flatMap((raw) => {
    const mayBeForged = spans.some((span) => span.start <= offset && offset < span.end);
    offset += raw.length + 1;
    const record = raw.replace(/\r$/, '');
    const end = record.indexOf('\n');
    const line = record.startsWith('\t') ? undefined : splitPlainLine(end < 0 ? record : record.slice(0, end));
    if (line === undefined) return [];
    const rest = end < 0 ? '' : record.slice(end).replaceAll('\n\t', '\n');
    return { ...line, text: line.text + rest, mayBeForged };
  });
}

function withDetail({ severity, text, client, detail }: LogRecord): readonly LogMessage[] {
  return [{ severity, text, client }, ...(detail ? [{ severity: 'DETAIL', text: detail, client }] : [])];
}
