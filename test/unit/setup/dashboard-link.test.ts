import { expect, test } from 'vitest';
import { endpointsOf } from '../../../src/setup/render/endpoints-file.ts';
import { specOf } from './fixtures.ts';

test.each([
  ['{admins: []}', true],
  ['{admins: [10.0.0.5]}', undefined],
  ['false', undefined],
])('with the firewall %s, the members learn that no link to the dashboard opens: %s', (firewall, isClosed) => {
  const spec = specOf([1], `firewall: ${firewall}\ndashboard: {users: {admin: {password: {secret: admin.hash}}}}`);
  expect(endpointsOf({ spec }).isDashboardClosed).toBe(isClosed);
});
