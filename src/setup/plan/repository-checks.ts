// What a plan checks about the backup repositories: which nodes test a storage service, and which lack a directory.
import { isDeepStrictEqual } from 'node:util';
import type { BackupSettings } from '../../config/features/backup.ts';
import { isRecord } from '../../core/basics/json-record.ts';
import { type ClusterSpec, hostsWith, repositoryPaths } from '../cluster-file/cluster-spec.ts';
import { lifecycleNotes, memberBackup, repositoriesIn } from '../cluster-file/repositories.ts';
import { valueAt } from '../cluster-file/setting-paths.ts';
import { type LeavingHost, memberConfig, type Observation } from '../observe/facts.ts';
import type { BlueprintBase } from '../render/blueprint.ts';
import { secretLine } from '../render/secrets.ts';
import { type Action, type Stage, stepsOf } from './step.ts';

/**
 * A node tests each repository whose settings or keys it does not have yet. A failure stops the plan only if they are new to the whole
 * cluster, so a bucket that is down cannot keep a node from being replaced.
 */
export function repositoryChecks(
  host: LeavingHost,
  { spec, secrets }: BlueprintBase,
  { hosts, leaving, cluster, wasCreated }: Observation,
): readonly Action[] {
  if (!host.roles.includes('database')) return [];
  const wanted = memberBackup(spec, (name) => secretLine(secrets, name));
  const all = [...hosts, ...leaving];
  const shared = valueAt(cluster?.config ?? {}, ['kornak', 'backup']);
  // A cluster that does not answer needs its repair first, and a standby cluster may have a read-only key.
  const isSilent = cluster === undefined && (wasCreated || all.some(({ facts }) => memberConfig(facts) !== undefined));
  // With --local, a new host cannot tell a first installation from the replacement of a node.
  const mayBeJoining = hosts.length < spec.hosts.length && memberConfig(host.facts) === undefined;
  const mayStop = !isSilent && !mayBeJoining && !isRecord(cluster?.config?.['standby_cluster']);
  const tests = repositoriesIn(spec)
    .filter(({ repository }) => repository.path === undefined)
    .flatMap((settings): readonly Action[] => {
      const path = pathOf(settings);
      const hasIt = ({ facts }: LeavingHost): boolean =>
        isDeepStrictEqual(valueAt(memberConfig(facts) ?? {}, ['kornak', 'backup', ...path]), valueAt(wanted, path));
      if (hasIt(host)) return [];
      const check = { isSecond: settings.isFromSecond === true, isRequired: mayStop && !all.some(hasIt) };
      return [{ kind: 'checkRepository', ...check, shared: isRecord(shared) ? shared : {} }];
    });
  return needsEmptyRepositories(host, spec, { hosts, leaving })
    ? [...tests, { kind: 'checkRepositoriesAreEmpty' }]
    : tests;
}

/** The first node of a new cluster checks that. With --local, it cannot tell whether the backups are its cluster's own. */
function needsEmptyRepositories(
  host: LeavingHost,
  spec: ClusterSpec,
  { hosts, leaving }: Pick<Observation, 'hosts' | 'leaving'>,
): boolean {
  const isBare = [...hosts, ...leaving].every(({ facts }) => memberConfig(facts) === undefined);
  const isNew = isBare && hosts.length === spec.hosts.length && spec.rebuild === undefined;
  return spec.hasImpliedPassphrase === true && isNew && hostsWith('database', spec.hosts)[0]?.name === host.name;
}

/** Whether the stages have no other step, or none at all. */
export function onlyTestsRepositories(stages: readonly Stage[]): boolean {
  return stepsOf(stages).every(({ kind }) => kind === 'checkRepository');
}

/** The advice for a repository, in a plan that gives it to a node. */
export function repositoryNotes(stages: readonly Stage[], spec: ClusterSpec): readonly string[] {
  return stepsOf(stages).some(({ kind }) => kind === 'checkRepository') ? lifecycleNotes(spec) : [];
}

/** These do not stop a plan. A share that is down must not block a repair, and pgBackRest creates a directory if postgres may write to its parent. */
export function missingDirectoryWarnings(spec: ClusterSpec, { hosts }: Pick<Observation, 'hosts'>): readonly string[] {
  return repositoryPaths(spec).flatMap((path) => {
    const names = hostsWith('database', hosts)
      .filter(({ facts }) => facts.missingRepositories?.includes(path) === true)
      .map(({ name }) => name);
    if (names.length === 0) return [];
    return [
      `The backup directory ${path} does not exist on ${names.join(', ')}, so backups and WAL archiving may fail there. ` +
        'Setup does not create it, because that could hide a share that is not mounted. ' +
        'Mount the share, create the directory in it if necessary, and let postgres write to it.',
    ];
  });
}

function pathOf({ isFromSecond }: BackupSettings): readonly string[] {
  return isFromSecond === true ? ['second', 'repository'] : ['repository'];
}
