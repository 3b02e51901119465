import { mkdir, stat } from 'node:fs/promises';
import { collectorFile, readRange, stderrFile } from './log-files.ts';
import { messagesIn } from './log-messages.ts';
import type { PostgresOptions } from '../base/options.ts';
import { lastLines } from '../../../system/run-program.ts';

const QUOTED_LINES = 10;

export async function serverLogPath(options: PostgresOptions): Promise<string> {
  await mkdir(options.stateDir, { recursive: true, mode: 0o700 });
  return stderrFile(options.stateDir).path;
}

/** Quotes the end of what a failed start logged, both to stderr and through the logging collector. */
export async function startupLog(
  dataDir: string,
  { logPath, logOffset }: { readonly logPath: string; readonly logOffset: number },
): Promise<string> {
  const size = await logSize(logPath);
  // A log that has shrunk was rotated.
  const stderr = await readRange(logPath, size < logOffset ? 0 : logOffset, size);
  const quoted = `${logPath} says:\n${lastLines(stderr, QUOTED_LINES)}`;
  const file = await collectorFile(dataDir);
  if (file === undefined) return quoted;
  const messages = messagesIn(await readRange(file.path, 0, await logSize(file.path)), file.format);
  const lines = messages.slice(-QUOTED_LINES).map(({ severity, text }) => `${severity}:  ${text}`);
  return `${quoted}\n${file.path} ends with:\n${lines.join('\n')}`;
}

/** 0 if the file cannot be read. */
export async function logSize(path: string): Promise<number> {
  try {
    return (await stat(path)).size;
  } catch {
    return 0;
  }
}
