// Replays the creation of a tablespace without touching the live one. PostgreSQL links a new tablespace to the path that the WAL names,
// and has no option to map it. So pg_tblspc is read-only during recovery, which makes PostgreSQL exit at such a record. The link is then
// made here, the record is masked as a no-op in the copy's own WAL, and recovery starts again. The mask is removed before the copy is used.
import { constants } from 'node:fs';
import { type FileHandle, open, readdir, rename, rm, rmdir, stat, symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { lsn, type Lsn } from '../../../core/model/lsn.ts';
import { RESTORE_ERRORS } from '../../../errors/features/restore.ts';
import { segmentName } from '../../../postgres/access/formats/wal-segments.ts';
import { Refusal } from '../../../system/refusal.ts';
import { shellTest } from '../../../system/run-program.ts';
import { copyOwned, ensureDirectory, exists, syncDirectory, writeFileIfChanged } from '../../../system/write-file.ts';
import { hasSucceeded, postgresProgram, runAsPostgres } from '../../copies/instance.ts';
import type { CopyServer, WalLayout } from '../../copies/copy-server.ts';
import { linksIn } from '../../copies/places.ts';
import type { TablespaceCreation } from './recovery-log.ts';

/** In the copy. It has the masked segments, and an empty file `SEGMENT.OFFSET.BYTES` with the original of each mask. */
const MASKS = 'kornak.masks-v1';
const NOTE = /^[0-9A-F]{8}([0-9A-F]{16})\.(\d+)\.([0-9a-f]{16})$/;
/** In XLogRecord, 8 aligned bytes at this offset hold xl_info, xl_rmid, padding and the checksum. No page boundary splits them. */
const KIND_OFFSET = 16n;
const KIND = { createTablespace: 0x05_00, noOp: 0x00_20 };
const PAGE_HEADER_BYTES = { first: 40n, other: 24n };
const CRC32C_POLYNOMIAL = 0x82_f6_3b_78;
/** These delete the directory of the live tablespace before they try to link it. */
const DELETING_VERSIONS = /\) (12\.[0-8]|13\.[0-4])\b/;
const ASK_MS = 10_000;

/** The lock would not protect this tablespace of the member. */
export class TablespaceAtRisk extends Refusal {
  readonly path: string;

  constructor(path: string) {
    super(RESTORE_ERRORS.newTablespace({ path }));
    this.path = path;
  }
}

/** Call it before each start of recovery. Throws TablespaceAtRisk. */
export async function lockTablespaces({ local, dir }: CopyServer): Promise<void> {
  await setLinksMode(dir, 0o500);
  const known = new Set(['pg_wal', ...(await linksIn(dir)).map(({ name }) => name)]);
  const newer = (await linksIn(local.member.dataDir)).find(({ name }) => !known.has(name));
  if (newer === undefined) return;
  const version = await runAsPostgres(local, { program: postgresProgram(local, 'postgres'), args: ['-V'] }, ASK_MS);
  const isLocked = await runAsPostgres(local, shellTest('!', '-w', join(dir, 'pg_tblspc')), ASK_MS);
  if (!hasSucceeded(isLocked) || !hasSucceeded(version) || DELETING_VERSIONS.test(version.stdout))
    throw new TablespaceAtRisk(newer.target);
}

/** A `restore_command` that prefers the masked segments. */
export function withMaskedSegments(command: string): string {
  return `[ -e ${MASKS}/%f ] && exec cp ${MASKS}/%f %p; ${command === '' ? 'exit 1' : command}`;
}

/** Does what the record would have done, but in `place`. The server has exited at that record. */
export async function createTablespace(server: CopyServer, creation: TablespaceCreation, place: string): Promise<void> {
  const { dir, local } = server;
  const { layout, catalogVersion } = await server.control();
  const version = `PG_${local.binaries.majorVersion}_${catalogVersion}`;
  await removeIfJustCreated(server, join(creation.path, version));
  for (const path of [place, join(place, version)]) {
    await ensureDirectory(path, local.member.runAs);
    await syncDirectory(dirname(path));
  }
  await setLinksMode(dir, 0o700);
  const link = join(dir, 'pg_tblspc', creation.oid);
  await rm(link, { force: true });
  await symlink(place, link);
  await syncDirectory(dirname(link));
  if (!(await maskRecord(server, kindPosition(creation.lsn, layout), layout)))
    throw server.failure(`the WAL record that creates tablespace ${creation.path} is not in pg_wal`);
}

/** Before it fails, PostgreSQL creates this directory if it is missing. It would make the location look used. */
async function removeIfJustCreated({ startedAtMs, local }: CopyServer, path: string): Promise<void> {
  const isLive = (await linksIn(local.member.dataDir)).some(({ target }) => target === dirname(path));
  if (isLive || !(await exists(path))) return;
  if ((await stat(path)).birthtimeMs >= startedAtMs && (await readdir(path)).length === 0) await rmdir(path);
}

