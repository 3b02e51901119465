// Reads the systemd journal with journalctl.
import { execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { recordFromJson } from '../../../core/layout/fields.ts';
import { isInWindow, type LogWindow, type SourceLogs } from './logs.ts';
import { stampOf } from './parse-log.ts';

const TIMEOUT_MS = 3_000;
const OUTPUT_BYTES_MAX = 16 * 1024 * 1024;

/** The systemd service that this process belongs to. */
export function ownUnit(): string | undefined {
  try {
    return /\/system\.slice\/(?:[^/\n]+\.slice\/)*([^/\n]+\.service)$/m.exec(
      readFileSync('/proc/self/cgroup', 'utf8'),
    )?.[1];
  } catch {
    return undefined;
  }
}

/** `unit` may be a pattern. Undefined without systemd, or if this account sees no entries of the unit. */
export async function readJournal(unit: string, window: LogWindow): Promise<SourceLogs | undefined> {
  if (!existsSync('/run/systemd/system')) return undefined;
  const afterUs = window.after?.positions[unit];
  const sinceMs = afterUs === undefined ? (window.after?.atMs ?? window.sinceMs) : afterUs / 1000;
  const args = [
    ...'--quiet --no-pager --all --reverse --output=json --output-fields=MESSAGE'.split(' '),
    `--unit=${unit}`,
    `--lines=${window.lines + 1}`,
    ...(sinceMs === undefined ? [] : [`--since=@${Math.floor(sinceMs / 1000)}`]),
    ...(window.untilMs === undefined ? [] : [`--until=@${Math.ceil(window.untilMs / 1000)}`]),
  ];
  const options = { timeout: TIMEOUT_MS, maxBuffer: OUTPUT_BYTES_MAX };
  const { stdout } = await promisify(execFile)('journalctl', args, options).catch(() => ({ stdout: '' }));
  return stdout === '' && afterUs === undefined ? undefined : journalLogs(stdout, unit, window);
}

/** `output` has one JSON object per line, newest first. */
export function journalLogs(output: string, unit: string, window: LogWindow): SourceLogs {
  const afterUs = window.after?.positions[unit] ?? (window.after?.atMs ?? 0) * 1000;
  const entries = output.split('\n').flatMap((line) => {
    const { __REALTIME_TIMESTAMP: time, MESSAGE: message } = recordFromJson(line) ?? {};
    // The journal gives a message with control characters as an array of bytes.
    const text = Array.isArray(message) ? Buffer.from(message as number[]).toString() : message;
    return typeof text === 'string' && Number(time) > afterUs ? [{ atUs: Number(time), text }] : [];
  });
  const records = entries.toReversed().map(({ atUs, text }) => {
    const atMs = Math.floor(atUs / 1000);
    return { atMs, text: stampOf(text, { modifiedMs: atMs })?.rest ?? text };
  });
  return {
    records: records.filter((record) => isInWindow(record, window)),
    positions: { [unit]: entries[0]?.atUs ?? afterUs },
    isTruncated: entries.length > window.lines,
  };
}
