// Decides when new logins wait for a planned stop. A PostgreSQL that is shutting down accepts their connections, and then rejects them.
import type { ClusterView } from '../../../core/model/cluster.ts';
import { currentHold, registeredProxies, type RoutingKeys } from '../records.ts';

/** If PostgreSQL still serves after this long, the stop is not coming, and logins must not run into their timeouts. */
const LIMIT_MS = 2_000;

/** `release` is returned once, if the hold ends while its leader still leads. */
export type LoginOrder = 'hold' | 'release' | undefined;

export class LoginHold {
  #held: { readonly id: string; readonly term: number; readonly sinceMs: number } | undefined;

  /** The request for which logins are waiting. */
  get id(): string | undefined {
    return this.#held?.id;
  }

  next(keys: RoutingKeys, { leader }: ClusterView, nowMs: number): LoginOrder {
    const hold = currentHold(keys);
    const before = this.#held;
    if (hold?.includesLogins !== true || hold.term !== leader?.term || isDraining(keys, hold.id)) {
      this.#held = undefined;
      return before !== undefined && before.term === leader?.term ? 'release' : undefined;
    }
    this.#held = before?.id === hold.id ? before : { id: hold.id, term: hold.term, sinceMs: nowMs };
    return nowMs - this.#held.sinceMs < LIMIT_MS ? 'hold' : undefined;
  }
}

/** Open transactions can take seconds, and may then cancel the stop. */
function isDraining(keys: RoutingKeys, id: string): boolean {
  return registeredProxies(keys).some(({ state, hold }) => state === 'draining' && hold?.id === id);
}
