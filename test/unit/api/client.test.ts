import { createServer, type RequestListener } from 'node:http';
import { createServer as createTcpServer } from 'node:net';
import { afterEach, expect, test, vi } from 'vitest';
import { apiClient, withPath } from '../../../src/api/client.ts';
import { Redacted } from '../../../src/core/model/redacted.ts';

const closing: (() => void)[] = [];

afterEach(() => {
  for (const close of closing.splice(0)) close();
});

function serving(listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  closing.push(() => {
    server.close();
    server.closeAllConnections();
  });
  return new Promise((resolve) => {
    server.listen(0, '127.0.0.1', () => {
      const bound = server.address();
      resolve(typeof bound === 'object' && bound !== null ? `http://127.0.0.1:${bound.port}/patroni` : '');
    });
  });
}

test('a call sends body, length and credentials, and returns the response', async () => {
  const url = await serving((request, response) => {
    let body = '';
    request.on('data', (chunk: Buffer) => {
      body += chunk.toString();
    });
    request.on('end', () => {
      response.writeHead(202);
      response.end(`${request.method} ${request.url} ${request.headers.authorization} ${body}`);
    });
  });
  const call = apiClient({ authentication: { username: 'a', password: new Redacted('b') } });
  const reply = await call({
    method: 'POST',
    url: withPath(url, '/switchover') ?? '',
    body: { leader: 'x', no: undefined },
    budgetMs: 5_000,
  });
  expect(reply).toEqual({
    kind: 'answered',
    status: 202,
    body: `POST /switchover Basic ${btoa('a:b')} {"leader":"x"}`,
  });
});

test('timeouts, refused connections, broken responses and invalid URLs are returned as values', async () => {
  const call = apiClient({});
  const silent = await serving(() => undefined);
  expect(await call({ method: 'GET', url: silent, budgetMs: 50 })).toMatchObject({ kind: 'late' });
  const broken = await serving((_, response) => {
    response.writeHead(200, { 'Content-Length': '10' });
    response.write('x');
    setImmediate(() => response.destroy());
  });
  expect(await call({ method: 'GET', url: broken, budgetMs: 5_000 })).toMatchObject({ kind: 'unreachable' });
  const cut = await serving((request) => request.socket.destroy());
  expect(await call({ method: 'GET', url: cut, budgetMs: 5_000 })).toMatchObject({ isUnsent: false });
  expect(await call({ method: 'GET', url: 'http://127.0.0.1:1/', budgetMs: 5_000 })).toMatchObject({
    kind: 'unreachable',
    isUnsent: true,
  });
  expect(await call({ method: 'GET', url: 'nonsense', budgetMs: 5_000 })).toMatchObject({ kind: 'unreachable' });
  expect(withPath('nonsense', '/x')).toBeUndefined();
});

test('connecting has a shorter timeout than the request', async () => {
  const mute = createTcpServer();
  closing.push(() => mute.close());
  await new Promise<void>((resolve) => {
    mute.listen(0, '127.0.0.1', resolve);
  });
  const bound = mute.address();
  const port = typeof bound === 'object' && bound !== null ? bound.port : 0;
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  try {
    const reply = apiClient({})({ method: 'POST', url: `https://127.0.0.1:${port}/restart`, budgetMs: 600_000 });
    vi.advanceTimersByTime(5_000);
    expect(await reply).toEqual({ kind: 'unreachable', why: 'no connection within 5 seconds', isUnsent: true });
  } finally {
    vi.useRealTimers();
  }
});

test.each(['ftp://a/patroni', 'foo:bar', 'file:///etc/passwd', 'http://[::1', 'a b', ''])(
  'the invalid URL %j from etcd counts as unreachable',
  async (url) => {
    expect(withPath(url, '/failsafe')).toBeUndefined();
    expect(await apiClient({})({ method: 'GET', url, budgetMs: 1_000 })).toMatchObject({ kind: 'unreachable' });
  },
);

test('unreadable certificates are reported, not thrown', async () => {
  const call = apiClient({ caFile: '/nowhere/ca.pem' });
  const reply = await call({ method: 'GET', url: 'https://127.0.0.1:1/', budgetMs: 1_000 });
  expect(reply).toMatchObject({ kind: 'unreachable', why: expect.stringContaining('/nowhere/ca.pem') as unknown });
});
