// Root must not run a program that the account postgres has chosen. If postgres can change this process's configuration, the programs
// that it names run as postgres.
import { execFileSync } from 'node:child_process';
import { lstatSync, readdirSync, readlinkSync, realpathSync, type Stats, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import type { SystemAccount } from './as-account.ts';
import { CONFIG_PATHS } from './config-paths.ts';
import { lookUpAccount } from './system-account.ts';

const STICKY = 0o1000;
/** The number of /dev/null on Linux. Anyone may write to it, but it stays empty. */
const NULL_DEVICE = 0x1_03;
const LINKS_MAX = 40;
const LOOKUP = { encoding: 'utf8', timeout: 5_000 } as const;

/** Each path is checked once, because a disk may hang later. */
const checked = new Map<string, SystemAccount | undefined>();

/** The account for a program that the configuration names. Undefined for this process's own. */
export function accountForNamedPrograms(): SystemAccount | undefined {
  for (const path of CONFIG_PATHS) if (!checked.has(path)) checked.set(path, postgresIfItControls(path));
  return [...checked.values()].find((account) => account !== undefined);
}

/** The account postgres, if this process is root and postgres can change what it reads at `path`. */
export function postgresIfItControls(path: string): SystemAccount | undefined {
  if (process.getuid?.() !== 0 || process.platform !== 'linux') return undefined;
  const names = statSync(path, { throwIfNoEntry: false })?.isDirectory() === true ? readdirSync(path) : undefined;
  const files = (names ?? []).filter((name) => /\.ya?ml$/.test(name)).map((name) => join(path, name));
  const entries = [path, ...files].flatMap((each) => entriesOnTheWay(resolve(each)));
  // In a sticky directory, others can only add entries. That matters only if all its files are read.
  const isShared = (entry: Stats, bits: number): boolean =>
    !entry.isSymbolicLink() &&
    entry.rdev !== NULL_DEVICE &&
    (entry.mode & bits) !== 0 &&
    ((entry.mode & STICKY) === 0 || entry.ino === statSync(path, { throwIfNoEntry: false })?.ino);
  if (entries.every((entry) => entry.uid === 0 && !isShared(entry, 0o022))) return undefined;
  const account = lookUpAccount('postgres');
  if (account === undefined) return undefined;
  const groups = execFileSync('id', ['-G', account.user], LOOKUP).trim().split(' ').map(Number);
  const canChange = (entry: Stats): boolean =>
    entry.uid === account.uid || isShared(entry, groups.includes(entry.gid) ? 0o022 : 0o002);
  return entries.some(canChange) ? account : undefined;
}

/** The file, the directories above it, and the same for the target of each link among them. */
function entriesOnTheWay(path: string, links = 0): readonly Stats[] {
  const entry = lstatSync(path, { throwIfNoEntry: false });
  const above = dirname(path) === path ? [] : entriesOnTheWay(dirname(path), links);
  if (entry === undefined) return above;
  if (!entry.isSymbolicLink() || links === LINKS_MAX) return [entry, ...above];
  return [entry, ...above, ...entriesOnTheWay(resolve(realpathSync(dirname(path)), readlinkSync(path)), links + 1)];
}
