import { existsSync } from 'node:fs';

/** Of another version of PostgreSQL than Debian's, where it is installed: by PGDG's packages, or as .ci/run does it. */
export function binDirOf(version: number): string | undefined {
  const places = [`/usr/lib/postgresql/${version}/bin`, `/opt/kornak-test/postgresql-${version}/bin`];
  return places.find((dir) => existsSync(`${dir}/postgres`));
}
