// Advises quorum mode for the clusters that setup would now create in it.
import { canTakeOver } from '../../../client/members/roles.ts';
import { needsStandby } from '../../../core/model/alone.ts';
import type { Member } from '../../../core/model/cluster.ts';
import type { DynamicConfig } from '../../../core/settings/dynamic-config.ts';
import type { Symptoms } from '../condition.ts';
import { bySetup, ctl } from '../fixes.ts';
import type { Snapshot } from '../snapshot.ts';
import { topologyOf } from '../topology.ts';

const PRICE = 'If the primary and either replica then fail together, the survivor is not promoted automatically.';

export function oneNamedStandby(snapshot: Snapshot): Symptoms {
  const { view, cluster } = snapshot;
  const config = view?.config.value;
  if (view === undefined || config === undefined) return undefined;
  const waitsForOne = config.synchronousMode === 'on' && config.synchronousNodeCount === 1 && needsStandby(config);
  const isComplete = topologyOf(snapshot).missing.length === 0;
  if (!waitsForOne || config.standbyCluster !== undefined || !isComplete || !areThreeAlike(view.members, config))
    return [];
  return [
    {
      summary: 'commits wait for one named standby, and a failover can stop them until the other replica is rewound',
      evidence: ['synchronous_mode is on, and all three members may lead and be synchronous'],
      fix: `Switch to quorum mode, which needs no restart. ${PRICE}`,
      commands: [ctl('edit-config', cluster, '-s', 'synchronous_mode=quorum')],
      ...bySetup(
        snapshot,
        `Set postgresql.synchronous_mode to quorum in the cluster file, which needs no restart. ${PRICE}`,
      ),
    },
  ];
}

/** They must also run one release, so that the advice waits for the end of a rolling upgrade or a migration from Patroni. */
function areThreeAlike(members: readonly Member[], config: DynamicConfig): boolean {
  const first = members[0]?.data;
  return (
    members.length === 3 &&
    first?.kornak?.release !== undefined &&
    members.every(
      ({ data }) =>
        data.site === first.site &&
        data.kornak?.release === first.kornak?.release &&
        data.tags?.['replicatefrom'] === undefined &&
        canTakeOver(data, config, first.site),
    )
  );
}
