// The data directories that this member has set aside.
import { readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { isLeftover, removeAside } from '../../access/data/linked-directories.ts';
import { nameInStateDir } from '../../access/data/relocate.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { withHint } from '../../access/base/problems.ts';
import { isOurs } from './divergence-archive.ts';

/** How many old data directories are kept before an operator has to discard some. */
const SET_ASIDE_MAX = 3;

/** The paths, without suffix, at which old data directories are kept. */
export function namesOf(options: PostgresOptions, dataDir: string): readonly string[] {
  return [dataDir, nameInStateDir(options, dataDir)];
}

export async function earlierCopies(options: PostgresOptions, dataDir: string) {
  const all: string[] = [];
  for (const parent of namesOf(options, dataDir).map((name) => dirname(name))) {
    const names = await readdir(parent).catch(() => []);
    all.push(...names.map((name) => join(parent, name)).filter((path) => isOurs(options, path)));
  }
  const clones = all.filter((path) => /\.clone-[0-9T-]+$/.test(path));
  return { clones, others: all.filter((path) => !clones.includes(path) && !isLeftover(path)) };
}

/** Deletes the copies that interrupted clones have left. */
export async function removeInterruptedClones(options: PostgresOptions, dataDir: string): Promise<void> {
  for (const path of (await earlierCopies(options, dataDir)).clones) noteLeftovers(options, await removeAside(path));
}

export function noteLeftovers({ note }: PostgresOptions, paths: readonly string[]): void {
  if (paths.length > 0) note?.(withHint(POSTGRES_ERRORS.filesLeftOver({ paths: paths.join(', ') })), 'WARNING');
}

export async function assertBelowLimit(options: PostgresOptions, dataDir: string): Promise<void> {
  const { others } = await earlierCopies(options, dataDir);
  if (others.length < SET_ASIDE_MAX) return;
  throw new JobFailure(POSTGRES_ERRORS.tooManySetAside({ count: others.length, paths: others.join(', ') }));
}
