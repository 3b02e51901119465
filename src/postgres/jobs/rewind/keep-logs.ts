// pg_rewind replaces the log files in the data directory with the source's, although they explain why this server failed.
import type { Stats } from 'node:fs';
import { constants, lstat, open, readdir, realpath, statfs } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { atMost, type Deadline, isOver, within } from '../../../system/deadline.ts';
import { removeTree } from '../../../system/file-tree.ts';
import { bytesAt } from '../../../system/read-range.ts';
import { ensureDirectory } from '../../../system/write-file.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { collectorFile } from '../../access/logs/log-files.ts';

type Place = Pick<PostgresOptions, 'dataDir' | 'stateDir' | 'runAs' | 'note'>;

const PREFIX = 'logs-before-rewind-';
const REWINDS_MAX = 3;
const FILES_MAX = 32;
/** Only the end of a larger file is kept, which leaves room for the other formats and for earlier starts. */
const FILE_BYTES_MAX = 4 * 1024 ** 2;
const BYTES_MAX = 16 * 1024 ** 2;
/** The rewind needs room in the state directory too. */
const FREE_SHARE_MAX = 0.1;
const KEEP_MS = 1_000;

/**
 * Copies the newest files of the logging collector to the state directory, if they are in the data directory. `record`
 * is the id of the divergence record. Never rejects, and returns within a second, because the rewind matters more.
 */
export async function keepLogs(place: Place, record: string, jobDeadline: Deadline): Promise<void> {
  const deadline = atMost(jobDeadline, KEEP_MS);
  const target = join(place.stateDir, `${PREFIX}${record}`);
  const warn = (why: string): void => place.note?.(`could not keep all of PostgreSQL's newest logs: ${why}`, 'WARNING');
  try {
    const count = await within(copyNewest(place, target, deadline), deadline);
    if (count === undefined) warn('the copy took too long');
    else if (count > 0) place.note?.(`kept PostgreSQL's newest logs in ${target}, because pg_rewind replaces them`);
  } catch (error) {
    warn(reasonOf(error));
  }
}

/** Returns the number of files that it has copied. */
async function copyNewest(place: Place, target: string, deadline: Deadline): Promise<number> {
  const current = await currentLogIn(place.dataDir);
  if (current === undefined) return 0;
  await makeRoomFor(target);
  const { bavail, bsize } = await statfs(place.stateDir);
  let room = Math.floor(Math.min(BYTES_MAX, bavail * bsize * FREE_SHARE_MAX));
  let count = 0;
  await ensureDirectory(target, place.runAs);
  for await (const path of newestFirst(current, deadline)) {
    const end = await readEnd(place, path, Math.min(room, FILE_BYTES_MAX));
    // pg_rewind may be running by now, and the file may be the source's.
    if (isOver(deadline)) break;
    if (end === undefined) continue;
    await writeCopy(place, join(target, basename(path)), end);
    room -= end.bytes.length;
    count += 1;
    if (room === 0 || count === FILES_MAX) break;
  }
  return count;
}

interface CurrentLog {
  readonly path: string;
  /** False if `log_directory` is the data directory itself, whose other files are no logs. */
  readonly hasOwnDirectory: boolean;
}

async function currentLogIn(dataDir: string): Promise<CurrentLog | undefined> {
  const file = await collectorFile(dataDir);
  if (file === undefined) return undefined;
  const [home, dir] = await Promise.all([realpath(dataDir), realpath(dirname(file.path))]);
  if (!`${dir}/`.startsWith(`${home}/`)) return undefined;
  return { path: join(dir, basename(file.path)), hasOwnDirectory: dir !== home };
}

/** Deletes the oldest copies, and that of an earlier attempt at the same rewind. The ids sort by time. */
async function makeRoomFor(target: string): Promise<void> {
  const dir = dirname(target);
  const others = (await readdir(dir)).filter((name) => name.startsWith(PREFIX) && name !== basename(target));
  for (const name of others.toSorted().slice(0, 1 - REWINDS_MAX)) await removeTree(join(dir, name));
  await removeTree(target);
}

/** The current file comes before the others are listed, because years of logs can take longer to sort than there is time. */
async function* newestFirst({ path, hasOwnDirectory }: CurrentLog, deadline: Deadline): AsyncGenerator<string> {
  const dir = dirname(path);
  const names = await readdir(dir);
  if (names.includes(basename(path))) yield path;
  if (!hasOwnDirectory) return;
  const others: { path: string; modifiedMs: number }[] = [];
  for (const other of names.map((name) => join(dir, name)).filter((each) => each !== path)) {
    if (isOver(deadline)) return;
    const found = await lstat(other);
    if (found.isFile()) others.push({ path: other, modifiedMs: found.mtimeMs });
  }
  yield* others.toSorted((a, b) => b.modifiedMs - a.modifiedMs).map((other) => other.path);
}

interface FileEnd {
  readonly bytes: Buffer;
  readonly modified: Date;
}

/** Undefined for an empty file, and for one that PostgreSQL did not write: an agent that runs as root must not reveal it. */
async function readEnd({ runAs }: Place, path: string, bytesMax: number): Promise<FileEnd | undefined> {
  const isLog = (found: Stats): boolean =>
    found.isFile() && found.size > 0 && found.uid === (runAs?.uid ?? process.getuid?.());
  if (!isLog(await lstat(path))) return undefined;
  const file = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    // The name may lead to another file by now.
    const found = await file.stat();
    if (!isLog(found)) return undefined;
    const length = Math.min(found.size, bytesMax);
    return { bytes: await bytesAt(file, found.size - length, length), modified: found.mtime };
  } finally {
    await file.close();
  }
}

/** The copy is not flushed, because the rewind would have to wait for that. */
async function writeCopy({ runAs }: Place, path: string, { bytes, modified }: FileEnd): Promise<void> {
  const file = await open(path, 'wx', 0o600);
  try {
    if (runAs !== undefined) await file.chown(runAs.uid, runAs.gid);
    await file.writeFile(bytes);
    await file.utimes(modified, modified);
  } finally {
    await file.close();
  }
}
