// Requests to webhooks, Slack, Telegram and the heartbeat URL.
import { readFile } from 'node:fs/promises';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { createSecureContext, type SecureContext } from 'node:tls';
import { systemAuthorities } from '../../../system/trust-store.ts';

export interface HttpRequest {
  readonly url: string;
  /** Sent as JSON in a POST request. Without it, the method is GET. */
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly caFile?: string | undefined;
}

const RESPONSE_LENGTH_MAX = 4_096;

/** Parsing the system's certificates takes tens of milliseconds. */
let systemContext: SecureContext | undefined;

export async function secureContextOf(caFile: string | undefined): Promise<SecureContext> {
  if (caFile !== undefined) return createSecureContext({ ca: await readFile(caFile) });
  systemContext ??= createSecureContext({ ca: systemAuthorities() });
  return systemContext;
}

/** Rejects unless the status is 2xx. A redirect is not followed, because it would take the secrets elsewhere. */
export async function sendHttp({ url, body, headers, caFile }: HttpRequest, signal: AbortSignal): Promise<void> {
  const target = new URL(url);
  const isTls = target.protocol === 'https:';
  const content = body === undefined ? undefined : Buffer.from(JSON.stringify(body));
  const options = {
    method: content === undefined ? 'GET' : 'POST',
    agent: false,
    signal,
    headers: { 'User-Agent': 'Kornak', ...(content && { 'Content-Type': 'application/json' }), ...headers },
    ...(isTls && { secureContext: await secureContextOf(caFile) }),
  };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    (isTls ? httpsRequest : httpRequest)(target, options, resolve).on('error', reject).end(content);
  });
  try {
    const { statusCode = 0 } = response;
    if (statusCode >= 200 && statusCode < 300) return;
    const isRedirect = statusCode >= 300 && statusCode < 400;
    const detail = isRedirect ? 'redirects are not followed' : await beginningOf(response);
    throw new Error(`HTTP ${statusCode}${detail === '' ? '' : `: ${detail}`}`);
  } finally {
    response.destroy();
  }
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
