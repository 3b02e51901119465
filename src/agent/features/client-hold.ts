// Asks the routing feature to hold clients in PgBouncer during a switchover or a restart of the primary.
import { recordFromJson } from '../../core/layout/fields.ts';
import type { Keys } from '../../core/layout/keys.ts';
import type { SerializedReply } from '../../core/model/feature-messages.ts';
import type { Snapshot } from '../../core/model/snapshot.ts';
import { ROUTING_ERRORS } from '../../errors/features/routing.ts';
import type { Problem } from '../../errors/problem.ts';
import type { FeatureApi } from '../../ports/feature-api.ts';
import type { Log } from '../../ports/log.ts';
import type { Store } from '../../ports/store.ts';
import { logProblem } from '../log/log-problem.ts';

export interface ClientHoldOptions {
  readonly features: Pick<FeatureApi, 'call'>;
  readonly store: Pick<Store, 'range'>;
  readonly keys: Keys;
  readonly log: Log;
}

const LOOKUP_MS = 1_000;
/** The longest drain_timeout, and time for the feature host to start. */
const CALL_MS = 20_000;

export class ClientHold {
  readonly #options: ClientHoldOptions;
  #request: Promise<boolean> | undefined;

  constructor(options: ClientHoldOptions) {
    this.#options = options;
  }

  /** Returns a problem only if the stop must be cancelled. After any other failure it proceeds. Never rejects. */
  begin(): Promise<Problem | undefined> {
    const request = this.#hold();
    this.#request = request.then(({ wasAsked }) => wasAsked);
    return request.then(({ refusal }) => refusal);
  }

  /** Withdraws the request once this member is the running primary again, or no longer leads. */
  look({ observation: { job, lease, postgres } }: Snapshot): void {
    const request = this.#request;
    if (request === undefined || job?.job.kind === 'stop' || job?.job.kind === 'restart') return;
    if (lease.kind === 'held' && postgres.sql.kind !== 'seen') return;
    this.#request = undefined;
    void request.then((wasAsked) => (wasAsked ? this.#call('DELETE') : undefined));
  }

  async #hold(): Promise<{ readonly wasAsked: boolean; readonly refusal?: Problem }> {
    const { store, keys, log } = this.#options;
    // Without a registered PgBouncer, this one read is all that a planned stop pays.
    const online = await store.range(`${keys.features}/routing/online/pgbouncer`, { budgetMs: LOOKUP_MS });
    if (online.kind !== 'ok' || online.keyValues.length === 0) return { wasAsked: false };
    const { status, json } = await this.#call('POST');
    if (status === 200) return { wasAsked: true };
    const reply = recordFromJson(json) ?? {};
    if (reply['code'] === ROUTING_ERRORS.notDrained.code)
      return { wasAsked: true, refusal: reply as unknown as Problem };
    logProblem(log, 'WARNING', ROUTING_ERRORS.notPaused({ proxy: 'PgBouncer', reason: String(reply['message']) }));
    return { wasAsked: true };
  }

  #call(method: 'POST' | 'DELETE'): Promise<SerializedReply> {
    const request = { feature: 'routing', method, path: '/hold', query: {}, body: {} };
    return this.#options.features.call({ ...request, isAuthenticated: true, isTls: false }, CALL_MS);
  }
}
