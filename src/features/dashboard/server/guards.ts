// The checks that every request passes before it reaches a route.
import { isIP } from 'node:net';
import type { HttpBindings } from '@hono/node-server';
import type { Context, MiddlewareHandler } from 'hono';
import { secureHeaders } from 'hono/secure-headers';
import type { ContentfulStatusCode } from 'hono/utils/http-status';
import { withoutBrackets } from '../../../core/basics/host-brackets.ts';
import { DASHBOARD_ERRORS } from '../../../errors/features/dashboard.ts';
import type { Problem } from '../../../errors/problem.ts';
import type { Visitor } from './sessions.ts';

export interface Env {
  readonly Bindings: HttpBindings;
  readonly Variables: { readonly visitor: Visitor; readonly writeBody?: () => void };
}

export function refuse(context: Context, status: ContentfulStatusCode, { code, message, hint }: Problem): Response {
  return context.json({ code, message, hint }, status);
}

const SELF = ["'self'"];
const NONE = ["'none'"];

export const securityHeaders = secureHeaders({
  contentSecurityPolicy: {
    defaultSrc: NONE,
    scriptSrc: SELF,
    styleSrc: SELF,
    imgSrc: SELF,
    connectSrc: SELF,
    baseUri: NONE,
    formAction: NONE,
    frameAncestors: NONE,
    requireTrustedTypesFor: ["'script'"],
  },
  xFrameOptions: 'DENY',
  // HSTS applies to every port of a host name, and would break the host's other services.
  strictTransportSecurity: false,
});

/** Refuses DNS rebinding, which needs a name that another site controls. An IP address cannot be rebound. */
export function hostCheck(isKnownName: (name: string) => boolean): MiddlewareHandler<Env> {
  return async (context, next) => {
    const name = new URL(context.req.url).hostname.replace(/\.$/, '');
    if (isIP(withoutBrackets(name)) !== 0 || name === 'localhost' || isKnownName(name)) return next();
    return refuse(context, 421, DASHBOARD_ERRORS.unknownHost({ name }));
  };
}

/** Refuses a change that another site or port asks for. This also covers the login, which has no CSRF token yet. */
export const originCheck: MiddlewareHandler<Env> = async (context, next) => {
  const { req } = context;
  if (req.method === 'GET' || req.method === 'HEAD') return next();
  // A cross-origin request with this content type needs a preflight, which is never granted.
  const isJson = req.header('content-type')?.split(';')[0] === 'application/json';
  return isJson && isSameOrigin(context) ? next() : refuse(context, 403, DASHBOARD_ERRORS.crossSite());
};

function isSameOrigin({ req }: Context): boolean {
  const site = req.header('sec-fetch-site');
  const origin = req.header('origin');
  if (site !== undefined) return site === 'same-origin';
  return origin === undefined || (URL.canParse(origin) && new URL(origin).host === req.header('host'));
}
