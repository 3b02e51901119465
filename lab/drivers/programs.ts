// Builds a client from its source in clients/ and the unchanged output of `kornakctl connect`.
// Each client reads lines, runs `SELECT request(line)` through its pool, and answers "ok RESULT" or "error MESSAGE". None reconnects itself.
import { copyFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { DriverName } from '../../src/client/connect/choices.ts';
import { PACKAGE_ROOT } from '../../src/local/paths.ts';
import { runChecked } from '../../src/local/process/run.ts';
import { installedDrivers } from './install.ts';

const BUILD_MS = 600_000;

interface ClientProgram {
  readonly source: string;
  /** The file that gets the printed text. */
  readonly settings: string;
  /** Returns the command to run in `dir`, which has both files. */
  readonly build: (dir: string, driver: DriverName) => Promise<readonly string[]>;
}

export async function python(): Promise<string> {
  return join(await installedDrivers(), 'conda/bin/python');
}

const PYTHON: ClientProgram = {
  source: 'client.py',
  settings: 'database.py',
  build: async (_, driver) => [await python(), '-u', 'client.py', driver],
};

const NODE: ClientProgram = {
  source: 'client.mjs',
  settings: 'database.mjs',
  async build(dir, driver) {
    const root = driver === 'node-postgres' ? PACKAGE_ROOT : await installedDrivers();
    await symlink(join(root, 'node_modules'), join(dir, 'node_modules'));
    return [process.execPath, 'client.mjs'];
  },
};

const PROGRAMS: Readonly<Record<DriverName, ClientProgram>> = {
  psql: { source: 'client.sh', settings: 'url', build: () => Promise.resolve(['bash', '--norc', 'client.sh']) },
  psycopg: PYTHON,
  django: PYTHON,
  sqlalchemy: PYTHON,
  asyncpg: PYTHON,
  'node-postgres': NODE,
  'postgres.js': NODE,
  jdbc: { source: 'Client.java', settings: 'Database.java', build: buildJava },
  pgx: { source: 'client.go', settings: 'database.go', build: buildGo },
  activerecord: { source: 'client.rb', settings: 'database.yml', build: () => Promise.resolve(['ruby', 'client.rb']) },
};

async function buildJava(dir: string): Promise<readonly string[]> {
  const root = await installedDrivers();
  const jars = ['postgresql', 'HikariCP', 'slf4j-api', 'slf4j-simple'].map((name) => `${root}/java/${name}.jar`);
  const path = ['-cp', [dir, ...jars].join(':')];
  const quickStart = '-XX:TieredStopAtLevel=1';
  const sources = ['Client.java', 'Database.java'].map((name) => join(dir, name));
  await runChecked(['javac', `-J${quickStart}`, ...path, ...sources], { timeoutMs: BUILD_MS });
  return ['java', quickStart, ...path, 'Client'];
}

async function goBuild(...args: readonly string[]): Promise<void> {
  const root = await installedDrivers();
  const env = { GO111MODULE: 'off', CGO_ENABLED: '0', GOPATH: `${root}/gocode`, GOCACHE: `${root}/go-cache` };
  await runChecked([`${root}/conda/bin/go`, 'build', ...args], { env, timeoutMs: BUILD_MS });
}

async function buildGo(dir: string): Promise<readonly string[]> {
  await goBuild('-C', dir, '-ldflags=-s', '-o', 'client');
  return ['./client'];
}

/** Fills Go's cache. Compiling pgx and the standard library takes minutes, which would use up the first test's time. */
export function compilePgx(): Promise<void> {
  return goBuild('github.com/jackc/pgx/v5/pgxpool');
}

/** Returns the command to run in the empty directory `dir`. `sources` is the folder with the clients' own code. */
export async function buildClient(
  driver: DriverName,
  printed: string,
  dir: string,
  sources = 'lab/drivers/clients',
): Promise<readonly string[]> {
  const { source, settings, build } = PROGRAMS[driver];
  await copyFile(join(PACKAGE_ROOT, sources, source), join(dir, source));
  await writeFile(join(dir, settings), `${printed}\n`);
  return build(dir, driver);
}
