import { expect, test } from 'vitest';
import { matchRoute } from '../../../src/features/host/routes.ts';
import { FEATURES } from '../../../src/features/registry.ts';

test.each([
  ['monitor', '/stats/nope', undefined, 400, 'view'],
  ['monitor', '/stats/tables?limit=0', undefined, 400, 'limit'],
  ['monitor', '/stats/tables?sort=mean', undefined, 400, 'sort'],
  ['monitor', '/stats/wal?sort=size', undefined, 400, 'sort'],
  ['monitor', '/logs?since=yesterday', undefined, 400, 'yesterday'],
  ['monitor', '/logs?source=agent,nope', undefined, 400, 'source'],
  ['monitor', '/logs?after=e30', undefined, 400, 'after'],
  ['alerts', '/silences', { alert: 'all', seconds: 0 }, 400, 'duration'],
  ['alerts', '/test', { channel: 1 }, 400, 'channel'],
  ['alerts', '/forget', {}, 400, 'member'],
  ['admin', '/access', { change: { kind: 'drop-user' } }, 409, 'change.name'],
  ['admin', '/rotation/1/forget', { phase: 'switching' }, 409, 'phase'],
] as const)(
  '%s refuses %s with the body %j before it does anything',
  async (...[feature, target, body, status, named]) => {
    const [path = '', search] = target.split('?');
    const request = {
      feature,
      path,
      query: Object.fromEntries(new URLSearchParams(search)),
      isAuthenticated: false,
      isTls: false,
    };
    const found = matchRoute((await FEATURES[feature]()).routes, {
      ...request,
      method: body ? 'POST' : 'GET',
      body: body ?? {},
    });
    expect(await found?.route.handle(found.request, undefined)).toMatchObject({
      status,
      body: { message: expect.stringContaining(named) },
    });
  },
);
