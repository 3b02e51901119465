// Remembers where the WAL and the tablespaces were last seen. A bare mount point looks like any other empty directory.
import { realpath, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { recordFromJson, recordsField, textField } from '../../../core/layout/fields.ts';
import { ensureDirectory, readIfPresent, writeFileIfChanged } from '../../../system/write-file.ts';
import type { PostgresOptions } from '../../access/base/options.ts';

const VERSION = 1;

export type VolumePlace = Pick<PostgresOptions, 'dataDir' | 'stateDir' | 'runAs'>;

export interface Volume {
  /** `pg_wal`, or the OID of a tablespace. */
  readonly name: string;
  readonly path: string;
  readonly mountPoint: string;
  /** Distinguishes directories that appear at one path. Empty if there is none. */
  readonly identity: string;
  /** It is a tablespace without any relation. */
  readonly isEmpty: boolean;
}

export function recordPath({ stateDir }: VolumePlace): string {
  return join(stateDir, 'volumes.json');
}

/** Empty if the file is missing, damaged or of another version. */
export async function readVolumes(place: VolumePlace): Promise<readonly Volume[]> {
  const record = recordFromJson((await readIfPresent(recordPath(place))) ?? '{}');
  if (record?.['version'] !== VERSION) return [];
  return recordsField(record, 'volumes').map((each) => ({
    name: textField(each, 'name') ?? '',
    path: textField(each, 'path') ?? '/',
    mountPoint: textField(each, 'mountPoint') ?? '/',
    identity: textField(each, 'identity') ?? '',
    isEmpty: each['isEmpty'] === true,
  }));
}

export async function writeVolumes(place: VolumePlace, volumes: readonly Volume[]): Promise<void> {
  await ensureDirectory(place.stateDir, place.runAs);
  const file = { path: recordPath(place), mode: 0o600, owner: place.runAs };
  await writeFileIfChanged(file, JSON.stringify({ version: VERSION, volumes }));
}

/** Compares devices, because the bind mounts of a systemd sandbox make even a bare directory appear in the mount table. */
export async function mountPointOf(path: string): Promise<string> {
  let top = await unlessAbsent(realpath(path));
  if (top === undefined) return mountPointOf(dirname(path));
  const { dev } = await stat(top);
  while (top !== '/' && (await stat(dirname(top))).dev === dev) top = dirname(top);
  return top;
}

/** Device numbers can change at a reboot, so they are no part of it. */
export async function identityOf(path: string): Promise<string> {
  const found = await unlessAbsent(stat(path, { bigint: true }));
  return found === undefined ? '' : `${found.ino} ${found.birthtimeNs}`;
}

/** Undefined if the file does not exist. Any other error proves nothing, and is thrown. */
export function unlessAbsent<T>(call: Promise<T>): Promise<T | undefined> {
  return call.catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return undefined;
    throw error;
  });
}
