// Playbooks for Patroni restore every member to the same point, promote one, and leave the recovery target on the others.
// Any other restore may be deliberate, so only this one lets the agent remove a target.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { LocalConfig } from '../config/local-config.ts';
import { decodeCluster, leaderMember } from '../core/layout/decode-cluster.ts';
import { keysBelow } from '../core/layout/keys.ts';
import type { ClusterView } from '../core/model/cluster.ts';
import type { ControlData } from '../core/model/local-postgres.ts';
import { lsnToText } from '../core/model/lsn.ts';
import type { Clock } from '../ports/clock.ts';
import type { Log } from '../ports/log.ts';
import type { Store } from '../ports/store.ts';
import { finishRestore } from '../postgres/conf/pending-restore.ts';
import { decodeControlFile } from '../postgres/data/control-file.ts';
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

/** Whether a running leader's recovery stopped at a target exactly where the local one has stopped. */
export function isRestoredLikeLeader(control: ControlData, view: ClusterView, me: string): boolean {
  const leader = leaderMember(view);
  if (leader?.data.role !== 'primary' || leader.data.state !== 'running' || leader.name === me) return false;
  if (view.initialize.value !== control.systemId) return false;
  const fork = view.history.value?.find(({ timeline }) => timeline === control.minRecoveryEndTimeline);
  return fork?.lsn === control.minRecoveryEndLsn && AT_TARGET.test(fork.reason);
}

/** Turns a stopped server with such a restore into a standby. Leaves any other unchanged. */
export async function adoptRestoredReplica(config: LocalConfig, { store, clock, log }: ClusterAccess): Promise<void> {
  const { postgresql, storePrefix, name } = config;
  const { dataDir } = postgresql;
  const bytes = await readFile(join(dataDir, 'global/pg_control')).catch(() => undefined);
  const control = bytes && decodeControlFile(bytes)?.control;
  if (control?.state !== 'shut down in recovery' || (await exists(join(dataDir, 'backup_label')))) return;
  const fits = async (): Promise<true | undefined> => {
    const answer = await store.range(storePrefix, { budgetMs: READ_MS });
    if (answer.kind !== 'ok') return undefined;
    return (
      isRestoredLikeLeader(control, decodeCluster(answer.keyValues, answer.revision, keysBelow(storePrefix)), name) ||
      undefined
    );
  };
  if ((await poll(fits, POLL_MS, deadlineIn(clock, LEADER_MS))) !== true) return;
  log.log(
    'INFO',
    `recovery stopped at ${lsnToText(control.minRecoveryEndLsn)}, as the leader's did; removing the recovery target to follow the leader`,
  );
  await finishRestore({ ...postgresql, runAs: accountFor(dataDir) });
}
