// What HAProxy does with the sessions of a server that goes down. Its versions differ in this. No router runs.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test } from 'vitest';
import { BACKENDS, haproxyConfig } from '../../../src/features/routing/haproxy/config.ts';
import { runCommands } from '../../../src/features/routing/haproxy/runtime-socket.ts';
import { routedMembers } from '../../../src/features/routing/members.ts';
import { freePorts } from '../../../src/local/network/ports.ts';
import { until } from '../../../src/local/wait.ts';
import { member, view } from '../../support/core-builders.ts';
import { NEEDS_PROXIES } from '../../support/routing.ts';
import { DriverRig, listening } from './driver-rig.ts';

const ECHO_SERVER = `net.createServer({ allowHalfOpen: true }, (client) => client.pipe(client))
  .listen({ host: '127.0.0.1', port: Number(process.argv[1]), backlog: 1 }, () => console.log('listening'))`;

function send(port: number): Socket {
  const client = connect(port, '127.0.0.1').on('error', () => undefined);
  onTestFinished(() => void client.destroy());
  client.write('hello');
  return client;
}

async function setUp({ connectTimeout = '1h', checkInterval = '200ms' } = {}) {
  const rig = new DriverRig();
  const [port = 0, writePort = 0, readPort = 0, statsPort = 0] = await freePorts(4);
  const server = spawn(process.execPath, ['-e', ECHO_SERVER, String(port)]);
  onTestFinished(() => void server.kill('SIGKILL'));
  await once(server.stdout, 'data');
  const api = { status: 200 };
  const apiPort = await listening(createServer((_, response) => response.writeHead(api.status).end()));
  const urls = { connUrl: `postgres://127.0.0.1:${port}/`, apiUrl: `http://127.0.0.1:${apiPort}/` };
  const members = routedMembers(view({ members: [member('a', urls)] }));
  const socket = join(rig.dir, 'socket');
  const file = join(rig.dir, 'haproxy.cfg');
  const ports = { bind: '127.0.0.1', writePort, readPort, statsPort };
  const config = haproxyConfig({ scope: 'demo', members, ...ports, socket, user: '' });
  writeFileSync(
    file,
    config
      .replace('inter 2s', `inter ${checkInterval}`)
      .replaceAll(/timeout connect \S+/g, `timeout connect ${connectTimeout}`),
  );
  await rig.start({ name: 'haproxy', file, port: statsPort });

  /** Silences the server, and returns one established session and one that is still connecting. */
  const strand = async (proxyPort: number): Promise<readonly Socket[]> => {
    const established = send(proxyPort);
    await once(established, 'data');
    server.kill('SIGSTOP');
    // Once the queue of a stopped server is full, the kernel ignores further attempts, as a lost machine would.
    await Promise.any(Array.from({ length: 8 }, () => once(send(port), 'connect')));
    const connecting = send(proxyPort).resume();
    await until('HAProxy is connecting', async () =>
      (await text(connect(socket).end('show sess all\n'))).includes('state=CON'),
    );
    return [established, connecting];
  };
  return { api, socket, strand, writePort, readPort };
}

describe.skipIf(NEEDS_PROXIES[0])("HAProxy's sessions", () => {
  test.each(['a command', 'its checks'])('end when the primary goes down through %s', async (cause) => {
    const { api, socket, strand, writePort } = await setUp();
    const clients = await strand(writePort);
    if (cause === 'its checks') api.status = 503;
    else await runCommands(socket, [`set server ${BACKENDS.write}/a health down`]);
    await expect.poll(() => clients.map(({ closed }) => closed), { timeout: 8_000 }).toEqual([true, true]);
  });

  test('end when a replica goes down, at the latest with the connect timeout', async () => {
    const { api, strand, readPort } = await setUp({ connectTimeout: '2s' });
    const clients = await strand(readPort);
    api.status = 503;
    await expect.poll(() => clients.map(({ closed }) => closed), { timeout: 8_000 }).toEqual([true, true]);
  });

  test("carry a bulk transfer, and then the client's close", async () => {
    // The transfer keeps this process from answering the checks in time.
    const client = send((await setUp({ checkInterval: '1h' })).writePort);
    const data = 'x'.repeat(50_000_000);
    expect((await text(client.end(data))).length).toBe('hello'.length + data.length);
  });
});
