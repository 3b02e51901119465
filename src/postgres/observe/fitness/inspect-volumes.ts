// Finds the tablespaces and the WAL directory that are missing. The cost does not depend on the number of relations.
import { lstat, opendir, readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { MissingVolume } from '../../../core/model/fitness.ts';
import { targetOf } from '../../access/data/linked-directories.ts';
import { identityOf, mountPointOf, recordPath, unlessAbsent, type Volume, type VolumePlace } from './volume-record.ts';

export const WAL = 'pg_wal';

/** What the WAL that recovery will replay does to a tablespace. */
export type TablespaceChange = 'created' | 'dropped' | undefined;

export interface Inspection {
  readonly place: VolumePlace;
  readonly recorded: readonly Volume[];
  readonly isRunning: boolean;
  readonly changeOf: (oid: string) => Promise<TablespaceChange>;
}

export interface VolumeFinding {
  /** What to remember. For a missing volume, that is its earlier record. */
  readonly volume?: Volume | undefined;
  readonly missing?: MissingVolume | undefined;
}

/** Makes one call at a time, so a hung volume blocks one thread. */
export async function inspectVolumes(inspection: Inspection): Promise<readonly VolumeFinding[]> {
  const findings = [await inspectWal(inspection)];
  const entries = await unlessAbsent(readdir(join(inspection.place.dataDir, 'pg_tblspc'), { withFileTypes: true }));
  for (const entry of entries ?? [])
    if (entry.isSymbolicLink() && /^\d+$/.test(entry.name))
      findings.push(await inspectTablespace(inspection, entry.name));
  return findings;
}

/** For a data directory without a cluster, which has no links to follow. */
export async function inspectMounts({ place, recorded }: Inspection): Promise<readonly VolumeFinding[]> {
  const findings: VolumeFinding[] = [];
  for (const volume of recorded) findings.push(unmounted(place, volume, await mountPointOf(volume.path)) ?? { volume });
  return findings;
}

function titleOf({ name, path }: Volume): string {
  return name === WAL ? `the WAL directory ${path}` : `tablespace ${name} in ${path}`;
}

function unmounted(place: VolumePlace, before: Volume | undefined, mountPoint: string): VolumeFinding | undefined {
  if (before === undefined || before.mountPoint === mountPoint) return undefined;
  if (!before.mountPoint.startsWith(join(mountPoint, '/'))) return undefined;
  const detail = `${titleOf(before)} is missing: ${before.mountPoint}, which ${recordPath(place)} lists, is not mounted`;
  return { volume: before, missing: { detail, isUnmounted: true } };
}

/** A running server removes directories itself, and may never have had this one. Only a directory that was replaced counts then. */
function absent({ isRunning }: Inspection, now: Volume, before: Volume | undefined): VolumeFinding {
  if (isRunning && (before === undefined || before.identity === now.identity)) return { volume: before };
  const why = now.identity === '' ? 'the directory does not exist' : 'the directory has no files of this cluster';
  return { volume: before, missing: { detail: `${titleOf(now)} is missing: ${why}`, isUnmounted: false } };
}

async function volumeAt(name: string, path: string): Promise<Volume> {
  return { name, path, mountPoint: await mountPointOf(path), identity: await identityOf(path), isEmpty: false };
}

async function inspectWal(inspection: Inspection): Promise<VolumeFinding> {
  const { place, recorded } = inspection;
  const link = join(place.dataDir, WAL);
  const entry = await unlessAbsent(lstat(link));
  const isLink = entry?.isSymbolicLink() === true;
  const path = isLink ? await targetOf(link) : link;
  const before = recorded.find((each) => each.name === WAL && each.path === path);
  const isOwnVolume = isLink || (entry !== undefined && entry.dev !== (await stat(place.dataDir)).dev);
  if (!isOwnVolume && before === undefined) return {};
  const now = await volumeAt(WAL, path);
  const isPresent = now.identity !== '' && (await looksLikeWal(place, path));
  return unmounted(place, before, now.mountPoint) ?? (isPresent ? { volume: now } : absent(inspection, now, before));
}

/** A backup that has never been started may come without any WAL. */
async function looksLikeWal({ dataDir }: VolumePlace, path: string): Promise<boolean> {
  for (const sign of [join(path, 'archive_status'), join(dataDir, 'backup_label')])
    if ((await unlessAbsent(stat(sign))) !== undefined) return true;
  return hasEntry(path, /^[0-9A-F]{24}$/);
}

async function inspectTablespace(inspection: Inspection, oid: string): Promise<VolumeFinding> {
  const { place, recorded } = inspection;
  const link = join(place.dataDir, 'pg_tblspc', oid);
  const path = await unlessAbsent(targetOf(link));
  if (path === undefined) return {};
  const before = recorded.find((each) => each.name === oid && each.path === path);
  const now = await volumeAt(oid, path);
  const bare = unmounted(place, before, now.mountPoint);
  const directory = bare === undefined ? await versionDirectory(place, path) : undefined;
  if (directory !== undefined) return { volume: { ...now, isEmpty: !(await hasRelations(directory)) } };
  if (!inspection.isRunning && (await wasInterrupted(inspection, now, before)))
    return { volume: { ...now, isEmpty: true } };
  return bare ?? absent(inspection, now, before);
}

/** A crash in CREATE TABLESPACE or DROP TABLESPACE can leave the link without its directory, although no data is missing. */
async function wasInterrupted(
  { place, changeOf }: Inspection,
  now: Volume,
  before: Volume | undefined,
): Promise<boolean> {
  const isSameDirectory = now.identity !== '' && now.identity === (before ?? now).identity;
  if (isSameDirectory && before?.isEmpty === true) return true;
  const change = await changeOf(now.name);
  if (change !== undefined) return change === 'dropped' || isSameDirectory;
  return isSameDirectory && before === undefined && (await isNewerThanCheckpoint(place, now.name));
}

/** The link is made before the WAL record. A server that has shut down, or a backup, has no postmaster.pid. */
async function isNewerThanCheckpoint({ dataDir }: VolumePlace, oid: string): Promise<boolean> {
  if ((await unlessAbsent(stat(join(dataDir, 'postmaster.pid')))) === undefined) return false;
  const link = await lstat(join(dataDir, 'pg_tblspc', oid));
  return link.mtimeMs > (await stat(join(dataDir, 'global/pg_control'))).ctimeMs;
}

async function versionDirectory({ dataDir }: VolumePlace, path: string): Promise<string | undefined> {
  const major = (await readFile(join(dataDir, 'PG_VERSION'), 'utf8')).trim();
  const name = (await unlessAbsent(readdir(path)))?.find((each) => /^PG_(\d+)_\d+$/.exec(each)?.[1] === major);
  return name && join(path, name);
}

async function hasRelations(directory: string): Promise<boolean> {
  for (const database of (await unlessAbsent(readdir(directory))) ?? [])
    if (await hasEntry(join(directory, database), /^\d/)) return true;
  return false;
}

async function hasEntry(path: string, pattern: RegExp): Promise<boolean> {
  for await (const { name } of (await unlessAbsent(opendir(path))) ?? []) if (pattern.test(name)) return true;
  return false;
}
