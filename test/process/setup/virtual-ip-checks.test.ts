// keepalived's two checks, against a real HAProxy whose members are stubs.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { createServer, type Server } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { haproxyConfig } from '../../../src/features/routing/haproxy/config.ts';
import { freePorts } from '../../../src/local/network/ports.ts';
import { findProgram, launch } from '../../../src/local/process/launch.ts';
import { run } from '../../../src/local/process/run.ts';
import { shellFile } from '../../../src/system/shell-file.ts';
import { scratchDirectory } from '../../support/restores.ts';

const HOST = '127.0.0.1';
const PEER = '127.0.0.2';

async function serve(server: Server, port: number, host = HOST): Promise<Server> {
  await once(server.listen(port, host), 'listening');
  onTestFinished(() => void server.close());
  return server;
}

/** Answers a request for encryption with `answer`. */
function postgresStub(answer: string): Server {
  return createServer((socket) => socket.on('error', () => undefined).once('data', () => socket.end(answer)));
}

/** `statuses` are the members' answers to HAProxy's checks. A member with 0 is down. */
async function proxyHost(statuses: readonly number[]) {
  const dir = scratchDirectory();
  const [writePort = 0, readPort = 0, statsPort = 0, poolPort = 0, ...apiPorts] = await freePorts(4 + statuses.length);
  for (const [at, port] of apiPorts.entries()) {
    const status = statuses[at] ?? 0;
    if (status > 0)
      await serve(
        createHttpServer((_, response) => response.writeHead(status).end()),
        port,
      );
  }
  const members = apiPorts.map((port) => ({
    name: `m${port}`,
    postgres: { host: HOST, port },
    api: { host: HOST, port, isTls: false },
  }));
  const options = {
    scope: 'shop',
    members,
    bind: HOST,
    writePort,
    readPort,
    statsPort,
    socket: `${dir}/socket`,
    user: '',
  };
  writeFileSync(`${dir}/haproxy.cfg`, haproxyConfig(options));
  const haproxy = launch({ command: ['haproxy', '-db', '-f', `${dir}/haproxy.cfg`], orphanSignal: 'KILL' });
  onTestFinished(() => haproxy.signal('SIGKILL'));
  const pool = await serve(postgresStub('N'), poolPort);
  const page = () =>
    fetch(`http://${HOST}:${statsPort}/;csv`).then(
      (response) => response.text(),
      () => 'INI',
    );
  await expect.poll(page, { timeout: 10_000 }).not.toContain('INI');
  const ports = { WRITE_PORT: writePort, READ_PORT: readPort, POOL_PORT: poolPort, STATS_PORT: statsPort };
  const script = shellFile('setup/render/virtual-ip.sh', { ...ports, PEERS: PEER, PEERS_NEEDED: 1, BUSY_SECONDS: 2 });
  const passed = async (env = {}): Promise<readonly string[]> => {
    const checks = ['check', 'connected'];
    const results = await Promise.all(
      checks.map((it) => run(['/bin/bash', '--norc', '-c', script, 'bash', it], { env })),
    );
    return checks.filter((_, at) => results[at]?.code === 0);
  };
  return { haproxy, pool, writePort, passed };
}

const withHaproxy = test.skipIf(findProgram('haproxy') === undefined);

withHaproxy.for([
  ['one primary', [503, 200, 0], ['check', 'connected']],
  ['two primaries', [200, 200, 503], ['connected']],
  ['only replicas', [503, 503, 503], ['connected']],
  ['no primary, and a member that it cannot reach', [503, 503, 0], []],
] as const)('a host with %s needs no other program to know', async ([, statuses, expected]) => {
  expect(await (await proxyHost(statuses)).passed({ PATH: '/nonexistent' })).toEqual(expected);
});

withHaproxy.for([
  ['has none either', '', ['connected']],
  ['has one', 'N', []],
] as const)('a host without a primary asks its peer, which %s', async ([, answer, expected]) => {
  const { passed, writePort } = await proxyHost([503, 0]);
  expect(await passed()).toEqual([]);
  await serve(postgresStub(answer), writePort, PEER);
  await expect.poll(passed, { timeout: 10_000 }).toEqual(expected);
});

withHaproxy('a host has no route while a proxy is frozen or gone', async () => {
  const { haproxy, pool, passed, writePort } = await proxyHost([200, 503]);
  haproxy.signal('SIGSTOP');
  expect(await passed()).toEqual([]);
  haproxy.signal('SIGCONT');
  pool.close();
  expect(await passed()).toEqual(['connected']);
  haproxy.signal('SIGKILL');
  await haproxy.ended;
  expect(await passed()).toEqual([]);
  await serve(postgresStub(''), writePort, PEER);
  await expect.poll(passed, { timeout: 10_000 }).toEqual(['connected']);
});
