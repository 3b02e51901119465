// A new route needs a row in test/support/access-table.ts, which says whether a stranger may use it.
import { expect, test } from 'vitest';
import { CONTRACT, HEALTH_CHECK } from '../../../src/api/contract.ts';
import { documentedRoutes } from '../../../src/api/openapi/document.ts';
import { type AppParts, dashboardApp } from '../../../src/features/dashboard/server/app.ts';
import { TASK_ROUTES } from '../../../src/features/host/routes.ts';
import { FEATURES } from '../../../src/features/registry.ts';
import { DASHBOARD_ROUTES, REST_ROUTES } from '../../support/access-table.ts';

const features = await Promise.all(Object.values(FEATURES).map((load) => load()));

test('every route of the REST API has a row, and only those for anyone are open', () => {
  const documented = CONTRACT.map((endpoint) => ({ endpoint, routes: documentedRoutes(endpoint) }));
  const own = [
    HEALTH_CHECK,
    ...documented.flatMap(({ endpoint, routes }) => (routes.length > 0 ? routes : [endpoint])),
  ];
  const forwarded = [...features, { name: ':feature', routes: TASK_ROUTES }].flatMap(({ name, routes }) =>
    routes.map(({ method, path }) => ({ method, path: `/kornak/${name}${path}`, isUnsafe: true })),
  );
  const declared = [...own, ...forwarded].map(({ method, path, isUnsafe }) => [`${method} ${path}`, isUnsafe]);
  const stated = Object.entries(REST_ROUTES).map(([route, access]) => [route, access !== 'anyone']);
  expect(Object.fromEntries(stated)).toEqual(Object.fromEntries(declared));
});

test('every route of the dashboard has a row', () => {
  // The parts are used only to answer requests.
  const { routes } = dashboardApp({} as AppParts);
  const declared = routes.filter(({ method, path }) => method !== 'ALL' && path !== '/api/*');
  expect(new Set(Object.keys(DASHBOARD_ROUTES))).toEqual(
    new Set(declared.map(({ method, path }) => `${method} ${path}`)),
  );
});
