// Installs the drivers and their runtimes once, in the lab's cache. psql and node-postgres need none of this.
import { spawnSync } from 'node:child_process';
import { cached, downloadScript } from '../debian/cache.ts';
import { findProgram } from '../../src/local/process/launch.ts';

const CONDA = 'python=3.13 django=6.0 psycopg=3.2 psycopg-pool=3.3 sqlalchemy=2.1 asyncpg=0.31 go-nocgo=1.26';
const DEBIAN = 'libpostgresql-jdbc-java libhikaricp-java golang-github-jackc-pgx-v5-dev';

const INSTALL = `micromamba create -q -y -p "$PWD/result/conda" --relocate-prefix "$0/conda" -c conda-forge ${CONDA}
npm install --silent --ignore-scripts --prefix result postgres@4.4.0
: > status
${downloadScript(DEBIAN, '', '$PWD/status')}
for file in archives/*.deb; do dpkg-deb --extract "$file" root; done
mv root/usr/share/{java,gocode} result`;

/** Returns why the drivers cannot run here, or undefined if they can. */
export function driversMissing(): string | undefined {
  if (findProgram('micromamba') === undefined) return 'micromamba is not installed';
  const hasRuby = spawnSync('ruby', ['-e', 'gem "activerecord"; gem "pg"']).status === 0;
  if (hasRuby && findProgram('javac') !== undefined) return undefined;
  return 'run "apt-get install default-jdk-headless ruby-activerecord ruby-pg"';
}

/** A directory with `conda`, `node_modules`, `java` and `gocode`. */
export function installedDrivers(): Promise<string> {
  return cached('drivers', INSTALL, { codename: 'forky' });
}
