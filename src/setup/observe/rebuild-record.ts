// What the hosts remember of `setup apply --from-backup`, and how that changes the meaning of the cluster file. Pure.
import { REBUILD_ERRORS } from '../../errors/features/rebuild.ts';
import { Refusal } from '../../system/refusal.ts';
import { shellCommand } from '../../system/shell-quote.ts';
import { type ClusterSpec, hostLabel, type Rebuild } from '../cluster-file/cluster-spec.ts';
import { REBUILD_FILE } from '../render/manifest.ts';
import { type ObservedHost, ownFile, ownSystemId } from './facts.ts';
import { PATHS } from '../render/layout.ts';
import { mapAt, pathsOf, withoutPaths } from '../cluster-file/setting-paths.ts';

/** The settings, in /config or a member's file, through which a copy could act as its original. */
export const OUTWARD_SETTINGS = pathsOf(
  'slots',
  ...['backup', 'dump', 'alerts', 'consul', 'routing'].map((key) => `kornak.${key}`),
  ...['callbacks', 'pre_promote', 'before_stop', 'recovery_conf', 'create_replica_methods'].map(
    (key) => `postgresql.${key}`,
  ),
  ...['archive_mode', 'archive_command', 'archive_library', 'archive_cleanup_command', 'restore_command'].map(
    (name) => `postgresql.parameters.${name}`,
  ),
);

function recordOf(host: ObservedHost): Rebuild | undefined {
  return REBUILD_FILE.parse(ownFile(host.facts, PATHS.rebuild), PATHS.rebuild, hostLabel(host));
}

/** Throws Refusal if one machine of a rehearsal would turn another cluster into one. */
export function rebuildOn(hosts: readonly ObservedHost[]): Rebuild | undefined {
  const rehearses = (host: ObservedHost): boolean => recordOf(host)?.isRehearsal === true;
  const copy = hosts.find(rehearses);
  const other = hosts.find((host) => !rehearses(host) && ownSystemId(host.facts));
  if (copy && other)
    throw new Refusal(REBUILD_ERRORS.rehearsalHost({ host: hostLabel(copy), other: hostLabel(other) }));
  const records = hosts.flatMap((host) => recordOf(host) ?? []);
  return records.find(({ isRestored }) => isRestored) ?? records[0];
}

export function flagsOf({ isRehearsal, time, repoTime }: Rebuild): string {
  const target = time === undefined ? '' : ` --to-time ${shellCommand(time.utc)}`;
  const versions = repoTime === undefined ? '' : ` --repo-time ${shellCommand(repoTime.utc)}`;
  return `--from-backup${target}${versions}${isRehearsal ? '' : ' --take-over-archive'}`;
}

/** For any command but the rebuild. Throws Refusal while that is unfinished, because the nodes would start with incomplete data or none. */
export function checkRebuild(cluster: string, hosts: readonly ObservedHost[]): void {
  const rebuild = rebuildOn(hosts);
  if (rebuild?.isRestored === false) throw new Refusal(REBUILD_ERRORS.unfinished({ cluster, flags: flagsOf(rebuild) }));
}

/** Throws Refusal during a rebuild. */
export function specOnHosts(spec: ClusterSpec, hosts: readonly ObservedHost[]): ClusterSpec {
  checkRebuild(spec.name, hosts);
  return specDuring(spec, rebuildOn(hosts));
}

/** A rehearsal can use the original's file. Its members have the repository's settings only until the data is restored. */
export function specDuring(spec: ClusterSpec, rebuild: Rebuild | undefined): ClusterSpec {
  if (rebuild?.isRehearsal !== true) return { ...spec, rebuild };
  const { postgres, proxy, adopt } = spec;
  const harmless = withoutPaths({ postgresql: { parameters: postgres.parameters } }, OUTWARD_SETTINGS);
  return {
    ...spec,
    rebuild,
    backup: rebuild.isRestored ? undefined : { ...spec.backup, read_only: true },
    alerts: undefined,
    proxy: { ...proxy, virtualIp: undefined, loadBalancer: undefined },
    postgres: { ...postgres, parameters: { ...mapAt(harmless, ['postgresql', 'parameters']), archive_mode: 'off' } },
    adopt: adopt && { ...adopt, member: withoutPaths(adopt.member, OUTWARD_SETTINGS) },
  };
}
