// Keeps a release that would delete kept backups away from a cluster that has some, or is about to. Pure.
import { periodSettingsIn } from '../../core/config-change/kept-backups.ts';
import { BACKUP_ERRORS } from '../../errors/features/backup.ts';
import type { Problem } from '../../errors/problem.ts';
import { isAtLeast } from '../../features/repository/pgbackrest/run.ts';
import type { ClusterSpec } from '../cluster-file/cluster-spec.ts';
import { type Observation, packageVersion } from '../observe/facts.ts';
import { upstreamVersion } from '../observe/versions.ts';
import { KORNAK_PACKAGE } from '../render/host-setup.ts';

const SINCE = '0.9.0';

export function keepsBackups(
  { backup }: Pick<ClusterSpec, 'backup'>,
  { cluster }: Pick<Observation, 'cluster'>,
): boolean {
  return (
    cluster?.hasKeptBackups === true || [{ kornak: { backup } }, cluster?.config].flatMap(periodSettingsIn).length > 0
  );
}

/** `offered` is the version of the package file for the nodes that lack Kornak. */
export function olderReleaseProblems(hosts: Observation['hosts'], offered = SINCE): readonly Problem[] {
  const older = hosts
    .filter(({ roles }) => roles.includes('database'))
    .filter(({ facts }) => !isAtLeast(upstreamVersion(packageVersion(facts, KORNAK_PACKAGE) ?? offered), SINCE));
  return older.length === 0 ? [] : [BACKUP_ERRORS.olderAgent({ members: older.map(({ name }) => name).join(', ') })];
}
