// Keeps a standby from founding its cluster a second time in an empty etcd. Its primary may still run, or have commits that it lacks.
import type { Keys } from '../../core/layout/keys.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Store } from '../../ports/store.ts';
import { pause } from '../pause.ts';

const READ_MS = 3_000;
const POLL_MS = 500;

export interface LeaderWait {
  readonly store: Pick<Store, 'range'>;
  readonly keys: Keys;
  readonly clock: Clock;
  /** The address of this standby's last upstream, if it has one. Never rejects. */
  readonly upstream: () => Promise<string | undefined>;
  /** Removes an operator's request to found the cluster from this member, and says whether there was one. Never rejects. */
  readonly takeRequest: () => Promise<boolean>;
  readonly onRequest: () => void;
  readonly onWait: (upstream: string) => void;
  readonly onUnanswered: (why: string) => void;
  readonly isOver: () => boolean;
}

/**
 * Runs before the HA loop, so a member that waits publishes nothing and delays no election. Like the wait for etcd, it has no time
 * limit, and ends when an operator asks or the agent is stopped. Returns whether it has waited.
 */
export async function awaitLeaderOfUpstream(wait: LeaderWait): Promise<boolean> {
  const { keys, clock, isOver } = wait;
  if (await hasKey(keys.initialize, wait)) return false;
  const upstream = await wait.upstream();
  if (upstream === undefined) return false;
  // A request that was made before this wait is about an earlier state of the data.
  await wait.takeRequest();
  wait.onWait(upstream);
  // I2: a silent upstream is no reason to go on. It may be restarting, and then has commits that this standby lacks.
  while (!isOver() && !(await hasKey(keys.leader, wait))) {
    if (await wait.takeRequest()) {
      wait.onRequest();
      break;
    }
    await pause(clock, POLL_MS);
  }
  return true;
}

async function hasKey(key: string, { store, clock, isOver, onUnanswered }: LeaderWait): Promise<boolean> {
  while (!isOver()) {
    const answer = await store.range(key, { budgetMs: READ_MS });
    if (answer.kind === 'ok') return answer.keyValues.some((each) => each.key === key);
    onUnanswered(answer.why);
    await pause(clock, READ_MS);
  }
  return false;
}
