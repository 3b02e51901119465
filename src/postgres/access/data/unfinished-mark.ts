import { createHash } from 'node:crypto';
import { lstatSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { UnfinishedWork } from '../../../core/model/local-postgres.ts';
import type { PostgresOptions } from '../base/options.ts';
import { realPath } from '../processes/find-postmaster.ts';
import { hasIdentity, identityOf } from './directory-identity.ts';
import {
  ensureDirectory,
  exists,
  readIfPresent,
  removeFile,
  replaceFile,
  writeFileIfChanged,
} from '../../../system/write-file.ts';

type Place = Pick<PostgresOptions, 'dataDir' | 'stateDir' | 'runAs'>;

const WORKS: readonly UnfinishedWork[] = ['bootstrap', 'clone', 'rewind'];

/** Old files that stay in the data directory for a replica method with keep_data, and what is needed to set them aside. */
export interface KeptData {
  readonly work: UnfinishedWork | 'diverged';
  readonly record?: string | undefined;
}

const KEPT_FORMAT = 'kept-v1';
/** Counts as an interrupted rewind, so the half-moved cluster is never started. */
const MOVE_FORMAT = 'move-v1';
const PATH_FORMAT = 'path-v1';
const CONTROL_FILE = 'global/pg_control';

/** The directory that a marker was written for. Kornak 0.12 stored no identity, and older releases no path either. */
interface MarkedDirectory {
  readonly path: string | undefined;
  readonly identity: string | undefined;
}

/** Marks work that leaves the data directory unusable if it is interrupted. Returns how to restore the previous marker. */
export function markUnfinished(
  options: Place,
  work: UnfinishedWork,
  { isByUserProgram = false } = {},
): Promise<() => Promise<void>> {
  return replaceMark(options, `${work}\n`, isByUserProgram);
}

/** Marks an entry-by-entry move to the directories with this suffix. Returns how to restore the previous marker. */
export function markMoving(options: Place, suffix: string): Promise<() => Promise<void>> {
  return replaceMark(options, `${MOVE_FORMAT} ${suffix}\n`);
}

/** The suffix of a move that was interrupted, if any. */
export async function interruptedMove(options: Place): Promise<string | undefined> {
  const [format, suffix] = ((await readIfPresent(markOf(options))) ?? '').trim().split(' ');
  return format === MOVE_FORMAT ? suffix : undefined;
}

async function replaceMark(options: Place, text: string, mayBeReplaced = false): Promise<() => Promise<void>> {
  const before = await readIfPresent(markOf(options));
  const covered = (await readIfPresent(coveredOf(options))) ?? '';
  const directory = await markedDirectory(options);
  await writeMark(options, text, await currentDirectory(options, mayBeReplaced));
  return () => (before === undefined ? clearUnfinished(options) : writeMark(options, before, directory, covered));
}

/** From now on the data directory counts as empty, and is never started. */
export async function markKept(options: Place, { work, record = '' }: KeptData): Promise<void> {
  await writeMark(options, `${KEPT_FORMAT} ${work} ${record}\n`, await currentDirectory(options, true));
}

export async function keptData(options: Place): Promise<KeptData | undefined> {
  return keptFrom((await readIfPresent(markOf(options))) ?? '');
}

export function keptFrom(text: string): KeptData | undefined {
  const [format, work, record] = text.trim().split(' ');
  return format === KEPT_FORMAT ? { work: WORKS.find((known) => known === work) ?? 'diverged', record } : undefined;
}

async function writeMark(options: Place, text: string, directory: MarkedDirectory, covered?: string): Promise<void> {
  await ensureDirectory(options.stateDir, options.runAs);
  const store = (path: string, content: string | undefined): Promise<unknown> =>
    content === undefined ? removeFile(path) : writeFileIfChanged({ path, mode: 0o600, owner: options.runAs }, content);
  // Each part has a file of its own, because 0.13.0 reads the whole text of each.
  await store(markedPathOf(options), directory.path);
  await store(markedIdentityOf(options), directory.identity);
  await store(markOf(options), text);
  await coverFiles(options, covered);
}

/** Records that the marker describes the files that are in the data directory now. */
export async function coverFiles(options: Place, digest?: string): Promise<void> {
  const target = { path: coveredOf(options), mode: 0o600, owner: options.runAs };
  // It is written even if it is unchanged, because its time counts too.
  await replaceFile(target, digest ?? (await controlDigest(options)) ?? '');
}

/**
 * Whether the data directory holds a cluster other than the one that was marked, such as a backup restored by hand.
 * pg_basebackup and pg_rewind write pg_control last, so their interrupted work does not count.
 */
export async function isMarkOutdated(options: Place): Promise<boolean> {
  if (!(await exists(markOf(options)))) return false;
  const digest = await controlDigest(options);
  return digest !== undefined && digest !== (await readIfPresent(coveredOf(options)));
}

function pathText({ dataDir }: Pick<Place, 'dataDir'>): string {
  return `${PATH_FORMAT} ${realPath(dataDir)}\n`;
}

async function currentDirectory(options: Place, mayBeReplaced: boolean): Promise<MarkedDirectory> {
  return { path: pathText(options), identity: await identityOf(options.dataDir, mayBeReplaced) };
}

async function markedDirectory(options: Pick<Place, 'stateDir'>): Promise<MarkedDirectory> {
  return { path: await readIfPresent(markedPathOf(options)), identity: await readIfPresent(markedIdentityOf(options)) };
}

/**
 * The path that the marker was written for, if the configured directory is another one. It may have the same path, for example
 * if a disk was mounted there. A marker without a path covers the configured directory.
 */
export async function otherMarkedDirectory(options: Pick<Place, 'dataDir' | 'stateDir'>): Promise<string | undefined> {
  const { path, identity } = await markedDirectory(options);
  if (path === undefined || !(await exists(markOf(options)))) return undefined;
  const marked = path.replace(`${PATH_FORMAT} `, '').replace(/\n$/, '');
  if (realPath(marked) !== realPath(options.dataDir)) return marked;
  // A cluster is recognized by its control file, wherever it has moved. See isMarkOutdated.
  if (await exists(join(options.dataDir, CONTROL_FILE))) return undefined;
  const isSame = identity === undefined ? !isLink(marked) : await hasIdentity(options.dataDir, identity);
  return isSame ? undefined : marked;
}

function isLink(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true;
}

export type CopyMark =
  /** A copy into empty directories began. */
  | { readonly kind: 'begun' }
  /** The files that were there at `atMs` may be deleted or overwritten. */
  | { readonly kind: 'covered'; readonly atMs: number }
  /** The marker was written for another data directory. It still covers the recorded WAL directory and tablespaces. */
  | { readonly kind: 'elsewhere' };

/** Undefined unless the marker is that of a clone, and the data directory holds no other cluster. */
export async function copyMark(options: Place): Promise<CopyMark | undefined> {
  const text = (await readIfPresent(markOf(options))) ?? '';
  const kept = keptFrom(text);
  if ((kept?.work ?? unfinishedFrom(text)) !== 'clone' || (await isMarkOutdated(options))) return undefined;
  if ((await otherMarkedDirectory(options)) !== undefined) return { kind: 'elsewhere' };
  const covered = await readIfPresent(coveredOf(options));
  if (kept === undefined && (covered ?? '') === '') return { kind: 'begun' };
  const { mtimeMs } = await stat(covered === undefined ? markOf(options) : coveredOf(options));
  return { kind: 'covered', atMs: mtimeMs };
}

async function controlDigest({ dataDir }: Place): Promise<string | undefined> {
  const path = join(dataDir, CONTROL_FILE);
  if (!(await exists(path))) return undefined;
  return `sha256-v1 ${createHash('sha256')
    .update(await readFile(path))
    .digest('hex')}\n`;
}

export async function clearUnfinished(options: Pick<PostgresOptions, 'stateDir'>): Promise<void> {
  await removeFile(markOf(options));
  await removeFile(coveredOf(options));
  await removeFile(markedPathOf(options));
  await removeFile(markedIdentityOf(options));
}

/** The interrupted work, if any. */
export async function unfinishedWork(options: Pick<PostgresOptions, 'stateDir'>): Promise<UnfinishedWork | undefined> {
  const text = await readIfPresent(markOf(options));
  return text === undefined ? undefined : unfinishedFrom(text);
}

/** Whether the marked work explains a missing or empty PG_VERSION. pg_rewind overwrites that file, but never removes it. */
export async function mayLackVersion(options: Pick<PostgresOptions, 'dataDir' | 'stateDir'>): Promise<boolean> {
  const text = await readIfPresent(markOf(options));
  return text !== undefined && (text.trim() !== 'rewind' || (await exists(join(options.dataDir, 'PG_VERSION'))));
}

/** Parses the marker. An unknown one counts as a rewind, whose data is handled most carefully. */
export function unfinishedFrom(text: string): UnfinishedWork {
  return WORKS.find((work) => work === text.trim()) ?? 'rewind';
}

function markOf(options: Pick<PostgresOptions, 'stateDir'>): string {
  return join(options.stateDir, 'unfinished');
}

function coveredOf(options: Pick<PostgresOptions, 'stateDir'>): string {
  return `${markOf(options)}-control`;
}

function markedPathOf(options: Pick<PostgresOptions, 'stateDir'>): string {
  return `${markOf(options)}-path`;
}

function markedIdentityOf(options: Pick<PostgresOptions, 'stateDir'>): string {
  return `${markOf(options)}-identity`;
}
