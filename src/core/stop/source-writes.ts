// Gives a standby cluster the identity that its source has after a major upgrade. The HA loop does the rest in rules Q50 and C72.
import { UPGRADE_ERRORS } from '../../errors/features/upgrade.ts';
import type { Problem } from '../../errors/problem.ts';
import { refusalDuringSwitch } from '../model/cluster-switch.ts';
import type { ClusterView } from '../model/cluster.ts';
import { formerSystemIds, lastRestore } from '../model/restore.ts';
import { type StopState, type StopWrite, write } from './writes.ts';

export interface Source {
  readonly systemId: string;
  readonly major: number;
}

function notReady(reason: string, remedy: string): Problem {
  return UPGRADE_ERRORS.notReady({ reason, remedy });
}

export function whyNotReplaceable(view: ClusterView): Problem | undefined {
  const config = view.config.value;
  if (config?.standbyCluster?.host === undefined)
    return notReady(
      'it does not stream from another cluster',
      'set standby_cluster.host, or start all members with the new programs and empty data directories',
    );
  if (config.paused) return notReady('it is in maintenance mode', 'run "kornakctl resume" first');
  if (view.sync.value.leader !== undefined)
    return notReady(
      'it has not streamed from its source since it was demoted, so it may have the only copy of some commits',
      'save those commits, run "kornakctl remove", and create the standby cluster again',
    );
  return refusalDuringSwitch(view, 'upgrade');
}

/** Forgets the members that are away, because their data is no reason to wait any longer. */
export function adoptSource(state: StopState, { systemId, major }: Source): StopWrite {
  const { view, keys } = state;
  const problem = whyNotReplaceable(view);
  if (problem !== undefined) return { kind: 'refused', problem };
  const current = view.initialize.value;
  // A member is cloning the source, or is about to, or has done so.
  if (!current || (current === systemId && view.leader !== undefined)) return { kind: 'none' };
  const [replacedSystemId, ...earlierSystemIds] = [current, ...formerSystemIds(lastRestore(view))].filter(
    (id) => id !== systemId,
  );
  const restored = { systemId, major, timeline: 1, replacedSystemId, earlierSystemIds };
  const outdated = [keys.status, keys.failsafe, ...(view.leader === undefined ? [keys.term] : [])];
  return write(
    state,
    { run: undefined, restored },
    {
      // The cluster must not have been promoted meanwhile.
      compares: [
        { target: 'mod', key: keys.config, revision: view.config.revision },
        { target: 'mod', key: keys.initialize, revision: view.initialize.revision },
        { target: 'mod', key: keys.term, revision: view.term.revision },
      ],
      success: [
        { kind: 'put', key: keys.initialize, value: systemId },
        ...outdated.map((key) => ({ kind: 'delete', key }) as const),
      ],
    },
  );
}
