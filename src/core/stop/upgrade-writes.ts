// The two ways in which a major upgrade ends its stop of the cluster. Both compare the same key, so only one of them can succeed.
import { RESTORE_ERRORS } from '../../errors/features/restore.ts';
import { encodeTerm } from '../layout/own-keys.ts';
import { encodeSync } from '../layout/sync-key.ts';
import type { ClusterView, SyncState } from '../model/cluster.ts';
import { unfinishedRestore } from '../model/restore.ts';
import { isNeverSync } from '../model/sync-tags.ts';
import { isNeverLeader } from '../model/tags.ts';
import { isSameName } from '../sync/sync-names.ts';
import { lacksStandby } from '../topology/possible-standby.ts';
import { commitData, inPhase, type NewData, release, type StopState, type StopWrite, write } from './writes.ts';

export interface OtherVersion extends NewData {
  readonly major: number;
  /** The replicas that have exactly the same data. */
  readonly replicas: readonly string[];
}

/** Like `commitData`. The timelines start over. If a replica can be a synchronous standby, even the first commit waits for one. */
export function commitVersion(state: StopState, data: OtherVersion): StopWrite {
  const { view, keys, request } = state;
  const commit = commitData(state, data);
  if (commit.kind !== 'write') return commit;
  if (view.restore?.value?.run?.phase !== 'switching')
    return { kind: 'refused', problem: RESTORE_ERRORS.superseded({ id: request.id, kind: 'upgrade' }) };
  const after = syncAfter(view, request.member, data);
  const sync = { kind: 'put', key: keys.sync, value: encodeSync(after) } as const;
  const isSynchronous = view.sync.value.leader !== undefined;
  const hasStandby = after.voters.length > 0 || hasUpgradedStandby(view, request.member, data.replicas);
  const success = commit.txn.success.map((each) => {
    if (each.key === keys.alone && hasStandby) return { kind: 'delete', key: keys.alone } as const;
    return isSynchronous && each.key === keys.sync ? sync : each;
  });
  return { kind: 'write', txn: { ...commit.txn, success } };
}

/** Whether one of the upgraded `replicas` may be a synchronous standby of `leader`. */
export function hasUpgradedStandby(
  { members, config }: ClusterView,
  leader: string,
  replicas: readonly string[],
): boolean {
  const primary = members.find(({ name }) => name === leader) ?? { name: leader, data: {} };
  const upgraded = members.filter(({ name }) => replicas.includes(name));
  return upgraded.length > 0 && !lacksStandby(primary, upgraded, config.value);
}

/** Rewrites a committed request unchanged, so that the other members go on waiting for the requester to start. */
export function renewStart(state: StopState): StopWrite {
  const { view, keys, request } = state;
  const run = unfinishedRestore(view);
  if (run?.id !== request.id || run.phase !== 'starting')
    return { kind: 'refused', problem: RESTORE_ERRORS.superseded({ id: request.id, kind: 'upgrade' }) };
  return write(state, inPhase(state, 'starting'), {
    compares: [{ target: 'mod', key: keys.term, revision: view.term.revision }],
  });
}

/** A synchronous standby that was not upgraded is replaced by one that was. */
function syncAfter({ sync, members }: ClusterView, leader: string, { replicas }: OtherVersion): SyncState {
  const { voters: before, quorum } = sync.value;
  const staying = replicas.filter((name) => before.some((voter) => isSameName(voter, name)));
  const spare = members
    .filter(({ data: { tags } }) => !isNeverSync(tags) && !isNeverLeader(tags) && tags?.['replicatefrom'] === undefined)
    .map(({ name }) => name)
    .filter((name) => replicas.includes(name) && !staying.includes(name));
  const voters = [...staying, ...spare].slice(0, before.length);
  return { leader, voters, quorum: Math.max(0, quorum - (before.length - voters.length)) };
}

/**
 * Starts the cluster on the data that it had. `timeline` is set if the requester has a cleanly shut down primary. If it led last,
 * it continues without an election, which would start it as a standby and so empty its unlogged tables.
 */
export function restartUnchanged(state: StopState, timeline: number | undefined): StopWrite {
  const { view, keys, request } = state;
  const run = view.restore?.value?.run;
  if (run?.id !== request.id || run.phase === 'starting') return { kind: 'none' };
  const term = view.term.value;
  const ledLast = term?.name === request.member && term.timeline === timeline;
  if (run.phase === 'preparing' || view.leader !== undefined || !ledLast) return release(state);
  return write(state, inPhase(state, 'starting'), {
    compares: [
      { target: 'mod', key: keys.leader, revision: 0 },
      { target: 'mod', key: keys.term, revision: view.term.revision },
    ],
    success: [{ kind: 'put', key: keys.term, value: encodeTerm(term) }],
  });
}
