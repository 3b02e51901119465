import { lsnFrom } from '../core/layout/fields.ts';
import type { PeerAnswer } from '../core/model/observation.ts';
import { unknown } from '../core/model/seen.ts';
import type { Clock } from '../ports/clock.ts';
import { apiClient, type ApiClientOptions, withPath } from '../api/client.ts';
import { heartbeatClient, type HeartbeatStream } from '../api/peers/heartbeat-client.ts';
import type { PostgresSign } from '../core/model/leader-signs.ts';
import type { Upstream } from '../core/model/local-postgres.ts';
import type { BeatSink, ForgetRequest, Peers, GrantAnswer, GrantRequest } from '../ports/peers.ts';
import { forgetBody, grantBody } from '../api/peers/failsafe-body.ts';
import { peerAnswerFrom } from '../api/peers/peer-status.ts';
import { httpGetOften } from './http-get.ts';
import { probePostgres } from './probe-postgres.ts';

const refusalShown = 200;

export class HttpPeers implements Peers {
  readonly #clock: Clock;
  /** Credentials and TLS options for other members. A reload replaces them. */
  access: ApiClientOptions;

  constructor(clock: Clock, access: ApiClientOptions) {
    this.#clock = clock;
    this.access = access;
  }

  async probe(apiUrl: string, budgetMs: number): Promise<PeerAnswer> {
    // Date the result by the request: the state may have changed since the response was sent.
    const askedMs = this.#clock.bootMs();
    const answer = await httpGetOften(apiUrl, budgetMs, this.access);
    if (answer.kind === 'silent') return { ...answer, kind: 'unknown' };
    // Ignore the status code, which is only the result of a health check.
    return peerAnswerFrom(answer.body, askedMs) ?? unknown(`the response from ${apiUrl} is not a status document`);
  }

  async askFailsafe(apiUrl: string, request: GrantRequest, budgetMs: number): Promise<GrantAnswer> {
    const url = withPath(apiUrl, '/failsafe');
    if (url === undefined) return { kind: 'refused', why: `${apiUrl} is not a valid REST API URL` };
    const reply = await apiClient(this.access)({ method: 'POST', url, body: grantBody(request), budgetMs });
    if (reply.kind !== 'answered') return { kind: 'refused', why: reply.why };
    if (reply.status === 200 && reply.body === 'Accepted') return { kind: 'accepted', reachedLsn: lsnFrom(reply.lsn) };
    return { kind: 'refused', why: `${reply.status} ${reply.body.slice(0, refusalShown)}` };
  }

  async forgetFailsafe(apiUrl: string, request: ForgetRequest, budgetMs: number): Promise<void> {
    const url = withPath(apiUrl, '/failsafe');
    if (url !== undefined) await apiClient(this.access)({ method: 'DELETE', url, body: forgetBody(request), budgetMs });
  }

  async wake(apiUrl: string, budgetMs: number): Promise<void> {
    const url = withPath(apiUrl, '/wakeup');
    if (url !== undefined) await apiClient(this.access)({ method: 'POST', url, budgetMs });
  }

  heartbeat(apiUrl: string, sink: BeatSink, budgetMs: number): HeartbeatStream {
    return heartbeatClient(this.access)(apiUrl, sink, budgetMs);
  }

  probePostgres(where: Upstream, budgetMs: number): Promise<PostgresSign> {
    return probePostgres(where, budgetMs);
  }
}
