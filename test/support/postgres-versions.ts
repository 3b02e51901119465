import { existsSync } from 'node:fs';

/** The bin directory of another PostgreSQL version, if PGDG's packages or .ci/run installed it. */
export function binDirOf(version: number): string | undefined {
  const places = [`/usr/lib/postgresql/${version}/bin`, `/opt/kornak-test/postgresql-${version}/bin`];
  return places.find((dir) => existsSync(`${dir}/postgres`));
}
