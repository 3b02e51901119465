// The dashboard's HTTP routes.
import { timingSafeEqual } from 'node:crypto';
import { type Context, Hono, type MiddlewareHandler } from 'hono';
import { bodyLimit } from 'hono/body-limit';
import { deleteCookie, getCookie, setCookie } from 'hono/cookie';
import { DAY_MS, HOUR_MS } from '../../../core/basics/magnitudes.ts';
import { recordFromJson, textField } from '../../../core/layout/fields.ts';
import { DASHBOARD_ERRORS } from '../../../errors/features/dashboard.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { actionFrom } from '../actions/action.ts';
import { requestedRecipe } from '../connect.ts';
import type { Dashboard } from '../dashboard.ts';
import { failureOf } from '../failure.ts';
import type { SessionInfo, StatsTopic } from '../protocol.ts';
import { shownLoad } from '../state/shown-statement.ts';
import { type Assets, assetResponse } from './assets.ts';
import { directJson, directResponses } from './direct-response.ts';
import { eventStreams } from './event-stream.ts';
import { type Env, hostCheck, originCheck, refuse, securityHeaders } from './guards.ts';
import { LoginLimit } from './login-limit.ts';
import { SESSION_MS, type Sessions, type Visitor } from './sessions.ts';

export interface AppParts {
  readonly dashboard: Dashboard;
  readonly assets: Assets;
  readonly sessions: Sessions;
  readonly isTls: boolean;
  readonly isKnownName: (name: string) => boolean;
  readonly onLogin: (attempt: { readonly user: string; readonly from: string; readonly isAccepted: boolean }) => void;
}

const BODY_BYTES_MAX = 256 * 1024;
const USER_LENGTH_MAX = 64;

export function dashboardApp(parts: AppParts): Hono<Env> {
  const { dashboard, assets, sessions } = parts;
  const app = new Hono<Env>();
  const openStream = eventStreams(dashboard);
  app.use(directResponses, securityHeaders, hostCheck(parts.isKnownName), originCheck);
  app.use('/api/*', (context, next) => {
    context.header('Cache-Control', 'no-store');
    return next();
  });
  app.post(
    '/api/*',
    bodyLimit({ maxSize: BODY_BYTES_MAX, onError: (it) => refuse(it, 413, DASHBOARD_ERRORS.tooLarge()) }),
  );
  app.post('/api/login', login(parts));

  app.use('/api/*', requireSession(sessions));
  app.get('/api/session', (context) => context.json(sessionInfo(context.var.visitor, dashboard)));
  app.post('/api/logout', (context) => {
    sessions.logOut(tokenOf(context));
    deleteCookie(context, cookieName(context));
    return context.json({});
  });
  app.get('/api/stream', (context) => {
    const token = tokenOf(context);
    return openStream(context, () => sessions.visitor(token) !== undefined);
  });
  addReadRoutes(app, dashboard);

  app.post('/api/*', requireOperator);
  app.post('/api/plan', async (context) => {
    const action = actionFrom(await context.req.text());
    return context.json(await dashboard.operations.plan(action, context.var.visitor.user));
  });
  app.post('/api/operations', async (context) => {
    const action = actionFrom(await context.req.text());
    return context.json(await dashboard.operations.start(action, context.var.visitor.user), 202);
  });

  app.get('*', (context) => assetResponse(context, assets) ?? context.notFound());
  app.onError((error, context) => {
    if (error instanceof KornakError)
      return context.json(failureOf(error), error.problem.code === DASHBOARD_ERRORS.invalidRequest.code ? 400 : 409);
    dashboard.source.logError(error);
    return context.json(failureOf(error), 500);
  });
  return app;
}

