import { join } from 'node:path';
import type { UnfinishedWork } from '../../core/model/local-postgres.ts';
import type { PostgresOptions } from '../options.ts';
import { ensureDirectory, readIfPresent, removeFile, writeFileIfChanged } from '../../system/write-file.ts';

const WORKS: readonly UnfinishedWork[] = ['bootstrap', 'clone', 'rewind'];

/** Old files that stay in the data directory for a replica method with keep_data, and what is needed to set them aside. */
export interface KeptData {
  readonly work: UnfinishedWork | 'diverged';
  readonly record?: string | undefined;
}

/** Earlier releases read this as an interrupted rewind, and set the files aside. */
const KEPT_FORMAT = 'kept-v1';

/** Marks work that leaves the data directory unusable if it is interrupted. Returns how to restore the previous marker. */
export async function markUnfinished(options: PostgresOptions, work: UnfinishedWork): Promise<() => Promise<void>> {
  const before = await readIfPresent(markOf(options));
  await writeMark(options, `${work}\n`);
  return () => (before === undefined ? clearUnfinished(options) : writeMark(options, before));
}

/** From now on the data directory counts as empty, and is never started. */
export function markKept(options: PostgresOptions, { work, record = '' }: KeptData): Promise<void> {
  return writeMark(options, `${KEPT_FORMAT} ${work} ${record}\n`);
}

export async function keptData(options: PostgresOptions): Promise<KeptData | undefined> {
  return keptFrom((await readIfPresent(markOf(options))) ?? '');
}

export function keptFrom(text: string): KeptData | undefined {
  const [format, work, record] = text.trim().split(' ');
  return format === KEPT_FORMAT ? { work: WORKS.find((known) => known === work) ?? 'diverged', record } : undefined;
}

async function writeMark(options: PostgresOptions, text: string): Promise<void> {
  await ensureDirectory(options.stateDir, options.runAs);
  await writeFileIfChanged({ path: markOf(options), mode: 0o600, owner: options.runAs }, text);
}

export async function clearUnfinished(options: PostgresOptions): Promise<void> {
  await removeFile(markOf(options));
}

/** The interrupted work, if any. */
export async function unfinishedWork(options: Pick<PostgresOptions, 'stateDir'>): Promise<UnfinishedWork | undefined> {
  const text = await readIfPresent(markOf(options));
  return text === undefined ? undefined : unfinishedFrom(text);
}

/** Parses the marker. An unknown one counts as a rewind, whose data is handled most carefully. */
export function unfinishedFrom(text: string): UnfinishedWork {
  return WORKS.find((work) => work === text.trim()) ?? 'rewind';
}

function markOf(options: Pick<PostgresOptions, 'stateDir'>): string {
  return join(options.stateDir, 'unfinished');
}
