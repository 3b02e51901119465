// Requests to webhooks, Slack, Telegram, PagerDuty and the heartbeat URL.
import { readFile } from 'node:fs/promises';
import { Agent as HttpAgent, request as httpRequest, type IncomingHttpHeaders, type IncomingMessage } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { createSecureContext, type SecureContext } from 'node:tls';
import { urlToHttpOptions } from 'node:url';
import { systemAuthorities } from '../../../system/trust-store.ts';
import { type AttemptControl, DeliveryError } from './attempt.ts';
import { connectTo } from './connect.ts';

export interface HttpRequest {
  readonly url: string;
  /** Sent as JSON in a POST request. Without it, the method is GET. */
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly caFile?: string | undefined;
}

const RESPONSE_LENGTH_MAX = 4_096;
/** The wait holds critical alerts too, and some services give it in milliseconds. */
const RETRY_AFTER_MS_MAX = 60_000;

/** Parsing the system's certificates takes tens of milliseconds. */
let systemContext: SecureContext | undefined;

export async function secureContextOf(caFile: string | undefined): Promise<SecureContext> {
  if (caFile !== undefined) return createSecureContext({ ca: await readFile(caFile) });
  systemContext ??= createSecureContext({ ca: systemAuthorities() });
  return systemContext;
}

/** Rejects unless the status is 2xx. A redirect is not followed, because it would take the secrets elsewhere. */
export async function sendHttp(
  { url, body, headers, caFile }: HttpRequest,
  { signal, onSent }: AttemptControl,
): Promise<void> {
  const target = new URL(url);
  const isTls = target.protocol === 'https:';
  const secureContext = isTls ? await secureContextOf(caFile) : undefined;
  const socket = await connectTo(
    urlToHttpOptions(target).hostname ?? '',
    Number(target.port || (isTls ? 443 : 80)),
    signal,
  );
  try {
    const content = body === undefined ? undefined : Buffer.from(JSON.stringify(body));
    const options = {
      method: content === undefined ? 'GET' : 'POST',
      agent: isTls
        ? new HttpsAgent({ secureContext, socket })
        : Object.assign(new HttpAgent(), { createConnection: () => socket }),
      signal,
      headers: { 'User-Agent': 'Kornak', ...(content && { 'Content-Type': 'application/json' }), ...headers },
    };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      (isTls ? httpsRequest : httpRequest)(target, options, resolve).on('error', reject).end(content, onSent);
    });
    await requireSuccess(response).finally(() => response.destroy());
  } finally {
    socket.destroy();
  }
}

async function requireSuccess(response: IncomingMessage): Promise<void> {
  const { statusCode = 0, headers } = response;
  if (statusCode >= 200 && statusCode < 300) return;
  // A hosted script may answer with a redirect after it has done its work.
  const isRedirect = statusCode >= 300 && statusCode < 400;
  const retryAfterMs = retryAfterOf(headers);
  const wait = retryAfterMs === undefined ? '' : ` (retry after ${Math.ceil(retryAfterMs / 1000)} s)`;
  const detail = isRedirect ? 'redirects are not followed' : await beginningOf(response);
  const message = `HTTP ${statusCode}${wait}${detail === '' ? '' : `: ${detail}`}`;
  throw new DeliveryError(message, { mayHaveArrived: isRedirect, retryAfterMs, status: statusCode });
}

/** The header has a number of seconds, or a time on the receiver's clock. */
function retryAfterOf({ 'retry-after': value = '', date = '' }: IncomingHttpHeaders): number | undefined {
  const ms = /^\d+(\.\d+)?$/.test(value) ? Number(value) * 1000 : Date.parse(value) - (Date.parse(date) || Date.now());
  return ms > 0 ? Math.min(ms, RETRY_AFTER_MS_MAX) : undefined;
}

async function beginningOf(response: IncomingMessage): Promise<string> {
  let text = '';
  try {
    for await (const chunk of response.setEncoding('utf8')) {
      text += String(chunk);
      if (text.length > RESPONSE_LENGTH_MAX) break;
    }
  } catch {
    // The status is reason enough.
  }
  return text.slice(0, RESPONSE_LENGTH_MAX).trim();
}

/** The parts of a URL that may be credentials. A receiver's error page often repeats them. */
export function secretsInUrl(url: string): readonly string[] {
  const { pathname, password, searchParams } = new URL(url);
  return [password, ...searchParams.values(), ...pathname.split('/').filter((part) => part.length >= 8)];
}
