// The directory for the demo's data, outside the checkout. A directory belongs to the demo if it contains the demo's record. Any other
// non-empty directory is left alone.
import {
  chmodSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { codeOf } from '../core/basics/thrown.ts';
import { DEMO_FILE, type DemoRecord } from './demo-record.ts';
import { isAlive } from '../system/process-table.ts';
import { DEMO_ERRORS } from '../errors/demo.ts';
import { StartError } from '../local/start-error.ts';

export interface StateDirectory {
  /** With symbolic links resolved, to match the working directories that the kernel reports. */
  readonly path: string;
  /** The record of an earlier demo, if there is one. */
  readonly left: DemoRecord | undefined;
  /** The directory existed before this run, so it is not deleted. */
  readonly existed: boolean;
}

const RECORD_NAME = 'demo.json';
const DEFAULTS_MAX = 20;

export function openStateDirectory(requested: string | undefined): StateDirectory {
  return requested === undefined ? openDefault() : openGiven(resolve(requested));
}

export function writeRecord(dir: string, record: DemoRecord): void {
  const path = join(dir, RECORD_NAME);
  writeFileSync(`${path}.new`, DEMO_FILE.text(record), { mode: 0o600 });
  renameSync(`${path}.new`, path);
}

export function emptyStateDirectory(dir: string): void {
  for (const name of readdirSync(dir)) rmSync(join(dir, name), { recursive: true, force: true });
}

/** Can take seconds on a file system that discards blocks on delete. */
export function removeStateDirectory(dir: string): Promise<void> {
  return rm(dir, { recursive: true, force: true });
}

function openGiven(dir: string): StateDirectory {
  const existed = existsSync(dir);
  if (!existed) createOwn(dir);
  const path = realpathSync(dir);
  const left = readRecord(path);
  if (left === undefined && readdirSync(path).length > 0) {
    throw new StartError(DEMO_ERRORS.directoryNotEmpty({ dir }));
  }
  if (left !== undefined && isAlive(left.demo))
    throw new StartError(DEMO_ERRORS.directoryInUse({ dir, pid: left.demo.pid }));
  return { path, left, existed };
}

/** Resumes a kept directory, and skips one that is in use. The names are predictable, so directories of other users are skipped too. */
function openDefault(): StateDirectory {
  const uid = process.getuid?.() ?? 0;
  for (let number = 1; number <= DEFAULTS_MAX; number += 1) {
    const dir = join(tmpdir(), number === 1 ? `kornak-demo-${uid}` : `kornak-demo-${uid}-${number}`);
    if (createOwn(dir)) return { path: realpathSync(dir), left: undefined, existed: false };
    const left = isOwn(dir, uid) ? readRecord(dir) : undefined;
    if (left !== undefined && !isAlive(left.demo)) return { path: realpathSync(dir), left, existed: left.kept };
  }
  throw new StartError(DEMO_ERRORS.noFreeDirectory({ dir: tmpdir() }));
}

function createOwn(dir: string): boolean {
  try {
    mkdirSync(dir);
    // PostgreSQL's account must be able to enter, regardless of the umask.
    chmodSync(dir, 0o755);
    return true;
  } catch (error) {
    const detail = codeOf(error) ?? String(error);
    if (detail === 'EEXIST') return false;
    throw new StartError(DEMO_ERRORS.cannotCreateDirectory({ dir, detail }), { cause: error });
  }
}

function isOwn(dir: string, uid: number): boolean {
  const found = lstatSync(dir);
  return found.isDirectory() && found.uid === uid;
}

function readRecord(dir: string): DemoRecord | undefined {
  const path = join(dir, RECORD_NAME);
  return existsSync(path) ? DEMO_FILE.parse(readFileSync(path, 'utf8')) : undefined;
}
