// Reads another member's endpoints that need no password, and sends none.
import { request as requestPlain } from 'node:http';
import { type Agent, request as requestTls } from 'node:https';
import { type ApiClientOptions, httpUrlFrom, keptConnections, trust, tryPort } from '../api/client.ts';
import { patienceOf } from '../system/after-reading.ts';

const BODY_BYTES_MAX = 1_048_576;

type HttpAnswer =
  | { readonly kind: 'ok'; readonly status: number; readonly body: string }
  | { readonly kind: 'silent'; readonly why: string; readonly wasConnected?: true };

interface Connection {
  readonly agent?: Agent | false;
  /** Ends the request when its time is over. */
  readonly signal?: AbortSignal;
}

/** GET with a timeout, for any status. */
export function httpGet(
  url: string,
  budgetMs: number,
  access: ApiClientOptions = { isInsecure: true },
  { agent = false, signal = patienceOf(budgetMs) }: Connection = {},
): Promise<HttpAnswer> {
  return new Promise((resolve) => {
    const silent = (why: string): void => resolve({ kind: 'silent', why });
    const target = httpUrlFrom(url);
    if (target === undefined) return silent(`${url} is not a valid REST API URL`);
    const send = target.protocol === 'https:' ? requestTls : requestPlain;
    const request = send(target, { agent, signal, ...trust(access) }, (response) => {
      let body = '';
      response.setEncoding('utf8');
      response.on('data', (chunk: string) => {
        body += chunk;
        if (body.length <= BODY_BYTES_MAX) return;
        silent('the response is too large');
        request.destroy();
      });
      response.on('error', (error) => silent(error.message));
      response.on('end', () => resolve({ kind: 'ok', status: response.statusCode ?? 0, body }));
    });
    let wasConnected = false;
    request.on('socket', (socket) => {
      if (request.reusedSocket) wasConnected = true;
      else socket.once('connect', () => (wasConnected = true));
    });
    request.on('error', (error) => {
      if (error.name === 'AbortError') resolve({ ...late(budgetMs), ...(wasConnected && { wasConnected }) });
      // The member may have restarted. Only a new connection shows whether it answers.
      else if (request.reusedSocket) resolve(httpGet(url, budgetMs, access, { signal }));
      else silent(error.message);
    });
    request.end();
  });
}

/**
 * Answers like `httpGet`, but keeps a TLS connection open for the next request. A handshake costs both agents several times as much
 * as the request, and after a crash of the primary it would delay the failover.
 */
export async function httpGetOften(url: string, budgetMs: number, access: ApiClientOptions): Promise<HttpAnswer> {
  const target = httpUrlFrom(url);
  if (target?.protocol !== 'https:') return httpGet(url, budgetMs, access);
  const kept = keptConnections(access);
  const checking = kept.has(target) ? tryPort(target, budgetMs) : undefined;
  const [port, answer] = await Promise.all([checking, httpGet(url, budgetMs, access, { agent: kept.agent })]);
  if (port?.kind === 'silent') return late(budgetMs);
  return port?.kind === 'failed' ? { kind: 'silent', why: port.error.message } : answer;
}

function late(budgetMs: number): Extract<HttpAnswer, { kind: 'silent' }> {
  return { kind: 'silent', why: `no answer within ${budgetMs} ms` };
}
