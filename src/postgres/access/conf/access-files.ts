import { join } from 'node:path';
import { writeGenerated } from './generated-file.ts';
import { keepReplaced } from './keep-replaced.ts';
import type { PostgresOptions } from '../base/options.ts';
import { isGenerated, isWrittenByUs } from './postgresql-conf.ts';
import { copyOwned, exists, type FileTarget, readIfPresent, replaceFile } from '../../../system/write-file.ts';
import { withoutRejectingLines } from './closed-primary.ts';
import type { FileReads } from './file-reads.ts';
import type { AccessFileName } from './managed-files.ts';

const BANNER = '# Written by kornak: do not edit. Change it in the configuration.';
/** Tells later writes, also on a clone, that this generated file does not hold the lines of a misspelled key. */
const KEY_IGNORED = "# A misspelled key in the member's file is ignored.";

export interface AccessFile extends FileTarget {
  readonly name: AccessFileName;
  /** The configured lines. If there are none, the file is left unchanged. */
  readonly lines: readonly string[] | undefined;
  /** The lines that apply instead where a misspelled key is ignored. */
  readonly linesWithoutKey: readonly string[] | undefined;
  /** This write is part of a bootstrap. */
  readonly isNewCluster: boolean;
  /** Save the existing file first, because it may be hand-written. */
  readonly keeps: boolean;
  readonly reads: FileReads;
}

/** `rejecting` goes first, also in a file without configured lines. */
export async function writeAccessFile(
  options: PostgresOptions,
  file: AccessFile,
  rejecting?: readonly string[],
): Promise<void> {
  const { path, keeps, reads } = file;
  const lines = await linesFor(options, file);
  if (lines.length === 0) {
    await copyFromDataDirectory(options, file);
    return rejecting && replaceRejectingLines(file, rejecting);
  }
  const text = `${[BANNER, ...(rejecting ?? []), ...lines].join('\n')}\n`;
  const before = keeps ? await reads.text(path) : undefined;
  if (before !== undefined && !isGenerated(before)) await keepReplaced(options, path);
  await writeGenerated(options, file, text, reads);
}

/**
 * Patroni ignores a key that is named like the file, so applying its lines at a takeover could admit strangers. They apply to a cluster
 * that Kornak creates, and to one whose file already has them.
 */
async function linesFor(options: PostgresOptions, file: AccessFile): Promise<readonly string[]> {
  const { name, path, lines = [], linesWithoutKey = [], isNewCluster, reads } = file;
  if (isNewCluster || options.misspelledFiles?.includes(name) !== true) return lines;
  // A clone with a separate configuration directory may have no file yet, and cannot start without one.
  const text = await reads.text(path);
  if (text === undefined || (isWrittenByUs(text) && !text.includes(KEY_IGNORED))) return lines;
  return linesWithoutKey.length === 0 ? [] : [KEY_IGNORED, ...linesWithoutKey];
}

async function replaceRejectingLines(file: AccessFile, rejecting: readonly string[]): Promise<void> {
  const before = await readIfPresent(file.path);
  if (before === undefined) return;
  const text = [...rejecting, withoutRejectingLines(before)].join('\n');
  if (text !== before) await replaceFile(file, text);
}

/**
 * If a separate configuration directory lacks the file, copies the one that initdb or a clone put in the data
 * directory.
 */
async function copyFromDataDirectory(options: PostgresOptions, { name, path, reads }: AccessFile) {
  if (await reads.exists(path)) return;
  for (const found of [name, `${name}.backup`].map((file) => join(options.dataDir, file)))
    if (await exists(found)) return copyOwned(found, path, options.runAs);
}
