// systemd's journal reads the priority of a line from a prefix such as <4>: see sd-daemon(3).
import { fstatSync } from 'node:fs';
import type { LogLevel } from '../../ports/log.ts';

const PRIORITIES: Readonly<Record<LogLevel, number>> = { DEBUG: 7, INFO: 6, WARNING: 4, ERROR: 3, CRITICAL: 2 };

/** Child processes inherit JOURNAL_STREAM, so it counts only if it names this very descriptor. */
export function isJournal(fd: number, stream = process.env['JOURNAL_STREAM']): boolean {
  if (stream === undefined) return false;
  const { dev, ino } = fstatSync(fd, { bigint: true });
  return stream === `${dev}:${ino}`;
}

/** Each line of the text becomes a journal entry, so each gets the prefix. */
export function withPriority(level: LogLevel, text: string): string {
  return text.replaceAll(/[^\n]+/g, `<${PRIORITIES[level]}>$&`);
}
