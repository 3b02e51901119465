// Where a member keeps its reserves: one file on each file system with data, WAL or etcd.
import { realpath, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isWritable } from '../../postgres/access/data/relocate.ts';
import { linksIn, parked } from '../copies/places.ts';

export interface Directories {
  readonly dataDir: string;
  readonly stateDir: string;
  /** The StateDirectory of the agent's unit. It stands in for etcd's directory beside it, which the agent may not enter. */
  readonly serviceDir?: string | undefined;
}

export interface ReservePlace {
  readonly path: string;
  readonly device: number;
  /** `none` if its file system needs no reserve, or has a better place. */
  readonly use: 'postgres' | 'etcd' | 'none';
}

const NAME = 'disk-reserve';
/** Base backups, pg_rewind and pgBackRest skip files with this prefix. */
const SKIPPED_NAME = `pgsql_tmp.${NAME}`;
const ETCD_DIRS = ['/var/lib/kornak-etcd', '/var/lib/etcd'];

/** Every place that may have a reserve. Those outside the data are preferred, because a repair replaces the data. */
export async function reservePlaces({
  dataDir,
  stateDir,
  serviceDir = process.env['STATE_DIRECTORY']?.split(':')[0],
}: Directories): Promise<readonly ReservePlace[]> {
  const linked = (await linksIn(dataDir)).map(({ target }) => target);
  const homes = [await realpath(dataDir).catch(() => dataDir), ...linked];
  const needs = new Map<number | undefined, ReservePlace['use']>();
  if (serviceDir !== undefined) for (const dir of ETCD_DIRS) needs.set(await deviceOf(dir), 'etcd');
  for (const dir of [...homes, join(dataDir, 'pg_wal')]) needs.set(await deviceOf(dir), 'postgres');
  const paths = new Set([
    ...[stateDir, serviceDir ?? stateDir].map((dir) => join(dir, NAME)),
    ...homes.map((home) => parked(home, NAME)),
    ...['pg_stat_tmp', 'pg_wal/archive_status'].map((dir) => join(dataDir, dir, SKIPPED_NAME)),
  ]);
  const places: ReservePlace[] = [];
  for (const path of paths) {
    const device = await deviceOf(dirname(path));
    if (device === undefined || !(await isWritable(dirname(path)))) continue;
    places.push({ path, device, use: needs.get(device) ?? 'none' });
    needs.delete(device);
  }
  return places;
}

async function deviceOf(dir: string): Promise<number | undefined> {
  return (await stat(dir).catch(() => undefined))?.dev;
}
