import { createHash } from 'node:crypto';
import {
  accessSync,
  chownSync,
  constants,
  existsSync,
  lstatSync,
  mkdirSync,
  readlinkSync,
  realpathSync,
} from 'node:fs';
import { userInfo } from 'node:os';
import { basename, dirname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import { AGENT_ERRORS } from '../errors/agent.ts';
import { takeLock } from '../guard/exclusive-lock.ts';
import type { SystemAccount } from '../system/as-account.ts';
import { Refusal } from '../system/refusal.ts';

const LINKS_MAX = 8;
/** Short, because the state directory holds Unix sockets, whose paths are limited to 107 bytes. */
const HASH_CHARS = 12;

/** Resolves symbolic links, as the kernel does for working directories. The path does not have to exist. */
export function canonicalPath(path: string, linksLeft = LINKS_MAX): string {
  if (existsSync(path)) return realpathSync(path);
  const parent = dirname(path);
  if (parent === path) return path;
  const inParent = join(canonicalPath(parent), basename(path));
  const target = linksLeft === 0 ? undefined : attempt(() => readlinkSync(inParent));
  // The target of a linked data directory is missing until a replica method has created it.
  return target === undefined ? inParent : canonicalPath(resolve(dirname(inParent), target), linksLeft - 1);
}

/**
 * The default is beside the data directory. Where that is not writable, as below a parent that belongs to root, it is in
 * the user's state home. A directory that exists always wins, so that state is not lost when permissions change.
 */
export function chooseStateDir(configured: string, dataDir: string, env: Readonly<NodeJS.ProcessEnv>): string {
  if (configured !== `${dataDir}.kornak` || isWritable(configured)) return configured;
  const hash = createHash('sha256').update(dataDir).digest('hex').slice(0, HASH_CHARS);
  const homes = [env['HOME'], attempt(() => userInfo().homedir)].map((home) => home && join(home, '.local/state'));
  const fallbacks = [env['XDG_STATE_HOME'], ...homes]
    .filter((root): root is string => root !== undefined && isAbsolute(root))
    .map((root) => join(root, 'kornak', hash));
  const all = [configured, ...fallbacks];
  return all.find((path) => existsSync(path)) ?? all.find((path) => canCreate(path)) ?? configured;
}

export function canCreate(path: string): boolean {
  const parent = dirname(path);
  return attempt(() => lstatSync(parent)) === undefined ? canCreate(parent) : isWritable(parent);
}

function isWritable(path: string): boolean {
  return attempt(() => accessSync(path, constants.W_OK | constants.X_OK) ?? true) === true;
}

function attempt<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

/** Creates the state directory, owned by the account that PostgreSQL runs as. */
export function makeStateDir(stateDir: string, account: SystemAccount | undefined): void {
  let first: string | undefined;
  try {
    first = mkdirSync(stateDir, { recursive: true, mode: 0o700 });
  } catch (error) {
    throw new Refusal(AGENT_ERRORS.stateDirNotCreated({ stateDir, detail: String(error) }));
  }
  if (first === undefined || account === undefined) return;
  // That account also needs the newly created parents, to create the data directory in them.
  const below = relative(first, stateDir)
    .split(sep)
    .filter((part) => part !== '');
  for (let depth = 0; depth <= below.length; depth += 1) {
    chownSync(join(first, ...below.slice(0, depth)), account.uid, account.gid);
  }
}

const lockedDirs = new Set<string>();

/** Keeps a second agent out of the data directory. The lock is released when this process exits, for any reason. */
export function lockDataDir(stateDir: string, dataDir: string): void {
  if (lockedDirs.has(stateDir)) return;
  const lock = takeLock(join(stateDir, 'agent.lock'));
  if (lock.kind === 'taken') return void lockedDirs.add(stateDir);
  if (lock.kind === 'failed') throw new Refusal(AGENT_ERRORS.lockFailed({ dataDir, detail: lock.why }));
  throw new Refusal(AGENT_ERRORS.dataDirInUse({ pid: lock.byPid, dataDir }));
}
