// Writes the frequent responses straight to the socket. A body that goes through web streams costs more CPU than all the rest.
import { RESPONSE_ALREADY_SENT } from '@hono/node-server/utils/response';
import type { Context, MiddlewareHandler } from 'hono';
import type { Env } from './guards.ts';

/** Must be the first middleware, so that it sends the headers that all others have set. */
export const directResponses: MiddlewareHandler<Env> = async (context, next) => {
  await next();
  const writeBody = context.get('writeBody');
  if (writeBody === undefined) return;
  context.env.outgoing.writeHead(200, Object.fromEntries(context.res.headers));
  writeBody();
  // Hono would copy the headers of the previous response.
  context.res = undefined;
  context.res = RESPONSE_ALREADY_SENT;
};

/** `writeBody` runs after the headers have been written. */
export function respondDirectly(
  context: Context<Env>,
  headers: Record<string, string>,
  writeBody: () => void,
): Response {
  context.set('writeBody', writeBody);
  return context.body(null, 200, headers);
}

export function directJson(context: Context<Env>, value: unknown): Response {
  const body = JSON.stringify(value);
  return respondDirectly(context, { 'Content-Type': 'application/json' }, () => context.env.outgoing.end(body));
}
