import { expect, test } from 'vitest';
import { MockCluster } from '../../support/mock-cluster.ts';
import { mockUser, serveMock, sessionHeaders } from '../../support/mock-dashboard.ts';

const DIRECT = [
  ['GET', 'history'],
  ['HEAD', 'history'],
  ['GET', 'stream'],
];

test.each(DIRECT)('%s /api/%s has the security headers and is not cached', async (method, path) => {
  const { url } = await serveMock(new MockCluster(), [mockUser('victor', 'viewer', 'secret')]);
  const session = await sessionHeaders(url, 'victor');
  const { status, headers, body } = await fetch(`${url}api/${path}`, { method, headers: session });
  await body?.cancel();
  expect(status).toBe(200);
  expect(Object.fromEntries(headers)).toMatchObject({
    'cache-control': 'no-store',
    'content-security-policy': expect.stringContaining("default-src 'none'") as string,
    'x-content-type-options': 'nosniff',
  });
});

test.each(DIRECT)('%s /api/%s needs a login', async (method, path) => {
  const { url } = await serveMock(new MockCluster(), [mockUser('alice', 'operator', 'secret')]);
  expect((await fetch(`${url}api/${path}`, { method })).status).toBe(401);
});
