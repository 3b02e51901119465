// Playbooks for Patroni restore every member to the same point, promote one, and leave the recovery target on the others.
// Any other restore may be deliberate, so only this one lets the agent remove a target.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { LocalConfig } from '../config/local-config.ts';
import { reasonOf } from '../core/basics/thrown.ts';
import { decodeCluster, leaderMember } from '../core/layout/decode-cluster.ts';
import { keysBelow } from '../core/layout/keys.ts';
import type { ClusterView, HistoryEntry } from '../core/model/cluster.ts';
import type { ControlData } from '../core/model/local-postgres.ts';
import { lsnToText } from '../core/model/lsn.ts';
import type { Clock } from '../ports/clock.ts';
import type { Log } from '../ports/log.ts';
import type { Store } from '../ports/store.ts';
import { finishRestore } from '../postgres/access/conf/pending-restore.ts';
import { decodeControlFile } from '../postgres/access/formats/control-file.ts';
import { joinTimeline } from '../postgres/access/wal/join-timeline.ts';
import { deadlineIn, poll } from '../system/deadline.ts';
import { exists } from '../system/write-file.ts';
import { accountFor } from './run-as.ts';

/** A leader that has just started needs a moment to publish its history. */
const LEADER_MS = 15_000;
const READ_MS = 2_000;
const POLL_MS = 500;
/** How a history file describes a recovery that stopped at a target. These texts are never translated. */
const AT_TARGET = /^(before|after|at restore point|reached consistency)/;

export interface ClusterAccess {
  readonly store: Pick<Store, 'range'>;
  readonly clock: Clock;
  readonly log: Log;
}

interface LeaderFork {
  readonly timeline: number;
  readonly fork: HistoryEntry;
}

/** The timeline that the leader's restore began, and where. Undefined while /history may still be that of an earlier leader. */
function leaderFork(view: ClusterView): LeaderFork | undefined {
  const history = view.history.value ?? [];
  const timeline = leaderMember(view)?.data.timeline;
  const fork = history.at(-1);
  if (view.leader === undefined || timeline === undefined || fork === undefined) return undefined;
  const isCurrent =
    view.history.revision > view.leader.term ? timeline > fork.timeline : timeline === fork.timeline + 1;
  if (!isCurrent) return undefined;
  // An agent starts a restored server as a standby, so its promotion adds one more timeline.
  const before = AT_TARGET.test(fork.reason) ? undefined : history.at(-2);
  return before === undefined ? { timeline, fork } : { timeline: fork.timeline, fork: before };
}

/** Whether a running leader's recovery stopped at a target exactly where the local one has stopped. */
export function isRestoredLikeLeader(control: ControlData, view: ClusterView, me: string): boolean {
  const leader = leaderMember(view);
  if (leader?.data.role !== 'primary' || leader.data.state !== 'running' || leader.name === me) return false;
  const fork = leaderFork(view)?.fork;
  if (fork === undefined || view.initialize.value !== control.systemId) return false;
  const isSamePoint = fork.timeline === control.minRecoveryEndTimeline && fork.lsn === control.minRecoveryEndLsn;
  return isSamePoint && AT_TARGET.test(fork.reason);
}

/** Turns a stopped server with such a restore into a standby. Any other keeps its target. */
export async function adoptRestoredReplica(config: LocalConfig, { store, clock, log }: ClusterAccess): Promise<void> {
  const { postgresql, storePrefix, name } = config;
  const { dataDir } = postgresql;
  const bytes = await readFile(join(dataDir, 'global/pg_control')).catch(() => undefined);
  const file = bytes && decodeControlFile(bytes);
  if (file?.control.state !== 'shut down in recovery' || (await exists(join(dataDir, 'backup_label')))) return;
  const { control, segmentBytes } = file;
  const sharedFork = async (): Promise<LeaderFork | undefined> => {
    const answer = await store.range(storePrefix, { budgetMs: READ_MS });
    if (answer.kind !== 'ok') return undefined;
    const view = decodeCluster(answer.keyValues, answer.revision, keysBelow(storePrefix));
    return isRestoredLikeLeader(control, view, name) ? leaderFork(view) : undefined;
  };
  const found = await poll(sharedFork, POLL_MS, deadlineIn(clock, LEADER_MS));
  if (found === undefined) return;
  const where = { ...postgresql, runAs: accountFor(dataDir) };
  try {
    await joinTimeline(where, found.timeline, found.fork, segmentBytes);
  } catch (error) {
    log.log('WARNING', `could not prepare pg_wal for the leader's timeline ${found.timeline}: ${reasonOf(error)}`);
    return;
  }
  log.log(
    'INFO',
    `recovery stopped at ${lsnToText(control.minRecoveryEndLsn)}, as the leader's did; removing the recovery target to follow the leader`,
  );
  await finishRestore(where);
}
