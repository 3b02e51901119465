import { existsSync } from 'node:fs';

/** The programs of an installed PostgreSQL version. */
export function binDir(version: number): string {
  const prefixes = ['/usr/lib/postgresql/', '/opt/kornak-test/debian-postgresql-', '/opt/kornak-test/postgresql-'];
  const dir = prefixes.map((prefix) => `${prefix}${version}/bin`).find((each) => existsSync(`${each}/postgres`));
  if (dir === undefined) throw new Error(`PostgreSQL ${version} is not installed`);
  return dir;
}
