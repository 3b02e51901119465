// The files through which the agent, the backup feature and Kornak's restore_command inform each other.
import { constants } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import { recordFromJson } from '../../../core/layout/fields.ts';
import { readIfPresent } from '../../../system/write-file.ts';
import type { PostgresOptions } from '../base/options.ts';

/** A replica lists the archive every five minutes. */
const LIST_AGE_MAX_MS = 900_000;
const NO_FOLLOW = constants.O_WRONLY | constants.O_CREAT | constants.O_TRUNC | constants.O_NOFOLLOW;

export type ArchiveFiles = NonNullable<PostgresOptions['archiveFiles']>;

/** Sets the mode regardless of the umask, because an agent that runs as root writes the note for PostgreSQL's account. */
export async function writeNote(path: string, text: string): Promise<void> {
  const file = await open(path, NO_FOLLOW, 0o644);
  try {
    await file.chmod(0o644);
    await file.writeFile(text);
  } finally {
    await file.close();
  }
}

/** Undefined if the backup feature has not listed the archive recently. */
export async function listedTimelines(path: string): Promise<readonly number[] | undefined> {
  const [file, text] = await Promise.all([stat(path), readIfPresent(path)]).catch(() => []);
  const { version, timelines } = recordFromJson(text ?? '') ?? {};
  const isRecent = Math.abs(Date.now() - (file?.mtimeMs ?? 0)) <= LIST_AGE_MAX_MS;
  return isRecent && version === 1 && Array.isArray(timelines)
    ? timelines.filter((each) => Number.isInteger(each))
    : undefined;
}
