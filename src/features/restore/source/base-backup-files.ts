// Reads the description of a backup that pg_basebackup wrote, in tar or plain format.
import { createReadStream } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { lsnFromText } from '../../../core/model/lsn.ts';
import { linksOf } from '../../../postgres/access/data/linked-directories.ts';
import { sizeUpTo } from '../../../postgres/access/data/relocate.ts';
import { programFailure } from '../../../system/run-program.ts';
import { exists, readIfPresent } from '../../../system/write-file.ts';
import { hasSucceeded, type Instance, runAsPostgres } from '../../copies/instance.ts';
import type { CatalogBackup, Tablespace } from '../plan/catalog.ts';

const ARCHIVE = /^(base|pg_wal|\d+)\.tar(\.gz|\.zst|\.lz4)?$/;
const READ_MS = 30_000;

/** The tar files by what they hold: `base`, `pg_wal` or a tablespace's OID. Empty for the plain format. */
export async function tarFilesIn(dir: string): Promise<ReadonlyMap<string, string>> {
  const names = await readdir(dir);
  return new Map(names.flatMap((name) => (ARCHIVE.test(name) ? [[name.split('.')[0] ?? '', join(dir, name)]] : [])));
}

/** tar recognizes the other formats by itself. */
export function tarArguments(file: string): readonly string[] {
  return ['--extract', `--file=${file}`, ...(file.endsWith('.lz4') ? ['--use-compress-program=lz4'] : [])];
}

/** Throws an Error that says what is wrong with the directory. */
export async function describeBaseBackup(local: Instance, dir: string): Promise<CatalogBackup> {
  const tarFiles = await tarFilesIn(dir);
  const base = tarFiles.get('base');
  const label = base === undefined ? await plainLabel(dir) : await fileInTar(local, base, 'backup_label');
  const { startLsn, timeline } = startOf(label);
  const manifest = await readManifest(join(dir, 'backup_manifest'));
  return {
    label: dir,
    timeline,
    startLsn,
    stopLsn: lsnFromText(manifest?.endLsn ?? '') ?? startLsn,
    finishedMs: manifest?.modifiedMs ?? 0,
    bytes: manifest?.bytes ?? (await sizeUpTo([dir], Infinity)),
  };
}

function startOf(label: string): Pick<CatalogBackup, 'startLsn' | 'timeline'> {
  const startLsn = lsnFromText(/^START WAL LOCATION: (\S+)/m.exec(label)?.[1] ?? '');
  const timeline = Number(/^START TIMELINE: (\d+)/m.exec(label)?.[1]);
  if (startLsn === undefined || Number.isNaN(timeline)) throw new Error('its backup_label is not valid');
  if (/^INCREMENTAL FROM/m.test(label)) throw new Error('it is incremental; run pg_combinebackup first');
  return { startLsn, timeline };
}

async function plainLabel(dir: string): Promise<string> {
  const label = await readIfPresent(join(dir, 'backup_label'));
  if (label === undefined) throw new Error('it has neither base.tar.gz, base.tar nor backup_label');
  if ((await linksOf(dir)).length > 0) throw new Error('a plain backup with tablespaces or --waldir is not supported');
  return label;
}

/** Both files that are read this way come first in the archive. */
async function fileInTar(local: Instance, file: string, name: string): Promise<string> {
  const args = [...tarArguments(file), '--to-stdout', '--occurrence=1', name];
  const result = await runAsPostgres(local, { program: 'tar', args }, READ_MS);
  if (!hasSucceeded(result) && result.stdout === '') throw new Error(programFailure('tar', result));
  return result.stdout;
}

export async function baseBackupTablespaces(local: Instance, dir: string): Promise<readonly Tablespace[]> {
  const tarFiles = await tarFilesIn(dir);
  const base = tarFiles.get('base');
  if (base === undefined || ![...tarFiles.keys()].some((name) => /^\d/.test(name))) return [];
  const map = await fileInTar(local, base, 'tablespace_map');
  return [...map.matchAll(/^(\d+) (.+)$/gm)].map(([, oid = '', path = '']) => ({
    oid,
    path: path.replaceAll(/\\(.)/g, '$1'),
  }));
}

interface Manifest {
  bytes: number;
  /** The newest file time. The backup ended no earlier. */
  modifiedMs: number;
  endLsn: string | undefined;
}

/** pg_basebackup writes one file per line, so a large manifest need not fit in memory. PostgreSQL 12 writes none. */
async function readManifest(path: string): Promise<Manifest | undefined> {
  if (!(await exists(path)) || (await stat(path)).size === 0) return undefined;
  const manifest: Manifest = { bytes: 0, modifiedMs: 0, endLsn: undefined };
  for await (const line of createInterface({ input: createReadStream(path) })) {
    const [, size = '0', day, time] = /"Size": (\d+), "Last-Modified": "(\S+) (\S+) GMT"/.exec(line) ?? [];
    manifest.bytes += Number(size);
    if (day !== undefined) manifest.modifiedMs = Math.max(manifest.modifiedMs, Date.parse(`${day}T${time}Z`));
    manifest.endLsn ??= /"End-LSN": "(\S+)"/.exec(line)?.[1];
  }
  return manifest;
}
