// Keeps a standby from founding its cluster a second time in an empty etcd, while the first one still runs.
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
  /** The address of this standby's last upstream, if that answers with the same system identifier. Never rejects. */
  readonly liveUpstream: () => Promise<string | undefined>;
  readonly onWait: (upstream: string) => void;
  readonly onUnanswered: (why: string) => void;
  readonly isOver: () => boolean;
}

/**
 * Runs before the HA loop, so a member that waits publishes nothing and delays no election. Like the wait for etcd, it has no time
 * limit, and ends when the agent is stopped. Returns whether it has waited.
 */
export async function awaitLeaderOfUpstream(wait: LeaderWait): Promise<boolean> {
  const { keys, clock, isOver } = wait;
  if (await hasKey(keys.initialize, wait)) return false;
  const upstream = await wait.liveUpstream();
  if (upstream === undefined) return false;
  wait.onWait(upstream);
  // I2: the upstream is not asked again. It is silent while an operator restarts it, and then has commits that this standby lacks.
  while (!isOver() && !(await hasKey(keys.leader, wait))) await pause(clock, POLL_MS);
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
