// Finds the external programs that Kornak needs.
import { accessSync, constants, readdirSync, statSync } from 'node:fs';
import { delimiter, join } from 'node:path';

const postgresTools = ['postgres', 'initdb', 'pg_ctl', 'pg_basebackup', 'pg_rewind', 'pg_controldata'];

/** Optional, so they are installed only together with a required program. The packages have the same names. */
export const PROXIES = ['haproxy', 'pgbouncer'];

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

/** The bin directories of PostgreSQL packages, which are not on PATH, newest major version first. */
function packagedFolders() {
  const versions = (parent, pattern) => {
    try {
      return readdirSync(parent).flatMap((name) => {
        const major = pattern.exec(name)?.[1];
        return major === undefined ? [] : [{ major: Number(major), folder: join(parent, name, 'bin') }];
      });
    } catch {
      return [];
    }
  };
  const found = [...versions('/usr/lib/postgresql', /^(\d+)$/), ...versions('/usr', /^pgsql-(\d+)$/)];
  return found.toSorted((a, b) => b.major - a.major).map(({ folder }) => folder);
}

/** The PostgreSQL programs that the most complete directory lacks. */
function missingPostgresTools() {
  const lacking = [...packagedFolders(), ...pathFolders()].map((folder) =>
    postgresTools.filter((tool) => !isExecutable(join(folder, tool))),
  );
  return lacking.reduce((least, tools) => (tools.length < least.length ? tools : least), postgresTools);
}

/** The missing programs, grouped by product. */
export function missingPrograms() {
  const etcd = pathFolders().some((folder) => isExecutable(join(folder, 'etcd'))) ? [] : ['etcd'];
  const folders = [...pathFolders(), '/usr/sbin'];
  const proxies = PROXIES.filter((name) => !folders.some((folder) => isExecutable(join(folder, name))));
  return { postgres: missingPostgresTools(), etcd, proxies };
}
