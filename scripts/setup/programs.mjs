// Finds the external programs that Kornak needs.
import { accessSync, constants, existsSync, readdirSync, statSync } from 'node:fs';
import { delimiter, join } from 'node:path';

const postgresTools = ['postgres', 'initdb', 'pg_ctl', 'pg_basebackup', 'pg_rewind', 'pg_controldata'];

/**
 * `npm test` needs all of these, and `demo` says whether `npm start` does. `name` is also that of the service, if there is one.
 * The programs and Debian's packages have that name too, unless they are listed.
 */
export const PROGRAMS = [
  { name: 'etcd', title: 'etcd 3.4 or newer', packages: ['etcd-server', 'etcd-client'], demo: 'required' },
  { name: 'postgresql', title: 'PostgreSQL 13 or newer', demo: 'required' },
  { name: 'haproxy', title: 'HAProxy', demo: 'optional' },
  { name: 'pgbouncer', title: 'PgBouncer', demo: 'optional' },
  { name: 'pgbackrest', title: 'pgBackRest 2.41 or newer' },
  { name: 'procps', title: 'procps', programs: ['ps', 'pgrep'] },
  { name: 'curl', title: 'curl' },
  { name: 'openssl', title: 'OpenSSL' },
  { name: 'git', title: 'git' },
  { name: 'perl', title: 'Perl' },
];

function isExecutable(path) {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

function pathFolders() {
  return (process.env.PATH ?? '').split(delimiter).filter((folder) => folder !== '');
}

/** The bin directories of PostgreSQL packages, which are not on PATH. */
function packagedFolders() {
  const below = (parent, pattern) =>
    (existsSync(parent) ? readdirSync(parent) : [])
      .filter((name) => pattern.test(name))
      .map((name) => join(parent, name, 'bin'));
  return [...below('/usr/lib/postgresql', /^\d+$/), ...below('/usr', /^pgsql-\d+$/)];
}

function hasPostgres() {
  const isComplete = (folder) => postgresTools.every((tool) => isExecutable(join(folder, tool)));
  return [...packagedFolders(), ...pathFolders()].some(isComplete);
}

/** Also looks in /usr/sbin, which has the proxies, and which Debian leaves out of a user's PATH. */
export function hasProgram(name) {
  return [...pathFolders(), '/usr/sbin'].some((folder) => isExecutable(join(folder, name)));
}

export function missingPrograms(mode) {
  const isDemo = mode === 'start';
  return PROGRAMS.filter(({ demo }) => !isDemo || demo !== undefined)
    .filter(({ name, programs = [name] }) => !(name === 'postgresql' ? hasPostgres() : programs.every(hasProgram)))
    .map((program) => ({ ...program, isOptional: isDemo && program.demo === 'optional' }));
}
