// Calls the REST API of another agent. Network errors are returned as values, for the caller to interpret.
import { createReadStream } from 'node:fs';
import { type ClientRequest, request as httpRequest, type IncomingMessage, type RequestOptions } from 'node:http';
import { type Agent, request as httpsRequest } from 'node:https';
import type { OnReadOpts } from 'node:net';
import { type ConnectionOptions, createSecureContext } from 'node:tls';
import { withoutBrackets } from '../core/basics/host-brackets.ts';
import { afterReading } from '../system/after-reading.ts';
import { readInput, readInputSync } from '../system/read-input.ts';
import type { Redacted } from '../core/model/redacted.ts';
import type { Problem } from '../errors/problem.ts';
import { type ConnectResult, tryConnecting } from '../system/tcp-probe.ts';
import { causeFromHeader } from './http/cause-header.ts';
import { compactJson } from '../core/layout/compact-json.ts';
import { KeptConnections } from './kept-connections.ts';
import { watchHandshake } from './silent-host.ts';
import type { BasicAuthentication } from './security/access.ts';
import { systemAuthorities } from '../system/trust-store.ts';

export interface ApiClientOptions {
  /** Identifies the caller in the audit log of the receiving member. */
  readonly userAgent?: string;
  readonly authentication?: BasicAuthentication | undefined;
  readonly bearerToken?: Redacted<string> | undefined;
  /** Defaults to the system's CAs. */
  readonly caFile?: string | undefined;
  /** Accept any server certificate. With a client certificate, only the host name check is skipped. */
  readonly isInsecure?: boolean;
  /** The client certificate. The key may be in the same file. */
  readonly certFile?: string | undefined;
  readonly keyFile?: string | undefined;
  readonly keyPassword?: Redacted<string> | undefined;
}

export type ApiReply =
  /** `lsn`, `code` and `feature` are the `lsn`, `X-Kornak-Error-Code` and `X-Kornak-Feature` headers. */
  | {
      readonly kind: 'answered';
      readonly status: number;
      readonly body: string;
      readonly lsn?: string;
      readonly code?: string;
      readonly feature?: string;
      /** Why the leader refused a switchover or failover. */
      readonly cause?: Problem;
    }
  /** The connection failed or broke. The request may have arrived, unless `isUnsent` is set. */
  | { readonly kind: 'unreachable'; readonly why: string; readonly isUnsent?: boolean }
  /** `limitMs` is set if a limit other than the call's budget has ended it. */
  | { readonly kind: 'late'; readonly why: string; readonly limitMs?: number };

export interface ApiCall {
  readonly method: 'GET' | 'POST' | 'PATCH' | 'PUT' | 'DELETE';
  readonly url: string;
  readonly body?: unknown;
  readonly budgetMs: number;
  /** The call is late as soon as the host has left the TCP handshake unanswered for this long. */
  readonly handshakeMs?: number;
  /** Overrides the client's `userAgent` for this call. */
  readonly userAgent?: string;
  /** For periodic calls. A GET over TLS then uses a connection that an earlier one has left open. */
  readonly reusesConnection?: boolean;
  /** With `reusesConnection`: the call fails if the member's port accepts no new connections. */
  readonly checksPort?: boolean;
}

const ANSWER_BYTES_MAX = 8 * 1024 * 1024;
/** An operation can take minutes, but a live host accepts a connection at once. */
export const CONNECT_MS = 5_000;

/** After this much silence, Node.js sends ten keepalives, a second apart. A host that loses power would otherwise use up the call's budget. */
const KEEPALIVE_MS = 5_000;
const DEAD_HOST_CODES = new Set(['ETIMEDOUT', 'EHOSTUNREACH', 'ENETUNREACH']);

/** Never rejects. */
export type CallApi = (call: ApiCall) => Promise<ApiReply>;

export function apiClient(options: ApiClientOptions): CallApi {
  return (call) =>
    callWithBestConnection(call, options).catch(
      (error: unknown) => ({ kind: 'unreachable', why: String(error) }) as const,
    );
}

/** Replaces the path of an api_url, which ends in /patroni. Undefined if the URL is invalid. */
export function withPath(apiUrl: string, path: string): string | undefined {
  const base = httpUrlFrom(apiUrl);
  return base && new URL(path, base).href;
}

