// Tests that a key can list, write, read and delete in a storage service. pgBackRest 2.60 has no command that writes one file, so the
// test creates a stanza in a directory of its own.
import { randomBytes } from 'node:crypto';
import { posix } from 'node:path';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { query, readInfo } from './catalog.ts';
import { isForbidden } from './failure.ts';
import { type Repository, writtenPath } from './repository.ts';

/**
 * Returns a warning if the key allows only a part of the test. `dataDir` is any data directory, which need not have a server.
 * Throws KornakError if the repository cannot be listed, written or read.
 */
export async function testAccess(
  repository: Repository,
  dataDir: string,
  deadline: Deadline,
): Promise<string | undefined> {
  const { location, stanza, dir } = repository;
  const run = (command: string, ...args: readonly string[]): Promise<string> =>
    query(repository, { command, args, deadline });
  const remove = (path: string): Promise<string> => run('repo-rm', '--recurse', path);
  const writeAndRead = async (path: string): Promise<void> => {
    const scratch = { ...repository, options: [`--repo1-path=${posix.join((await writtenPath(dir)) ?? '/', path)}`] };
    try {
      await query(scratch, { command: 'stanza-create', args: ['--no-online', `--pg1-path=${dataDir}`], deadline });
      await readInfo(scratch, deadline);
    } catch (error) {
      // The first error is the one to report.
      await remove(path).catch(() => undefined);
      throw error;
    }
  };
  const name = `kornak-access-test-${randomBytes(4).toString('hex')}`;
  const beside = `archive/${name}`;
  const inside = `archive/${stanza}/${name}`;
  const hasStanza = (await run('repo-ls', `archive/${stanza}`)).split('\n').includes('archive.info');
  // pgBackRest creates no stanza in a directory that is not empty, and the key may be unable to delete the test's files.
  const isBeside = !hasStanza && (await isAllowed(writeAndRead(beside)));
  if (!isBeside) {
    // A key that can read there, but not write, is probably read-only. A write to the stanza's directory settles that.
    if (!hasStanza && !(await isAllowed(run('repo-ls', beside))))
      return `the key is limited to some directories of ${location}, so only listing was tested`;
    await writeAndRead(inside);
  }
  const path = isBeside ? beside : inside;
  // A lock can forbid it too, with any status, so no failure to delete counts as wrong settings.
  return remove(path).then(
    () => undefined,
    (error: unknown) => {
      if (!(error instanceof KornakError)) throw error;
      return `the test could not delete its directory ${path}, so old backups may not expire either: ${error.problem.message}`;
    },
  );
}

/** False if the service answers with HTTP 403. */
async function isAllowed(request: Promise<unknown>): Promise<boolean> {
  try {
    await request;
    return true;
  } catch (error) {
    if (error instanceof KornakError && isForbidden(error.problem)) return false;
    throw error;
  }
}
