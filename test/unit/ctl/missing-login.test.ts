import { once } from 'node:events';
import { createServer } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { loadCtlConfig } from '../../../src/client/ctl-config.ts';
import { realSession } from '../../../src/ctl/real-session.ts';
import { refusedExit } from '../../../src/ctl/session.ts';

test.each([
  ['KN4105', 1],
  ['KN4104', 0],
])('a command that a member refuses with %s exits with %d', async (code, exitCode) => {
  const server = createServer((_, response) => response.writeHead(401, { 'x-kornak-error-code': code }).end());
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${server.address().port}`;
  const config = await loadCtlConfig({ dcsUrl: `etcd3://${address}`, isInsecure: false }, {}, () => {});
  const session = await realSession(config, undefined, false);
  await session.callApi({ method: 'PATCH', url: `http://${address}/config`, budgetMs: 30_000 });
  expect(refusedExit(session)).toBe(exitCode);
});
