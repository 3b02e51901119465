// How an upgrade ends on each member, with or without a crash. Only the member's journal and the cluster's keys decide. Pure.
import type { ClusterView } from '../../core/model/cluster.ts';
import type { ControlData } from '../../core/model/local-postgres.ts';
import { lsnFromText } from '../../core/model/lsn.ts';
import { formerSystemIds, isUpgradeRun, lastRestore, unfinishedRestore } from '../../core/model/restore.ts';
import type { Journal } from './journal.ts';
import type { Checkpoint } from './protocol.ts';

/** An agent that is only being restarted returns within this time, and then ends its own request. */
const ABSENT_MS = 10_000;
/** How long only the requester may acquire the leader lock. */
const START_MS = 60_000;

/** revert: delete the new directory, and give the old one back to the agent, which replaces it if the cluster has left it behind. */
export type FileAction = 'switch' | 'revert' | 'discard';

/** Undefined: wait, or nothing is left to do. */
export function fileAction(journal: Journal, view: ClusterView): FileAction | undefined {
  const { stage, role, to } = journal;
  if (stage === 'switched') return undefined;
  if (stage === 'switching') return 'switch';
  if (stage === 'discarding') return 'discard';
  if (view.initialize.value !== to.system_id) return isRuledOut(journal, view) ? 'revert' : undefined;
  if (stage === 'linked') return 'switch';
  return role === 'kept' && stage === 'held' ? undefined : 'revert';
}

/** The new directory can no longer become the cluster's data. An etcd that has lost its keys does not show that. */
function isRuledOut({ id, from }: Journal, view: ClusterView): boolean {
  const run = view.restore?.value?.run;
  if (run?.id === id && run.phase !== 'starting') return false;
  return [view.initialize.value, ...formerSystemIds(lastRestore(view))].includes(from.system_id);
}

/** Changes when the time that `requestAction` is given must start again. */
export function requestState(view: ClusterView): string {
  return `${view.restore?.revision} ${isRequesterPresent(view)}`;
}

/** What a member that is not running an upgrade does about a request to stop the cluster. */
export function requestAction(view: ClusterView, me: string, unchangedMs: number): 'abort' | 'release' | undefined {
  const run = view.restore?.value?.run;
  if (run === undefined || !isUpgradeRun(run)) return undefined;
  if (run.member === me && run.phase !== 'starting') return 'abort';
  if (run.member === me && unfinishedRestore(view) === undefined) return 'release';
  const limitMs = run.phase === 'starting' ? START_MS : Infinity;
  return unchangedMs >= (isRequesterPresent(view) ? limitMs : ABSENT_MS) ? 'release' : undefined;
}

function isRequesterPresent({ members, restore }: ClusterView): boolean {
  return members.some(({ name }) => name === restore?.value?.run?.member);
}

/** A replica that is linked at any other position starts and streams without an error, but has wrong data. */
export function isAtCheckpoint(control: ControlData, systemId: string, { lsn, timeline }: Checkpoint): boolean {
  return (
    control.state === 'shut down in recovery' &&
    control.systemId === systemId &&
    control.checkpointTimeline === timeline &&
    control.checkpointLsn === lsnFromText(lsn)
  );
}
