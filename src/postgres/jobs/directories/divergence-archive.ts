import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { DivergenceRecord } from '../../../core/model/divergence-record.ts';
import { textField } from '../../../core/layout/fields.ts';
import type { JsonRecord } from '../../../core/basics/json-record.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { storedFile } from '../../../system/stored-file.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import { realPath } from '../../access/processes/find-postmaster.ts';
import { isLeftover, removeAside } from '../../access/data/linked-directories.ts';
import { nameInStateDir } from '../../access/data/relocate.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { ensureDirectory, exists, removeFile } from '../../../system/write-file.ts';

/** How many discarded records stay in the list. Older ones are deleted. */
const DISCARDED_MAX = 50;
const ASIDE_SUFFIX = /^\.[a-z]+-[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{6}(-[0-9]+)?$/;
const ID = /^[0-9]{8}T[0-9]{6}(-[0-9]{1,3})?$/;
const FILE = storedFile({ version: 1, alsoReads: 'any version', schema, ifUnreadable: 'ignore', layout: 'indented' });

/** Outside the data directory, so that it survives rewinds and clones. */
export function archiveDir(options: PostgresOptions): string {
  return join(options.stateDir, 'divergence');
}

export function walDirOf(options: PostgresOptions, id: string): string {
  return join(archiveDir(options), id);
}

/** Deletes copies from interrupted attempts. No data was discarded after those. */
export async function removePartialCopies(options: PostgresOptions): Promise<void> {
  const names = await readdir(archiveDir(options)).catch(() => []);
  for (const name of names.filter((each) => each.endsWith('.partial')))
    await rm(join(archiveDir(options), name), { recursive: true, force: true });
}

/** Oldest first. Unreadable records are skipped. */
export async function readRecords(options: PostgresOptions): Promise<readonly DivergenceRecord[]> {
  const names = await readdir(archiveDir(options)).catch(() => []);
  const ids = names.filter((name) => name.endsWith('.json')).map((name) => name.slice(0, -'.json'.length));
  const found = await Promise.all(ids.filter((id) => ID.test(id)).map((id) => readRecord(options, id)));
  return found.filter((record) => record !== undefined).toSorted((a, b) => (a.id < b.id ? -1 : 1));
}

export async function readRecord(options: PostgresOptions, id: string): Promise<DivergenceRecord | undefined> {
  const record = ID.test(id) ? await FILE.read(pathOf(options, id)) : undefined;
  return record?.id === id ? record : undefined;
}

/** The agent writes a record atomically, so this only checks that the file is one of them. */
function schema(stored: JsonRecord): DivergenceRecord | undefined {
  const { version: _, ...record } = stored;
  const isValid = textField(record, 'state') !== undefined && Array.isArray(record['relations']);
  return isValid ? (record as unknown as DivergenceRecord) : undefined;
}

export async function writeRecord(options: PostgresOptions, record: DivergenceRecord): Promise<void> {
  await ensureDirectory(options.stateDir, options.runAs);
  await ensureDirectory(archiveDir(options), options.runAs);
  await FILE.write(pathOf(options, record.id), record, options.runAs);
}

/** An unused id: the time in seconds, with a counter if that second is taken. */
export async function newId(options: PostgresOptions): Promise<string> {
  const moment = options.clock
    .wallAt()
    .replace(/[+Z].*$|\.\d+/g, '')
    .replaceAll(/[:-]/g, '');
  const taken = new Set((await readRecords(options)).map(({ id }) => id));
  for (let count = 1; ; count += 1) {
    const id = count === 1 ? moment : `${moment}-${count}`;
    if (!taken.has(id)) return id;
  }
}

/**
 * Deletes the saved WAL and the old data directory of a record, and releases its hold on a repair. The record stays in
 * the list. Returns undefined if there is no such record. Throws if files remain that the agent may not delete: the
 * record then names their directory, and can be discarded again.
 */
export async function discardRecord(options: PostgresOptions, id: string): Promise<DivergenceRecord | undefined> {
  const record = await readRecord(options, id);
  if (record === undefined) return undefined;
  const leftovers = record.setAside === null ? [] : await removeIfOurs(options, record.setAside);
  await rm(walDirOf(options, id), { recursive: true, force: true });
  if (leftovers[0] !== undefined) {
    await writeRecord(options, { ...record, kept: null, setAside: leftovers[0] });
    throw new JobFailure(POSTGRES_ERRORS.filesLeftOver({ paths: leftovers.join(', ') }));
  }
  const discarded: DivergenceRecord = { ...record, kept: null, setAside: null, state: 'discarded' };
  await writeRecord(options, discarded);
  const old = (await readRecords(options)).filter(({ state }) => state === 'discarded');
  for (const each of old.slice(0, Math.max(0, old.length - DISCARDED_MAX))) await removeFile(pathOf(options, each.id));
  return discarded;
}

/** Returns the directories that remain. Those of a tablespace are not recognized as ours, so only an operator deletes them. */
async function removeIfOurs(options: PostgresOptions, path: string): Promise<readonly string[]> {
  if (isOurs(options, path)) return removeAside(path);
  return isLeftover(path) && (await exists(path)) ? [path] : [];
}

/** Whether the agent set this directory aside: `NAME.WORK-TIME`, beside the data directory or in the state directory. */
export function isOurs(options: PostgresOptions, path: string): boolean {
  const dataDir = realPath(options.dataDir);
  return [dataDir, nameInStateDir(options, dataDir)].some(
    (name) => path.startsWith(name) && ASIDE_SUFFIX.test(path.slice(name.length)),
  );
}

function pathOf(options: PostgresOptions, id: string): string {
  return join(archiveDir(options), `${id}.json`);
}