/** Undefined unless the text is an HTTP or HTTPS URL. Values from etcd cannot be trusted to be valid. */
export function httpUrlFrom(text: string): URL | undefined {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  return url?.protocol === 'http:' || url?.protocol === 'https:' ? url : undefined;
}

function settingsOf(method: ApiCall['method'], bodyBytes: number, options: ApiClientOptions): RequestOptions {
  return {
    method,
    agent: false,
    headers: {
      ...credentials(options.authentication),
      ...(options.bearerToken && { Authorization: `Bearer ${options.bearerToken.reveal()}` }),
      'User-Agent': options.userAgent ?? 'Kornak',
      'Content-Length': bodyBytes,
    },
  };
}

/**
 * Starts a GET request on a new connection, with the configured credentials and TLS options. `onread` receives all input, and must
 * push to the socket what the HTTP parser needs.
 */
export function beginRequest(target: URL, options: ApiClientOptions, onread: OnReadOpts): ClientRequest {
  const settings = { ...settingsOf('GET', 0, options), onread };
  return target.protocol === 'https:'
    ? httpsRequest(target, { ...settings, ...trust(options) })
    : httpRequest(target, settings);
}

/** By options object, so that new certificates get new connections. */
const pools = new WeakMap<ApiClientOptions, KeptConnections>();

export function keptConnections(options: ApiClientOptions): KeptConnections {
  const pool = pools.get(options) ?? new KeptConnections();
  pools.set(options, pool);
  return pool;
}

/** An open connection would hide a port that is closed or blocked. */
export function tryPort({ hostname, port }: URL, budgetMs: number): Promise<ConnectResult> {
  return tryConnecting(withoutBrackets(hostname), Number(port || 443), budgetMs);
}

async function callWithBestConnection(call: ApiCall, options: ApiClientOptions): Promise<ApiReply> {
  const target = call.method === 'GET' && call.reusesConnection === true ? httpUrlFrom(call.url) : undefined;
  if (target?.protocol !== 'https:') return callOnce(call, options);
  const pool = keptConnections(options);
  if (!pool.has(target) || call.checksPort !== true) return callOnce(call, options, pool.agent);
  const endS = process.uptime() + call.budgetMs / 1000;
  const { kind } = await tryPort(target, call.budgetMs);
  if (kind === 'silent') return lateReply(call.budgetMs);
  const budgetMs = Math.max(0, 1000 * (endS - process.uptime()));
  // After a failure, a new connection reports the cause.
  return callOnce({ ...call, budgetMs }, options, kind === 'accepted' && pool.agent);
}

function lateReply(budgetMs: number): Extract<ApiReply, { kind: 'late' }> {
  return { kind: 'late', why: `no answer within ${Math.round(budgetMs / 1000)} seconds` };
}

/** Wraps `callApi` to reuse connections for repeated calls. As on a new connection, each fails if the member's port is closed or blocked. */
export function periodic(callApi: CallApi): CallApi {
  return (call) => callApi({ ...call, reusesConnection: true, checksPort: true });
}

function callOnce(call: ApiCall, options: ApiClientOptions, agent: Agent | false = false): Promise<ApiReply> {
  const { method, url, body, budgetMs, handshakeMs, userAgent } = call;
  const target = httpUrlFrom(url);
  if (target === undefined) return Promise.resolve({ kind: 'unreachable', why: `${url} is not a valid REST API URL` });
  const bytes = body === undefined ? undefined : Buffer.from(compactJson(body), 'utf8');
  const isTls = target.protocol === 'https:';
  const settings = settingsOf(method, bytes?.length ?? 0, { ...options, ...(userAgent && { userAgent }) });
  const endS = process.uptime() + budgetMs / 1000;
  return new Promise((resolve) => {
    const sent = isTls
      ? httpsRequest(target, { ...settings, agent, ...trust(options) })
      : httpRequest(target, settings);
    let isUnsent = true;
    let isWaiting = true;
    const giveUp = (reply: ApiReply): void => {
      isWaiting = false;
      resolve(reply);
      sent.destroy();
    };
    sent.on('socket', (socket) => {
      if (handshakeMs !== undefined && !sent.reusedSocket)
        watchHandshake(socket, sent.host, handshakeMs, () =>
          giveUp({ ...lateReply(handshakeMs), limitMs: handshakeMs }),
        );
      if (sent.reusedSocket) isUnsent = false;
      else
        socket.once(isTls ? 'secureConnect' : 'connect', () => {
          isUnsent = false;
          socket.setKeepAlive(true, KEEPALIVE_MS);
        });
    });
    const cancel = afterReading(budgetMs, () => giveUp(lateReply(budgetMs)));
    const cancelConnecting = afterReading(CONNECT_MS, () => {
      if (isUnsent) sent.destroy(new Error(`no connection within ${CONNECT_MS / 1000} seconds`));
    });
    sent.on('response', (answer) => {
      isWaiting = false;
      resolve(replyFrom(answer));
    });
    sent.on('error', (error) => {
      // The member may have closed the idle connection, or have restarted. Only a new one shows whether it answers.
      const leftMs = Math.max(0, 1000 * (endS - process.uptime()));
      if (sent.reusedSocket && isWaiting) resolve(callOnce({ ...call, budgetMs: leftMs }, options));
      else if (!isUnsent && DEAD_HOST_CODES.has(codeOf(error)))
        resolve({ kind: 'late', why: 'its host has stopped answering' });
      else resolve({ kind: 'unreachable', why: error.message === '' ? codeOf(error) : error.message, isUnsent });
    });
    sent.on('close', () => {
      cancel();
      cancelConnecting();
    });
    sent.end(bytes);
  });
}

