// DATA_DIR.upgrade.json, in which a major upgrade tells the agent which programs to run and when to leave the data alone.
// It is beside the data directory, because that directory is renamed, and the state directory may be on another disk.
import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { countField, textField } from '../core/layout/fields.ts';
import { isRecord, type JsonRecord } from '../core/basics/json-record.ts';
import type { UpgradeHold } from '../core/model/local-postgres.ts';
import { AGENT_ERRORS } from '../errors/agent.ts';
import { storedFile } from './stored-file.ts';
import type { FileOwner } from './write-file.ts';

/** `to` replaces `postgresql.config_dir` as long as that names `from`. */
export interface ConfigMove {
  readonly from: string;
  readonly to: string;
}

export interface UpgradeFile {
  /** The cluster's major version, with which an empty data directory is cloned. */
  readonly major: number;
  /** By major version. */
  readonly binDirs: Readonly<Record<string, string>>;
  /** Only recorded before the new version first starts, because a running server cannot change the paths of its files. */
  readonly configMovedFrom?: string | undefined;
  readonly hold?: UpgradeHold | undefined;
  /** Only the upgrade feature reads it. */
  readonly journal?: unknown;
}

const FILE = storedFile({ version: 1, schema: decode, ifUnreadable: AGENT_ERRORS.unreadableUpgradeFile });

function pathOf(dataDir: string): string {
  return `${dataDir}.upgrade.json`;
}

/** Where a configuration goes when it leaves Debian's directory of the old version. */
export function ownConfigDir(dataDir: string): string {
  return `${dataDir}.pgconf`;
}

export function configMoveOf(dataDir: string, file: UpgradeFile | undefined): ConfigMove | undefined {
  return file?.configMovedFrom === undefined ? undefined : { from: file.configMovedFrom, to: ownConfigDir(dataDir) };
}

/** The path that leads to the same contents after the move. A relative one starts in the subdirectory `below`. */
export function movedPath({ from, to }: ConfigMove, path: string, below = ''): string {
  const before = resolve(from, below, path);
  const after = `${before}/`.startsWith(`${from}/`) ? to + before.slice(from.length) : before;
  return resolve(to, below, path) === after ? path : after;
}

/** `dataDir` has no symbolic links. Throws Refusal if the file is invalid, because it may have had a hold. */
export function readUpgradeFile(dataDir: string): Promise<UpgradeFile | undefined> {
  return FILE.read(pathOf(dataDir));
}

function decode(record: JsonRecord): UpgradeFile | undefined {
  const major = countField(record, 'major');
  const dirs = record['binDirs'];
  const hold = textField(record, 'hold');
  if (major === undefined || !isRecord(dirs)) return undefined;
  return {
    major,
    binDirs: Object.fromEntries(Object.entries(dirs).map(([version, dir]) => [version, String(dir)])),
    hold: hold === undefined || hold === 'kept' ? hold : 'upgrading',
    configMovedFrom: textField(record, 'configMovedFrom'),
    journal: record['journal'],
  };
}

export function writeUpgradeFile(dataDir: string, owner: FileOwner | undefined, file: UpgradeFile): Promise<void> {
  return FILE.write(pathOf(dataDir), file, owner);
}

/**
 * For a directory of programs that the member's configuration does not name. An agent that is root runs some of them as root, and the
 * PostgreSQL account can write this file, so only root may be able to change them.
 */
export function isSafeBinDir(dir: string): boolean {
  if (process.getuid?.() !== 0) return true;
  const parts = dir.split('/');
  return parts.every((_, index) => {
    try {
      const { uid, mode } = statSync(`${parts.slice(0, index + 1).join('/')}/`);
      return uid === 0 && (mode & 0o002) === 0;
    } catch {
      return false;
    }
  });
}
