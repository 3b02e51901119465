// The agents that the lab can run: Kornak from any built checkout, or the installed Patroni.
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { PACKAGE_ROOT } from '../paths.ts';
import { AS_POSTGRES } from '../process/postgres-account.ts';

/** Builds the command line of an agent. The last argument is the member's configuration file. */
export type AgentCommand = (...args: readonly string[]) => readonly string[];

export type ProductName = 'kornak' | 'patroni';

export interface Product {
  readonly name: ProductName;
  readonly agent: AgentCommand;
  readonly ctl: (file: string, ...args: readonly string[]) => readonly string[];
  /** Where PostgreSQL logs, relative to the member's directory. */
  readonly serverLog: string;
  readonly version: () => string;
  /** Returns why the product cannot run here, or undefined if it can. */
  readonly missing: () => string | undefined;
}

export const PATRONI_PROGRAM = process.env['KORNAK_TEST_PATRONI'] ?? '/usr/bin/patroni';
/** The newest PostgreSQL that Debian's packages installed, which is also the one that an agent finds. */
export const DEBIAN_MAJOR: number = newestDebianMajor();
/** Patroni does not search for PostgreSQL's programs. */
export const DEBIAN_BIN_DIR = `/usr/lib/postgresql/${DEBIAN_MAJOR}/bin`;

function newestDebianMajor(): number {
  const parent = '/usr/lib/postgresql';
  const versions = existsSync(parent) ? readdirSync(parent) : [];
  const servers = versions.filter((version) => existsSync(join(parent, version, 'bin/postgres')));
  return Math.max(0, ...servers.map(Number));
}

/** Kornak from a built checkout or an installed package. */
export function kornakAt(root: string): Product {
  return {
    name: 'kornak',
    agent: (...args) => [process.execPath, join(root, 'bin/kornak'), ...args],
    ctl: (file, ...args) => [process.execPath, join(root, 'bin/kornakctl'), '-c', file, ...args],
    serverLog: 'data.kornak/postgres.log',
    version: () => `Kornak ${outputOf('git', '-C', root, 'rev-parse', '--short', 'HEAD') ?? 'of an unknown commit'}`,
    missing: () =>
      existsSync(join(root, 'dist/agent/main.js')) ? undefined : `${root} is not built: run npm run build`,
  };
}

export const KORNAK: Product = kornakAt(PACKAGE_ROOT);

export const PATRONI: Product = {
  name: 'patroni',
  agent: (...args) => [...AS_POSTGRES, PATRONI_PROGRAM, ...args],
  ctl: (file, ...args) => [join(dirname(PATRONI_PROGRAM), 'patronictl'), '-c', file, ...args],
  serverLog: 'agent.log',
  version: () => outputOf(PATRONI_PROGRAM, '--version')?.replace('patroni', 'Patroni') ?? 'Patroni',
  missing: () => (existsSync(PATRONI_PROGRAM) ? undefined : `${PATRONI_PROGRAM} is missing: apt-get install patroni`),
};

export const PRODUCTS: Readonly<Record<ProductName, Product>> = { kornak: KORNAK, patroni: PATRONI };

function outputOf(program: string, ...args: readonly string[]): string | undefined {
  try {
    return execFileSync(program, args, { encoding: 'utf8', stdio: 'pipe' }).trim();
  } catch {
    return undefined;
  }
}
