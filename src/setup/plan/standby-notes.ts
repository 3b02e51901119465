// What a plan says about commits that wait for a standby, or that do without one.
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { decodeDynamicConfig } from '../../core/settings/dynamic-config.ts';
import { type ClusterSpec, hostsWith } from '../cluster-file/cluster-spec.ts';
import type { LiveCluster } from '../observe/facts.ts';
import { hasSpareStandby, standbyCounts } from '../render/possible-standbys.ts';

const TOO_FEW = 'Fewer than three nodes may be synchronous';

/** `planned` is /config once the plan is applied, and `running` is the present one. */
export function standbyNotes(
  spec: ClusterSpec,
  planned: JsonRecord,
  running: JsonRecord | undefined,
): readonly string[] {
  const { synchronousMode, synchronousModeStrict, requireStandby } = decodeDynamicConfig(planned).config;
  if (synchronousMode === 'off' || synchronousModeStrict) return [];
  const before = running && decodeDynamicConfig(running).config.requireStandby;
  if (hasSpareStandby(spec))
    return requireStandby && before === false
      ? ['From now on, commits wait while no standby is available, until you run "kornakctl continue-alone".']
      : [];
  if (requireStandby)
    return [
      `${TOO_FEW}, so the loss of one can make all commits wait. To go on alone instead, remove postgresql.require_standby.`,
    ];
  const wasExpected = spec.postgres.requiresStandby ?? before ?? true;
  return wasExpected
    ? [`${TOO_FEW}, so the primary goes on alone while it has no standby. Commits then have one copy.`]
    : [];
}

/** In quorum mode, each further replica that may confirm a commit must also take part in a failover. */
export function quorumNotes(
  spec: ClusterSpec,
  planned: JsonRecord,
  cluster: LiveCluster | undefined,
): readonly string[] {
  const { synchronousMode, synchronousNodeCount } = decodeDynamicConfig(planned).config;
  const replicas = Math.max(0, ...standbyCounts(spec));
  const wasQuorum = decodeDynamicConfig(cluster?.config ?? {}).config.synchronousMode === 'quorum';
  const isKnown = wasQuorum && hostsWith('database', spec.hosts).length <= (cluster?.members.length ?? 0);
  if (synchronousMode !== 'quorum' || synchronousNodeCount > 1 || replicas < 3 || isKnown) return [];
  return [
    `In quorum mode, any of the ${replicas} replicas may be the only one that has a commit, so an automatic failover needs all of them. ` +
      'To need fewer, give the nodes beyond the third the tag nosync, or set postgresql.synchronous_mode to on.',
  ];
}
