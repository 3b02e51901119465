// Logins that arrive during a failover, on a real HAProxy. The members are mocks that answer with their names.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test } from 'vitest';
import { haproxyConfig } from '../../../src/features/routing/haproxy/config.ts';
import { HaproxyDriver } from '../../../src/features/routing/haproxy/driver.ts';
import { WAIT_SERVER } from '../../../src/features/routing/haproxy/login-wait.ts';
import { readWorker, runCommands } from '../../../src/features/routing/haproxy/runtime-socket.ts';
import { routedMembers } from '../../../src/features/routing/members.ts';
import { freePorts } from '../../../src/local/network/ports.ts';
import { holdsWithin, until } from '../../../src/local/wait.ts';
import { member, view } from '../../support/core-builders.ts';
import { NEEDS_PROXIES } from '../../support/routing.ts';
import { DriverRig, listening } from './driver-rig.ts';

const CLIENTS = 40;

async function mockMember(name: string, status: number) {
  const received: string[] = [];
  const postgres = createServer((client) => {
    client.on('error', () => undefined);
    client.on('data', (data) => {
      received.push(String(data));
      if (String(data) === 'crash') client.resetAndDestroy();
      else client.write(name);
    });
  });
  const api = createHttpServer((_, response) => response.writeHead(status).end());
  const connUrl = `postgres://127.0.0.1:${await listening(postgres)}/`;
  return { ...member(name, { connUrl, apiUrl: `http://127.0.0.1:${await listening(api)}/` }), postgres, received };
}

/** After the first checks, only the driver changes the servers. */
async function setUp() {
  const rig = new DriverRig();
  const a = await mockMember('a', 200);
  const b = await mockMember('b', 503);
  const [writePort = 0, readPort = 0, statsPort = 0] = await freePorts(3);
  const socket = join(rig.dir, 'socket');
  const file = join(rig.dir, 'haproxy.cfg');
  const place = { bind: '127.0.0.1', writePort, readPort, statsPort, socket, user: '' };
  const members = routedMembers(view({ members: [a, b] }));
  const config = haproxyConfig({ scope: 'demo', members, ...place, hasRouter: true, maxConnections: CLIENTS });
  writeFileSync(file, config.replace('inter 2s', 'inter 1h'));
  await rig.start({ name: 'haproxy', file, port: statsPort });
  await until('the checks have run', async () => !(await text(connect(socket).end('show stat\n'))).includes('INI'));
  const driver = new HaproxyDriver({ socket, removeAfterMs: 60_000 }, rig.context);
  rig.show([a, b]);
  await driver.sync();
  const send = (message = 'login'): Socket => {
    const client = connect(writePort, '127.0.0.1').on('error', () => undefined);
    onTestFinished(() => void client.destroy());
    client.write(message);
    return client.resume();
  };
  return { rig, a, b, driver, socket, send };
}

async function expectWaiting(clients: readonly Socket[]): Promise<void> {
  expect(await holdsWithin(() => clients.some(({ closed, bytesRead }) => closed || bytesRead > 0), 600)).toBe(false);
}

const served = (clients: readonly Socket[]) =>
  until('every client is served', () => clients.every(({ bytesRead }) => bytesRead > 0), 10_000);

describe.skipIf(NEEDS_PROXIES[0])('a login', () => {
  test('waits for the new primary, whether it came before or after the old one was marked as down', async () => {
    const { rig, a, b, driver, send } = await setUp();
    const session = send();
    await once(session, 'data');
    a.postgres.close();
    const early = send('early');
    await expectWaiting([early]);
    rig.show([{ ...b, data: { ...b.data, state: 'starting' } }, a], 11);
    await until(
      'the old session has ended',
      async () => (await driver.sync()).writesTo === undefined && session.closed,
    );
    const late = send('late');
    await expectWaiting([early, late]);
    rig.show([b, a], 11);
    await driver.sync();
    await served([early, late]);
    expect(b.received.toSorted()).toEqual(['early', 'late']);
  });

  test('leaves the old primary before its sessions are ended', async () => {
    const { rig, a, b, driver, socket } = await setUp();
    const former = async () => (await readWorker(socket)).servers.find(({ name }) => name === 'a');
    rig.show([b, a], 11);
    expect(await driver.sync()).toMatchObject({ writesTo: 'b', isReady: true });
    expect(await former()).toMatchObject({ isUp: true, isDraining: true });
    await expect.poll(() => driver.sync().then(former), { timeout: 5_000 }).toMatchObject({ isUp: false });
  });

  test('waits while the leader is starting, also after an older router has run', async () => {
    const { rig, a, b, driver, socket, send } = await setUp();
    await runCommands(socket, [`set server primary/${WAIT_SERVER} health down`]);
    rig.show([{ ...a, data: { ...a.data, state: 'starting' } }, b]);
    await driver.sync();
    const client = send();
    await expectWaiting([client]);
    rig.show([a, b]);
    expect(await driver.sync()).toMatchObject({ writesTo: 'a', isReady: true });
    await served([client]);
  });

  test.for(['cancelled', 'completed'])(
    'waits for a planned stop that is then %s, while sessions continue',
    async (end) => {
      const { rig, a, b, driver, send } = await setUp();
      const session = send('session');
      await once(session, 'data');
      rig.show([{ ...a, data: { ...a.data, state: 'stopping' } }, b]);
      rig.keys = [
        {
          key: 'holds/1',
          revision: 1,
          value: { version: 1, id: '1', term: 10, pauseMs: 30_000, includesLogins: true },
        },
      ];
      expect(await driver.sync()).toMatchObject({ holdsLoginsFor: '1' });
      const client = send();
      await expectWaiting([client]);
      session.write('commit');
      await once(session, 'data');
      if (end === 'cancelled') rig.keys = [];
      else rig.show([b, a], 11);
      await driver.sync();
      await served([client]);
      expect((end === 'cancelled' ? a : b).received).toContain('login');
    },
  );

  test('is closed if too many wait, or if no primary comes', async () => {
    const { socket, send } = await setUp();
    await runCommands(socket, ['set server primary/a health down']);
    const clients = Array.from({ length: CLIENTS / 2 }, () => send());
    await expectWaiting(clients);
    const surplus = send();
    await until('the surplus is closed', () => surplus.closed);
    await expectWaiting(clients);
    await until('all are closed', () => clients.every(({ closed }) => closed), 20_000);
    await runCommands(socket, ['set server primary/a health up']);
    await served(Array.from({ length: CLIENTS - 1 }, () => send()));
  });

  test('is not repeated once a server has received its data', async () => {
    const { a, b, send } = await setUp();
    const client = send('crash');
    await until('it is closed', () => client.closed);
    expect([a.received, b.received]).toEqual([['crash'], []]);
  });
});
