import { existsSync } from 'node:fs';
import { describe } from 'vitest';
import { NEXT_POSTGRES } from '../../lab/debian/postgresql.ts';

const preferred = new Map<number, string>();

/** Makes this test file use Debian's build of that version. Only one as recent as Debian's 15 can dump its databases. */
export function useNextPostgres(): void {
  preferred.set(NEXT_POSTGRES.major, NEXT_POSTGRES.prefix);
}

/** The bin directory of another PostgreSQL version, if PGDG's packages or .ci/install installed it. */
export function binDirOf(version: number): string | undefined {
  const prefix = preferred.get(version) ?? `/opt/kornak-test/postgresql-${version}`;
  const places = [`/usr/lib/postgresql/${version}/bin`, `${prefix}/bin`];
  return places.find((dir) => existsSync(`${dir}/postgres`));
}

export const SUPPORTED_VERSIONS = [13, 14, 15, 16, 17, 18, 19];

/** Defines a suite for each version. One that is not installed is reported as skipped, which is not a pass. */
export function describeVersions(versions: readonly number[], title: string, define: (version: number) => void): void {
  for (const version of versions) describe.skipIf(binDirOf(version) === undefined).each([version])(title, define);
}
