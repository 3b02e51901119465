// Lets monitoring stand back in a change of leader. It would otherwise react on every machine at once, while the clients wait for the same servers.
import type { ClusterView } from '../../core/model/cluster.ts';

/** A change that takes longer from this stage on is worth watching. */
const LIMIT_MS = { stopping: 8_000, promoting: 2_000 };
/** Time for the waiting clients to log in to the new primary. */
const LOGINS_MS = 1_000;

type Stage = keyof typeof LIMIT_MS | 'serving';

export class LeaderChangeQuiet {
  readonly #includesFailovers: boolean;
  #period: { readonly limitMs: number; endMs: number } | undefined;

  constructor(changes: 'switchovers' | 'all') {
    this.#includesFailovers = changes === 'all';
  }

  /**
   * True from the leader's decision to stop, or from the end of a failover's election, until just after a primary runs again.
   * Call it at every change of the cluster.
   */
  isQuiet(view: ClusterView | undefined, nowMs: number): boolean {
    if (nowMs >= (this.#period?.endMs ?? Infinity)) this.#period = undefined;
    const stage = view && stageOf(view);
    if (stage === 'stopping' || (stage === 'promoting' && this.#includesFailovers))
      this.#period ??= { limitMs: nowMs + LIMIT_MS[stage], endMs: Infinity };
    if (this.#period === undefined) return false;
    if (stage === 'serving') this.#period.endMs = Math.min(this.#period.endMs, nowMs + LOGINS_MS);
    return nowMs < this.#period.limitMs;
  }
}

function stageOf({ leader, members, failover }: ClusterView): Stage | undefined {
  const { state, role } = members.find(({ name }) => name === leader?.name)?.data ?? {};
  if (state === 'stopping' && failover.value?.leader === leader?.name) return 'stopping';
  if (state !== 'running') return undefined;
  if (role === 'replica' || role === 'promoted') return 'promoting';
  return role === 'primary' ? 'serving' : undefined;
}
