import { existsSync } from 'node:fs';
import { describe } from 'vitest';

/** The bin directory of another PostgreSQL version, if PGDG's packages or .ci/install installed it. */
export function binDirOf(version: number): string | undefined {
  const places = [`/usr/lib/postgresql/${version}/bin`, `/opt/kornak-test/postgresql-${version}/bin`];
  return places.find((dir) => existsSync(`${dir}/postgres`));
}

export const SUPPORTED_VERSIONS = [13, 14, 15, 16, 17, 18, 19];

/** Defines a suite for each version. One that is not installed is reported as skipped, which is not a pass. */
export function describeVersions(versions: readonly number[], title: string, define: (version: number) => void): void {
  for (const version of versions) describe.skipIf(binDirOf(version) === undefined).each([version])(title, define);
}
