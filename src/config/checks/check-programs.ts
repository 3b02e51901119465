import { execFile, type ExecFileException } from 'node:child_process';
import { realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { isSafeBinDir, readUpgradeFile } from '../../system/upgrade-file.ts';
import type { Observed } from './observed.ts';
import type { Environment } from '../sources/environment.ts';
import { dataDirectoryMajor, findBinDir, missingPrograms, PROGRAMS, REQUIRED_PROGRAMS } from './find-bin-dir.ts';
import type { LocalConfig } from '../local-config.ts';
import { asAccount } from '../../system/as-account.ts';
import { accountForNamedPrograms } from '../../system/named-programs.ts';

const VERSION_WAIT_MS = 5000;

/** Checks that PostgreSQL's programs exist and match the version of the data directory. */
export async function checkPrograms({ postgresql }: LocalConfig, env: Environment): Promise<readonly Observed[]> {
  const dataMajor = await dataDirectoryMajor(postgresql.dataDir);
  const found = await checkBinDir(postgresql, dataMajor, await findBinDir(postgresql, env));
  if (found.every(({ severity }) => severity !== 'error')) return found;
  // A major upgrade does not edit bin_dir. The agent reports a file that it cannot read.
  const dataDir = await realpath(postgresql.dataDir).catch(() => postgresql.dataDir);
  const upgrade = await readUpgradeFile(dataDir).catch(() => undefined);
  const recorded = upgrade?.binDirs[dataMajor ?? upgrade.major];
  return recorded === undefined || !isSafeBinDir(recorded) ? found : checkBinDir(postgresql, dataMajor, recorded);
}

async function checkBinDir(
  postgresql: LocalConfig['postgresql'],
  dataMajor: string | undefined,
  binDir: string | undefined,
): Promise<readonly Observed[]> {
  const at = { path: ['postgresql', 'bin_dir'], value: postgresql.binDir, kind: 'unusableProgram' } as const;
  if (binDir === undefined) {
    return [{ ...at, reason: 'PostgreSQL is not installed', remedy: installHint(dataMajor), severity: 'error' }];
  }
  const names: Readonly<Record<string, string>> = postgresql.binNames;
  const missing = await missingPrograms(
    binDir,
    REQUIRED_PROGRAMS.map((name) => names[name] ?? name),
  );
  if (missing.length > 0) {
    const major = dataMajor ?? /\/(?:postgresql\/|pgsql-)([0-9]+)(?:\/|$)/.exec(binDir)?.[1];
    const reason = `${binDir} lacks ${missing.join(', ')}`;
    return [{ ...at, reason, remedy: installHint(major, missing), severity: 'error' }];
  }
  const optional = (await missingPrograms(binDir, [postgresql.binNames.pg_rewind])).map((name): Observed => ({
    ...at,
    reason: `${binDir} lacks ${name}, so this member cannot be rewound`,
    severity: 'warning',
  }));
  return [...optional, ...(dataMajor === undefined ? [] : await compareVersions(postgresql, dataMajor, binDir))];
}

function installHint(major: string | undefined, programs: readonly string[] = ['postgres']): string {
  const names = programs.map((program) =>
    (PROGRAMS[program] ?? 'postgresql-N').replace('-N', major === undefined ? '' : `-${major}`),
  );
  return `apt-get install ${[...new Set(names)].join(' ')}, or set postgresql.bin_dir`;
}

async function compareVersions(
  { dataDir, binNames }: LocalConfig['postgresql'],
  dataMajor: string,
  binDir: string,
): Promise<readonly Observed[]> {
  const at = { path: ['postgresql', 'data_dir'], value: dataDir, kind: 'versionMismatch' } as const;
  const binMajor = await postgresMajor(join(binDir, binNames.postgres));
  if (typeof binMajor !== 'string') {
    // systemd does not restart an agent that has refused its configuration, so a slow boot must not look like a mistake.
    const severity = binMajor.isSlow ? 'warning' : 'error';
    const reason = `cannot determine the PostgreSQL version: postgres --version ${binMajor.isSlow ? 'timed out' : 'failed'}`;
    return [{ kind: 'unusableProgram', path: ['postgresql', 'bin_dir'], value: binDir, reason, severity }];
  }
  if (binMajor === dataMajor) return [];
  const reason = `was created by PostgreSQL ${dataMajor}, but the programs are version ${binMajor}`;
  return [{ ...at, reason, remedy: installHint(dataMajor), severity: 'error' }];
}

async function postgresMajor(program: string): Promise<string | { readonly isSlow: boolean }> {
  try {
    const [command, args] = asAccount(accountForNamedPrograms(), program, ['--version']);
    const { stdout } = await promisify(execFile)(command, args, { timeout: VERSION_WAIT_MS });
    return / ([0-9]+)/.exec(stdout)?.[1] ?? { isSlow: false };
  } catch (error) {
    return { isSlow: (error as ExecFileException).killed === true };
  }
}
