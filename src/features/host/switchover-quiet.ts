// Lets monitoring stand back in a switchover. It would otherwise react on every machine at once, while the clients wait for the same servers.
import type { ClusterView } from '../../core/model/cluster.ts';

/** A switchover that takes longer is worth watching. */
const LIMIT_MS = 8_000;
/** Time for the waiting clients to log in to the new primary. */
const LOGINS_MS = 1_000;

export class SwitchoverQuiet {
  #period: { readonly sinceMs: number; endMs: number } | undefined;

  /** True from the leader's decision to stop until just after a primary runs again. Call it at every change of the cluster. */
  isQuiet(view: ClusterView | undefined, nowMs: number): boolean {
    if (nowMs >= (this.#period?.endMs ?? Infinity)) this.#period = undefined;
    const stage = view && stageOf(view);
    if (stage === 'stopping') this.#period ??= { sinceMs: nowMs, endMs: Infinity };
    if (this.#period === undefined) return false;
    if (stage === 'serving') this.#period.endMs = Math.min(this.#period.endMs, nowMs + LOGINS_MS);
    return nowMs - this.#period.sinceMs < LIMIT_MS;
  }
}

function stageOf({ leader, members, failover }: ClusterView): 'stopping' | 'serving' | undefined {
  const { state, role } = members.find(({ name }) => name === leader?.name)?.data ?? {};
  if (state === 'stopping' && failover.value?.leader === leader?.name) return 'stopping';
  return state === 'running' && role === 'primary' ? 'serving' : undefined;
}
