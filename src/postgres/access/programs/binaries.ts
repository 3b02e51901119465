import { readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import type { Problem } from '../../../errors/problem.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { isExecutable, pathDirs } from '../../../system/executable.ts';
import { type PostgresOptions, programIn } from '../base/options.ts';
import { askProgram } from '../../../system/run-program.ts';
import { isSafeBinDir, readUpgradeFile } from '../../../system/upgrade-file.ts';
import { directoryVersion } from '../data/data-directory.ts';
import { withHint } from '../base/problems.ts';
import { accountForNamedPrograms } from '../../../system/named-programs.ts';

/** The required programs and their Debian packages (`N` is the major version). */
const TOOLS: Readonly<Record<string, string>> = {
  postgres: 'postgresql-N',
  initdb: 'postgresql-N',
  pg_controldata: 'postgresql-N',
  pg_rewind: 'postgresql-N',
  pg_waldump: 'postgresql-N',
  pg_basebackup: 'postgresql-client-N',
};

export interface Binaries {
  readonly dir: string;
  /** 15 for PostgreSQL 15. */
  readonly majorVersion: number;
}

export type BinariesFound =
  | { readonly kind: 'found'; readonly binaries: Binaries }
  | { readonly kind: 'missing'; readonly why: string; readonly problem: Problem };

/**
 * Finds PostgreSQL's programs: in the configured directory, else in the newest Debian or PGDG installation, else in
 * PATH.
 */
export async function findBinaries(
  options: Pick<PostgresOptions, 'binDir' | 'binNames'>,
  deadline: Deadline,
): Promise<BinariesFound> {
  const configured = options.binDir;
  const dir = configured !== undefined && configured !== '' ? configured : binDirCandidates().find(hasServer);
  if (dir === undefined) return missing(POSTGRES_ERRORS.notInstalled());
  const absent = Object.keys(TOOLS).filter((tool) => !isExecutable(programIn(dir, tool, options)));
  const program = programIn(dir, 'postgres', options);
  const version = await askProgram({ program, args: ['--version'], runAs: accountForNamedPrograms(), deadline });
  const majorVersion = majorVersionFromText(version ?? '');
  if (absent.length > 0) return missing(programsMissing(dir, absent, majorVersion));
  if (majorVersion === undefined) return missing(POSTGRES_ERRORS.versionUnknown({ dir }));
  return { kind: 'found', binaries: { dir, majorVersion } };
}

/**
 * The programs for a member's data, or for the major version `wanted`. They are the configured ones, unless those have another version
 * and the right one is recorded by a major upgrade, or installed in a usual place.
 */
export async function findMemberBinaries(
  options: Pick<PostgresOptions, 'binDir' | 'binNames' | 'dataDir'>,
  deadline: Deadline,
  wanted?: number,
): Promise<BinariesFound> {
  const file = await readUpgradeFile(options.dataDir);
  const major = wanted ?? (file && ((await directoryVersion(options.dataDir)) ?? file.major));
  const configured = await findBinaries(options, deadline);
  const fits = (found: BinariesFound): boolean => found.kind === 'found' && found.binaries.majorVersion === major;
  if (major === undefined || fits(configured)) return configured;
  for (const binDir of [file?.binDirs[major] ?? [], usualBinDirs(options.binDir, major)].flat().filter(isSafeBinDir)) {
    const found = await findBinaries({ ...options, binDir }, deadline);
    if (fits(found)) return found;
  }
  return missing(programsMissing(file?.binDirs[major] ?? `/usr/lib/postgresql/${major}/bin`, ['postgres'], major));
}

/** Beside the configured programs, and where Debian and PGDG install that version. */
export function usualBinDirs(configured: string | undefined, major: number): readonly string[] {
  const beside = configured ? [`${dirname(configured).replace(/\d+(?=\D*$)/, String(major))}/bin`] : [];
  return [...new Set([...beside, `/usr/lib/postgresql/${major}/bin`, `/usr/pgsql-${major}/bin`])];
}

/** Reads `postgres (PostgreSQL) 15.18 (Debian …)`, `16beta1` and `9.6.24` (as 9). */
export function majorVersionFromText(text: string): number | undefined {
  const match = /\([\w ]+\) (\d+)/.exec(text);
  return match?.[1] === undefined ? undefined : Number(match[1]);
}

function missing(problem: Problem): BinariesFound {
  return { kind: 'missing', why: withHint(problem), problem };
}

function programsMissing(dir: string, absent: readonly string[], majorVersion: number | undefined): Problem {
  const packages = new Set(absent.map((tool) => (TOOLS[tool] ?? '').replace('N', String(majorVersion ?? 15))));
  return POSTGRES_ERRORS.programsMissing({ dir, programs: absent.join(', '), packages: [...packages].join(' and ') });
}

export function binDirCandidates(): readonly string[] {
  const versions = (parent: string, name: RegExp): readonly string[] => {
    const found = listOf(parent).filter((entry) => name.test(entry));
    const numberIn = (entry: string): number => Number(/[\d.]+/.exec(entry)?.[0] ?? 0);
    return found.toSorted((a, b) => numberIn(b) - numberIn(a)).map((entry) => join(parent, entry, 'bin'));
  };
  return [
    ...versions('/usr/lib/postgresql', /^\d+(\.\d+)?$/),
    ...versions('/usr', /^pgsql-\d+(\.\d+)?$/),
    ...pathDirs(),
  ];
}

function hasServer(dir: string): boolean {
  return isExecutable(join(dir, 'postgres'));
}

function listOf(dir: string): readonly string[] {
  try {
    return readdirSync(dir);
  } catch {
    return [];
  }
}