export function kindPosition(record: Lsn, { segmentBytes, pageBytes }: WalLayout): Lsn {
  const position = record + KIND_OFFSET;
  if (position / pageBytes === record / pageBytes) return lsn(position);
  return lsn(position + PAGE_HEADER_BYTES[position % segmentBytes < pageBytes ? 'first' : 'other']);
}

/** The kind is the last input of the checksum, and a CRC is linear, so the rest of the record is not needed. */
function masked(original: Buffer): Buffer {
  let change = KIND.createTablespace ^ KIND.noOp;
  for (let bit = 0; bit < 32; bit += 1) change = (change >>> 1) ^ (change & 1 ? CRC32C_POLYNOMIAL : 0);
  const bytes = Buffer.alloc(8);
  bytes.writeInt32LE(KIND.noOp, 0);
  bytes.writeInt32LE(original.readInt32LE(4) ^ change, 4);
  return bytes;
}

async function maskRecord({ dir, local }: CopyServer, position: Lsn, { segmentBytes }: WalLayout): Promise<boolean> {
  const { runAs: owner } = local.member;
  const offset = Number(position % segmentBytes);
  const masks = join(dir, MASKS);
  const partial = join(dir, MASKS, 'partial');
  await ensureDirectory(masks, owner);
  await syncDirectory(dir);
  let isFound = false;
  for (const name of await onAnyTimeline(dir, segmentName(1, position, segmentBytes).slice(8))) {
    const original = await readKind(join(dir, 'pg_wal', name), offset);
    if (original.readInt32LE(0) !== KIND.createTablespace) continue;
    const note = join(masks, `${name}.${offset}.${original.toString('hex')}`);
    await writeFileIfChanged({ path: note, mode: 0o600, owner }, '');
    await copyOwned(join(dir, 'pg_wal', name), partial, owner);
    await writeKind(partial, offset, masked(original));
    await rename(partial, join(masks, name));
    isFound = true;
  }
  return isFound;
}

/** Reverts the lock and the masks, including those that a new timeline has inherited. The server is stopped. May be repeated. */
export async function unlockTablespaces(dir: string): Promise<void> {
  if (await exists(join(dir, 'pg_tblspc'))) await setLinksMode(dir, 0o700);
  const masks = join(dir, MASKS);
  if (!(await exists(masks))) return;
  const notes = (await readdir(masks)).map((name) => NOTE.exec(name)).filter((note) => note !== null);
  for (const [, segment = '', offset, hex = ''] of notes) {
    const original = Buffer.from(hex, 'hex');
    for (const path of (await onAnyTimeline(dir, segment)).map((name) => join(dir, 'pg_wal', name)))
      if ((await readKind(path, Number(offset))).equals(masked(original)))
        await writeKind(path, Number(offset), original);
  }
  await rm(masks, { recursive: true });
}

/** Replaying DROP TABLESPACE has removed the files, but could not remove the link. */
export async function unlinkDroppedTablespaces(dir: string, oids: readonly string[]): Promise<void> {
  for (const { name, target } of await linksIn(dir)) {
    if (name === 'pg_wal' || oids.some((oid) => name === `pg_tblspc/${oid}`)) continue;
    await rm(join(dir, name));
    if ((await exists(target)) && (await readdir(target)).length === 0) await rmdir(target);
  }
}

/** Includes the `.partial` file that a promotion leaves. */
async function onAnyTimeline(dir: string, segment: string): Promise<readonly string[]> {
  const walDir = join(dir, 'pg_wal');
  const names = (await exists(walDir)) ? await readdir(walDir) : [];
  return names.filter((name) => [segment, `${segment}.partial`].includes(name.slice(8)));
}

function setLinksMode(dir: string, mode: number): Promise<void> {
  return withFile(join(dir, 'pg_tblspc'), constants.O_DIRECTORY, (links) => links.chmod(mode));
}

async function readKind(path: string, offset: number): Promise<Buffer> {
  return (await withFile(path, constants.O_RDONLY, (file) => file.read(Buffer.alloc(8), 0, 8, offset))).buffer;
}

async function writeKind(path: string, offset: number, bytes: Buffer): Promise<void> {
  await withFile(path, constants.O_WRONLY | constants.O_SYNC, (file) => file.write(bytes, 0, 8, offset));
}

async function withFile<T>(path: string, flags: number, work: (file: FileHandle) => Promise<T>): Promise<T> {
  const file = await open(path, flags | constants.O_NOFOLLOW);
  try {
    return await work(file);
  } finally {
    await file.close();
  }
}