function addReadRoutes(app: Hono<Env>, dashboard: Dashboard): void {
  const get = (path: string, read: (member: string, context: Context<Env>) => unknown): void =>
    void app.get(`/api/${path}`, async (context) =>
      directJson(context, await read(context.req.query('member') ?? '', context)),
    );
  get('history', () => dashboard.history.recent(HOUR_MS));
  get('history/day', () => dashboard.history.recent(DAY_MS));
  get('load', async (member, { req, var: { visitor } }) =>
    shownLoad(await dashboard.history.load(req.query(), member), visitor.role),
  );
  get('samples', (_, { req }) => dashboard.history.samples(req.query()));
  get('growth', () => dashboard.history.growth());
  get('advice', () => dashboard.advice());
  get('config', (_, { var: { visitor } }) => dashboard.configDocument(visitor.role));
  get('connect', (_, { req }) => requestedRecipe(dashboard.source, req.query(), dashboard.source.endpointsFile));
  get('settings', (member) => dashboard.settings(member));
  get('databases', (member) => dashboard.databases(member));
  get('sessions', (member, { req, var: { visitor } }) =>
    dashboard.sessions(member, req.query('all') === 'true', visitor.role),
  );
  get('stats/:topic{queries|tables|locks}', (member, { req, var: { visitor } }) =>
    dashboard.stats(req.param('topic') as StatsTopic, member, req.query('database') || undefined, visitor.role),
  );
}

/** Browsers share cookies between the ports of a host, so each dashboard uses its own name. */
function cookieName({ req }: Context): string {
  return `kornak_session_${new URL(req.url).port}`;
}

function tokenOf(context: Context): string | undefined {
  return getCookie(context, cookieName(context));
}

function sessionInfo(visitor: Visitor, { source }: Dashboard): SessionInfo {
  return { ...visitor, cluster: source.cluster };
}

function login({ sessions, dashboard, isTls, onLogin }: AppParts): (context: Context<Env>) => Promise<Response> {
  const limit = new LoginLimit();
  return async (context) => {
    if (!sessions.hasUsers) return refuse(context, 403, DASHBOARD_ERRORS.noUsers());
    const body = recordFromJson(await context.req.text()) ?? {};
    const user = (textField(body, 'user') ?? '').slice(0, USER_LENGTH_MAX + 1);
    const from = context.env.incoming.socket.remoteAddress ?? '';
    const seconds = limit.take(from, user, performance.now());
    if (seconds > 0) {
      context.header('Retry-After', String(seconds));
      return refuse(context, 429, DASHBOARD_ERRORS.tooManyLogins({ seconds }));
    }
    const token = await sessions.logIn(user, textField(body, 'password') ?? '');
    const visitor = sessions.visitor(token);
    onLogin({ user, from, isAccepted: token !== undefined });
    if (token === undefined || visitor === undefined) return refuse(context, 401, DASHBOARD_ERRORS.wrongPassword());
    limit.forget(from, user);
    sessions.logOut(tokenOf(context));
    const secure = isTls || context.req.header('x-forwarded-proto') === 'https';
    setCookie(context, cookieName(context), token, {
      httpOnly: true,
      sameSite: 'Strict',
      secure,
      maxAge: SESSION_MS / 1000,
    });
    return context.json(sessionInfo(visitor, dashboard));
  };
}

function requireSession(sessions: Sessions): MiddlewareHandler<Env> {
  return async (context, next) => {
    const visitor = sessions.visitor(tokenOf(context));
    if (visitor === undefined) return refuse(context, 401, DASHBOARD_ERRORS.loginRequired());
    const given = Buffer.from(context.req.header('x-csrf-token') ?? '');
    const expected = Buffer.from(visitor.csrfToken);
    if (context.req.method === 'POST' && (given.length !== expected.length || !timingSafeEqual(given, expected)))
      return refuse(context, 403, DASHBOARD_ERRORS.crossSite());
    context.set('visitor', visitor);
    return next();
  };
}

const requireOperator: MiddlewareHandler<Env> = async (context, next) => {
  const { role, user } = context.var.visitor;
  if (role === 'operator') return next();
  return refuse(context, 403, DASHBOARD_ERRORS.viewerOnly({ user }));
};
