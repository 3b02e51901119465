// What takes the space on a member's disks. Tables, WAL and copies are measured only while a disk is filling.
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { bytesOn, type TemporaryFiles, temporaryFiles } from '../../../postgres/observe/storage/temporary-files.ts';
import { deadlineIn } from '../../../system/deadline.ts';
import { diskUsage } from '../../../system/disk-space.ts';
import { PROCESS_CLOCK } from '../../../system/process-clock.ts';
import { INSPECT_LABEL, parked, TABLES_LABEL } from '../../copies/places.ts';
import { readReserve } from '../../disk/reserve-file.ts';
import { reservePlaces } from '../../disk/reserve-places.ts';
import type { LocalMember } from '../../feature.ts';
import { selectRows } from '../../query.ts';
import { usedPercent } from '../thresholds.ts';
import { fromDisk } from './from-disk.ts';
import { largestTables } from './largest-tables.ts';
import type { DiskFacts, SpaceUser } from './member-facts.ts';
import { setAsideCopies } from './set-aside.ts';

type Server = Pick<LocalMember, 'dataDir' | 'stateDir' | 'sql'>;
type Found = SpaceUser & { readonly device: number };

/** Below the alert's default threshold, so that its first notification has the result. */
const FILLING_PERCENT = 70;
/** A measurement is repeated after this time, or once the usage has changed by this much. */
const STALE = { ms: 600_000, percent: 2 };
const MEASURE_MS = 120_000;
const SQL_MS = 1_000;
const SESSION = `
  select pid, concat_ws(', ', 'user ' || usename, 'database ' || datname, 'application ' || nullif(application_name, '')) as text
  from pg_stat_activity where pid = (select coalesce((to_json(a) ->> 'leader_pid')::int, pid) from pg_stat_activity a where pid = $1)`;

let last: { readonly atMs: number; readonly percents: readonly number[]; readonly found: readonly Found[] } | undefined;

/** Adds `usage` to each disk. A measurement that takes long continues, and serves a later call. Never rejects. */
export async function withUsage(server: Server, disks: readonly DiskFacts[]): Promise<readonly DiskFacts[]> {
  const percents = disks.map(usedPercent);
  const isFilling = percents.some((percent) => percent >= FILLING_PERCENT);
  const [current] = await Promise.all([
    fromDisk('current usage', () => currentUsage(server, disks)),
    isFilling && isStale(percents) ? fromDisk('lasting usage', () => measure(server, percents)) : undefined,
  ]);
  if (current === undefined) return disks;
  const all = [...current.found, ...(isFilling ? (last?.found ?? []) : [])].toSorted((a, b) => b.bytes - a.bytes);
  return disks.map((disk) => ({
    ...disk,
    usage: all.flatMap(({ device, ...user }) => (device === current.devices.get(disk.path) ? user : [])),
  }));
}

function isStale(percents: readonly number[]): boolean {
  if (last === undefined || PROCESS_CLOCK.bootMs() - last.atMs > STALE.ms) return true;
  return percents.some((percent, index) => Math.abs(percent - (last?.percents[index] ?? 0)) >= STALE.percent);
}

async function currentUsage(
  server: Server,
  disks: readonly DiskFacts[],
): Promise<{ readonly found: readonly Found[]; readonly devices: ReadonlyMap<string, number> }> {
  const devices = new Map<string, number>();
  const files = await temporaryFiles(server.dataDir);
  const found: Found[] = [];
  for (const { device, bytes } of await reservesOf(server))
    found.push({ device, kind: 'reserve', name: 'the reserve', bytes });
  for (const disk of disks) {
    const { dev: device } = await stat(disk.path);
    devices.set(disk.path, device);
    const largest = files.find((each) => each.device === device);
    const bytes = bytesOn(device, files);
    if (largest === undefined) continue;
    const owner = usedPercent(disk) >= FILLING_PERCENT ? await ownerOf(server, largest) : undefined;
    found.push({ device, kind: 'temporary', name: 'temporary files', bytes, ...owner });
  }
  return { found, devices };
}

/** A parallel worker's files count for its session. */
async function ownerOf(server: Server, files: TemporaryFiles): Promise<Pick<SpaceUser, 'name' | 'pid'> | undefined> {
  const [session] = await server
    .sql({ timeoutMs: SQL_MS }, (query) => selectRows<{ pid: number; text: string }>(query, SESSION, [files.pid]))
    .catch(() => []);
  return (
    session && { pid: session.pid, name: `temporary files, above all of session ${session.pid} (${session.text})` }
  );
}

async function reservesOf(server: Server): Promise<readonly { device: number; path: string; bytes: number }[]> {
  const reserves = [];
  for (const { device, path } of await reservePlaces(server)) {
    const file = await readReserve(path);
    if (file !== undefined) reserves.push({ device, path, bytes: file.bytes });
  }
  return reserves;
}

async function measure(server: Server, percents: readonly number[]): Promise<void> {
  const { dataDir, stateDir } = server;
  const deadline = deadlineIn(PROCESS_CLOCK, MEASURE_MS);
  const found = (await largestTables(server, deadline)).map((table): Found => ({ ...table, kind: 'table' }));
  const copies = (await setAsideCopies(server)) ?? [];
  const reserves = await reservesOf(server);
  const add = async (kind: SpaceUser['kind'], name: string, dir: string, known?: number): Promise<void> => {
    const inside = [...copies, ...reserves].filter(({ path }) => path.startsWith(`${dir}/`));
    const total = known ?? (await diskUsage(dir, deadline)) ?? 0;
    const bytes = inside.reduce((rest, each) => rest - (each.bytes ?? 0), total);
    if (bytes > 0) found.push({ device: (await stat(dir)).dev, kind, name, bytes });
  };
  await add('wal', 'WAL', join(dataDir, 'pg_wal'));
  for (const { path, bytes } of copies) await add('copy', `old data in ${path}`, path, bytes ?? undefined);
  await add('copy', 'the copy from "restore --inspect"', parked(dataDir, INSPECT_LABEL));
  await add('copy', 'the temporary copy of "restore --table"', parked(dataDir, TABLES_LABEL));
  await add('copy', `Kornak's files in ${stateDir}`, stateDir);
  last = { atMs: PROCESS_CLOCK.bootMs(), percents, found };
}
