// Reads the systemd journal with journalctl.
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { recordFromJson } from '../../../core/layout/fields.ts';
import { isInWindow, type LogWindow, type SourceLogs } from './logs.ts';
import { stampOf } from './parse-log.ts';

const TIMEOUT_MS = 3_000;
const OUTPUT_BYTES_MAX = 16 * 1024 * 1024;
/** journalctl fails with this if no unit in the journals that it can read matches a pattern. */
const NO_MATCH = 'Failed to add filter for units';
const DENIED = 'insufficient permissions';

export interface ToolOutput {
  readonly stdout: string;
  readonly failure?: string;
}

/** Runs one of systemd's programs. The output is empty on a host without systemd. */
export type RunTool = (program: 'journalctl' | 'systemctl', args: readonly string[]) => Promise<ToolOutput>;

/** Undefined without systemd, or if this account sees no entries of the unit. */
export async function readJournal(unit: string, window: LogWindow): Promise<SourceLogs | undefined> {
  return (await queryJournal(unit, window, runTool)).logs;
}

/** Like `readJournal`, but returns a note if a service matches `pattern` and its entries cannot be read. */
export async function readServiceJournal(
  pattern: string,
  window: LogWindow,
  run: RunTool = runTool,
): Promise<SourceLogs | undefined> {
  const { logs, failure } = await queryJournal(pattern, window, run);
  if (logs === undefined && !(await mayHaveService(pattern, run))) return undefined;
  const reason = failure ?? (logs === undefined ? await whyNoSystemJournal(run) : undefined);
  if (reason === undefined) return logs;
  const found = { records: [], positions: {}, isTruncated: false, ...logs };
  if (!reason.includes(DENIED)) return { ...found, note: `journalctl failed: ${reason}` };
  const note = `the agent may not read the journal; as root on that host, run: journalctl -u '${pattern}'`;
  return { ...found, note, isJournalDenied: true };
}

/** Counts services that are running or have failed. */
async function mayHaveService(pattern: string, run: RunTool): Promise<boolean> {
  const { stdout, failure } = await run('systemctl', ['list-units', '--type=service', '--no-legend', pattern]);
  return stdout !== '' || failure !== undefined;
}

/** An account that can read only its own journal gets no error unless it asks for the system's. */
async function whyNoSystemJournal(run: RunTool): Promise<string | undefined> {
  return (await run('journalctl', ['--system', '--quiet', '--no-pager', '--lines=0'])).failure;
}

async function queryJournal(
  unit: string,
  window: LogWindow,
  run: RunTool,
): Promise<{ readonly logs: SourceLogs | undefined; readonly failure: string | undefined }> {
  const afterUs = window.after?.positions[unit];
  const sinceMs = afterUs === undefined ? (window.after?.atMs ?? window.sinceMs) : afterUs / 1000;
  const args = [
    ...'--quiet --no-pager --all --reverse --output=json --output-fields=MESSAGE'.split(' '),
    `--unit=${unit}`,
    `--lines=${window.lines + 1}`,
    ...(sinceMs === undefined ? [] : [`--since=@${Math.floor(sinceMs / 1000)}`]),
    ...(window.untilMs === undefined ? [] : [`--until=@${Math.ceil(window.untilMs / 1000)}`]),
  ];
  const { stdout, failure } = await run('journalctl', args);
  return {
    logs: stdout === '' && afterUs === undefined ? undefined : journalLogs(stdout, unit, window),
    failure: failure?.includes(NO_MATCH) === true ? undefined : failure,
  };
}

function runTool(program: string, args: readonly string[]): Promise<ToolOutput> {
  if (!existsSync('/run/systemd/system')) return Promise.resolve({ stdout: '' });
  return new Promise((resolve) => {
    execFile(program, args, { timeout: TIMEOUT_MS, maxBuffer: OUTPUT_BYTES_MAX }, (error, stdout, stderr) => {
      if (error === null) resolve({ stdout });
      else if (error.killed === true) resolve({ stdout: '', failure: `no answer within ${TIMEOUT_MS / 1000} s` });
      else resolve({ stdout: '', failure: stderr.trim() || error.message });
    });
  });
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
