import { readdir } from 'node:fs/promises';
import type { Environment } from '../sources/environment.ts';
import { checkAddresses } from './check-addresses.ts';
import { checkCommands } from './check-commands.ts';
import { checkFiles } from './check-files.ts';
import { checkPrograms } from './check-programs.ts';
import { dataDirectoryMajor } from './find-bin-dir.ts';
import { errorCode, type Observed } from './observed.ts';
import { type Finding, finding, type Location, type Path } from '../finding.ts';
import type { LocalConfig } from '../local-config.ts';

/** What the agent's marker of unfinished work says. */
export interface UnfinishedMark {
  /** The agent was filling a data directory, which may therefore lack any file. */
  readonly mayLackFiles: boolean;
  /** That directory's path, if the configured directory is another one. */
  readonly otherDirectory: string | undefined;
  readonly stateDir: string;
}

export interface CheckOptions {
  readonly env: Environment;
  /** Report unreachable addresses, files and programs as errors instead of warnings. */
  readonly isStrict: boolean;
  /** Do not check whether the ports are free. */
  readonly ignoresPorts: boolean;
  readonly mark?: UnfinishedMark | undefined;
  readonly place: (path: Path) => Location | undefined;
}

/** Checks the configuration against this host. Changes nothing. */
export async function checkEnvironment(config: LocalConfig, options: CheckOptions): Promise<readonly Finding[]> {
  const observed = await Promise.all([
    checkDataDirectory(config, options),
    checkPrograms(config, options.env),
    checkCommands(config, options.env),
    checkFiles(config),
    checkAddresses(config, options),
  ]);
  return observed.flat().map(({ severity, ...details }) => {
    const settled = severity === 'unreachable' ? (options.isStrict ? 'error' : 'warning') : severity;
    return finding({ ...details, location: options.place(details.path), severity: settled });
  });
}

/** A data directory that has only hidden files and lost+found counts as empty. */
function isContent(name: string): boolean {
  return !name.startsWith('.') && name !== 'lost+found';
}

async function checkDataDirectory({ postgresql }: LocalConfig, { mark }: CheckOptions): Promise<readonly Observed[]> {
  const { dataDir } = postgresql;
  const at = { path: ['postgresql', 'data_dir'], value: dataDir, kind: 'unusableDataDirectory' } as const;
  try {
    const names = (await readdir(dataDir)).filter(isContent);
    if (names.length === 0) return [];
    if (mark?.otherDirectory !== undefined) {
      const reason = `is not empty, and is not the directory that was at ${mark.otherDirectory} when the agent's unfinished work began`;
      const remedy = `if this path, or a mount or link on it, is a mistake, correct that; otherwise move its files elsewhere; if they are a complete copy that did not come from that work, keep them and remove ${mark.stateDir}/unfinished`;
      return [{ ...at, reason, remedy, severity: 'error' }];
    }
    if (mark?.mayLackFiles === true || (await dataDirectoryMajor(dataDir)) !== undefined) return [];
    const remedy = 'choose an empty directory, or move its contents elsewhere';
    return [{ ...at, reason: 'is not empty and is not a PostgreSQL data directory', remedy, severity: 'error' }];
  } catch (thrown) {
    const code = errorCode(thrown);
    if (code === 'ENOENT') return [];
    if (code === 'ENOTDIR') return [{ ...at, reason: 'is not a directory', severity: 'error' }];
    return [{ ...at, reason: `cannot be read by this user (${code})`, severity: 'unreachable' }];
  }
}