async function replyFrom(answer: IncomingMessage): Promise<ApiReply> {
  const chunks: Buffer[] = [];
  let length = 0;
  try {
    for await (const chunk of answer) {
      if (!Buffer.isBuffer(chunk)) continue;
      length += chunk.length;
      if (length > ANSWER_BYTES_MAX) return { kind: 'unreachable', why: 'the response is too large' };
      chunks.push(chunk);
    }
  } catch (error) {
    return { kind: 'unreachable', why: error instanceof Error ? error.message : 'the response is incomplete' };
  }
  const { lsn, 'x-kornak-error-code': code, 'x-kornak-feature': feature } = answer.headers;
  const cause = causeFromHeader(answer.headers['x-kornak-cause']);
  const body = Buffer.concat(chunks).toString('utf8');
  return {
    kind: 'answered',
    status: answer.statusCode ?? 0,
    body,
    ...(typeof lsn === 'string' ? { lsn } : {}),
    ...(typeof code === 'string' ? { code } : {}),
    ...(typeof feature === 'string' ? { feature } : {}),
    ...(cause && { cause }),
  };
}

/** When all addresses of a host refuse the connection, Node.js reports an error with an empty message. */
function codeOf(error: Error): string {
  return 'code' in error ? String(error.code) : 'no connection';
}

function credentials(authentication: BasicAuthentication | undefined): Record<string, string> {
  if (authentication === undefined) return {};
  const pair = `${authentication.username}:${authentication.password.reveal()}`;
  return { Authorization: `Basic ${Buffer.from(pair, 'utf8').toString('base64')}` };
}

const trusted = new WeakMap<ApiClientOptions, ConnectionOptions>();

/** Reads the TLS files once per options object, so a disk that stalls later delays no request. Throws if they are unusable. */
export function trust(options: ApiClientOptions): ConnectionOptions {
  return (
    trusted.get(options) ??
    buildTrust(
      options,
      tlsPaths(options).map((path) => (path === undefined ? undefined : readInputSync(path))),
    )
  );
}

/** Prepares `trust` without blocking the event loop on the disk. Rejects if the files are unusable. */
export async function loadTrust(options: ApiClientOptions): Promise<void> {
  buildTrust(
    options,
    await Promise.all(
      tlsPaths(options).map(async (path) => (path === undefined ? undefined : readInput(createReadStream(path), path))),
    ),
  );
}

function tlsPaths({ caFile, certFile, keyFile = certFile }: ApiClientOptions): readonly (string | undefined)[] {
  return [caFile, certFile, keyFile];
}

function buildTrust(options: ApiClientOptions, [named, cert, key]: readonly (Buffer | undefined)[]): ConnectionOptions {
  const { certFile, keyPassword, isInsecure } = options;
  const rejectUnauthorized = isInsecure !== true || certFile !== undefined;
  const ca = named ?? (rejectUnauthorized ? systemAuthorities() : undefined);
  const made = {
    rejectUnauthorized,
    ...(isInsecure === true && { checkServerIdentity: () => undefined }),
    ...((ca ?? cert) && { secureContext: createSecureContext({ ca, cert, key, passphrase: keyPassword?.reveal() }) }),
  };
  trusted.set(options, made);
  return made;
}
