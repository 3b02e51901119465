import { lsnFrom } from '../core/layout/fields.ts';
import { request as requestPlain } from 'node:http';
import { request as requestTls } from 'node:https';
import type { PeerAnswer } from '../core/model/observation.ts';
import { unknown } from '../core/model/seen.ts';
import type { Clock } from '../ports/clock.ts';
import { apiClient, type ApiClientOptions, httpUrlFrom, trust, withPath } from '../api/client.ts';
import { heartbeatClient, type HeartbeatStream } from '../api/peers/heartbeat-client.ts';
import type { PostgresSign } from '../core/model/leader-signs.ts';
import type { Upstream } from '../core/model/local-postgres.ts';
import type { BeatSink, ForgetRequest, Peers, GrantAnswer, GrantRequest } from '../ports/peers.ts';
import { forgetBody, grantBody } from '../api/peers/failsafe-body.ts';
import { peerAnswerFrom } from '../api/peers/peer-status.ts';
import { patienceOf } from '../system/after-reading.ts';
import { probePostgres } from './probe-postgres.ts';

const bodyBytesMax = 1_048_576;
const refusalShown = 200;

export type HttpAnswer =
  | { readonly kind: 'ok'; readonly status: number; readonly body: string }
  | { readonly kind: 'silent'; readonly why: string; readonly wasConnected?: true };

/** GET with a timeout, for any status. Sends no password, because these endpoints need none. */
export function httpGet(
  url: string,
  budgetMs: number,
  access: ApiClientOptions = { isInsecure: true },
): Promise<HttpAnswer> {
  return new Promise((resolve) => {
    const silent = (why: string): void => resolve({ kind: 'silent', why });
    const target = httpUrlFrom(url);
    if (target === undefined) return silent(`${url} is not a valid REST API URL`);
    const options = { agent: false, signal: patienceOf(budgetMs), ...trust(access) };
    const send = target.protocol === 'https:' ? requestTls : requestPlain;
    const request = send(target, options, (response) => {
      let body = '';
      response.setEncoding('utf8');
      response.on('data', (chunk: string) => {
        body += chunk;
        if (body.length > bodyBytesMax) request.destroy(new Error('the response is too large'));
      });
      response.on('error', (error) => silent(error.message));
      response.on('end', () => resolve({ kind: 'ok', status: response.statusCode ?? 0, body }));
    });
    let wasConnected = false;
    request.on('socket', (socket) => socket.once('connect', () => (wasConnected = true)));
    request.on('error', (error) => {
      if (error.name !== 'AbortError') return silent(error.message);
      resolve({ kind: 'silent', why: `no answer within ${budgetMs} ms`, ...(wasConnected && { wasConnected }) });
    });
    request.end();
  });
}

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
    const answer = await httpGet(apiUrl, budgetMs, this.access);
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

  heartbeat(apiUrl: string, sink: BeatSink, budgetMs: number): HeartbeatStream {
    return heartbeatClient(this.access)(apiUrl, sink, budgetMs);
  }

  probePostgres(where: Upstream, budgetMs: number): Promise<PostgresSign> {
    return probePostgres(where, budgetMs);
  }
}
