// Exchanges the member's data with a parked copy, by renames only. The data directory leaves first and arrives last, so that
// at any moment it is complete or missing.
import { rename, rmdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { directoryVersion, isEmptyDirectory } from '../../postgres/access/data/data-directory.ts';
import { relink } from '../../postgres/access/data/linked-directories.ts';
import { ensureDirectory, exists, type FileOwner, syncDirectory } from '../../system/write-file.ts';
import {
  beforeUpgradeLabel,
  homeOf,
  type Link,
  linksIn,
  parked,
  parkedTablespace,
  versionDirectoryIn,
  walHomeOf,
} from './places.ts';

/** A rename, or with `link` a change of that link's target. */
export interface Move {
  readonly from: string;
  readonly to: string;
  readonly link?: string;
}

export interface Exchange {
  readonly dataDir: string;
  readonly incomingLabel: string;
  readonly keptLabel: string;
  /** Of the member's data. */
  readonly majorVersion: number;
}

export async function planExchange({ dataDir, incomingLabel, keptLabel, majorVersion }: Exchange): Promise<Move[]> {
  const incoming = parked(dataDir, incomingLabel);
  const kept = parked(dataDir, keptLabel);
  const moves: Move[] = (await isEmptyDirectory(dataDir)) ? [] : [{ from: dataDir, to: kept }];
  const walHome = await walHomeOf(dataDir);
  for (const link of (await linksIn(dataDir)).filter(({ name }) => name !== 'pg_wal' || walHome !== undefined)) {
    const to = (link.name === 'pg_wal' ? parked : parkedTablespace)(link.target, keptLabel);
    moves.push(...(await movesOf(link, to, kept, majorVersion)));
  }
  const incomingMajor = (await directoryVersion(incoming)) ?? majorVersion;
  moves.push(...(await staleMoves(dataDir, beforeUpgradeLabel(majorVersion), incomingMajor)));
  for (const link of await linksIn(incoming)) {
    const home = homeOf(link, incomingLabel);
    const arrival = home === undefined ? [] : await movesOf(link, home, incoming, incomingMajor);
    // Another cluster on this host may be using the place. The part then stays where it is.
    const place = arrival[0]?.to ?? '';
    if (moves.some(({ from }) => from === place) || !(await exists(place))) moves.push(...arrival);
  }
  return [...moves, { from: incoming, to: dataDir }];
}

/** Until an upgrade is finished, its old files occupy the old version's place in each tablespace. */
async function staleMoves(dataDir: string, label: string, majorVersion: number): Promise<Move[]> {
  const stale = parked(dataDir, label);
  if ((await directoryVersion(stale)) !== majorVersion) return [];
  const links = (await linksIn(stale)).filter((link) => link.name !== 'pg_wal' && homeOf(link, label) === undefined);
  const moves = links.map((link) => movesOf(link, parkedTablespace(link.target, label), stale, majorVersion));
  return (await Promise.all(moves)).flat();
}

async function movesOf({ name, target }: Link, to: string, dir: string, majorVersion: number): Promise<Move[]> {
  const part = name === 'pg_wal' ? '' : await versionDirectoryIn(target, majorVersion);
  if (part === undefined || !(await exists(target))) return [];
  return [
    { from: join(target, part), to: join(to, part) },
    { from: target, to, link: join(dir, name) },
  ];
}

/** May be repeated after an interruption. */
export async function applyMove({ from, to, link }: Move, owner: FileOwner | undefined): Promise<void> {
  if (link !== undefined) {
    await relink(link, to);
    return syncDirectory(dirname(link));
  }
  if (!(await exists(from)) && (await exists(to))) return;
  await ensureDirectory(dirname(to), owner);
  // Fails instead of replacing a directory that has entries.
  await rename(from, to);
  for (const dir of new Set([dirname(from), dirname(to)])) await syncDirectory(dir);
  if (/\/kornak\.[^/]+$/.test(dirname(from))) await rmdir(dirname(from)).catch(() => undefined);
}

/** Reverts a move that may or may not have been applied. */
export async function revertMove({ from, to, link }: Move, owner: FileOwner | undefined): Promise<void> {
  if (link === undefined && !(await isEmptyDirectory(from))) return;
  await applyMove({ from: to, to: from, ...(link !== undefined && { link }) }, owner);
}
