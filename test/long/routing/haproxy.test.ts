// The generated configuration and the driver on a real HAProxy. The members are mocks: a REST API, and a port that says its name.
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer as createHttpsServer } from 'node:https';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Member } from '../../../src/core/model/cluster.ts';
import { haproxyConfig } from '../../../src/features/routing/haproxy/config.ts';
import { HaproxyDriver } from '../../../src/features/routing/haproxy/driver.ts';
import { readWorker } from '../../../src/features/routing/haproxy/runtime-socket.ts';
import { routedMembers } from '../../../src/features/routing/members.ts';
import { freePorts } from '../../../src/local/network/ports.ts';
import { holdsWithin, until } from '../../../src/local/wait.ts';
import { member, view } from '../../support/core-builders.ts';
import { NEEDS_PROXIES } from '../../support/routing.ts';
import { asNobody, DriverRig, listening } from './driver-rig.ts';

function nameBehind(port: number, localAddress = '127.0.0.1'): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect({ port, host: '127.0.0.1', localAddress }).setEncoding('utf8');
    socket
      .on('data', resolve)
      .on('error', () => resolve(''))
      .on('close', () => resolve(''));
  });
}

async function setUp(edit = (text: string): string => text, site?: string) {
  const rig = new DriverRig();
  const { caFile, certFile, keyFile } = rig.certificates();
  const tls = { ca: readFileSync(caFile), cert: readFileSync(certFile), key: readFileSync(keyFile), requestCert: true };
  const socket = join(rig.dir, 'socket');
  const clientCertFile = join(rig.dir, 'client.pem');
  writeFileSync(clientCertFile, Buffer.concat([tls.cert, tls.key]));
  const truth = { primary: 'a', lagging: [] as string[], isSilent: false };
  const mock = async (name: string, host = '127.0.0.1'): Promise<Member> => {
    const api = createHttpsServer(tls, ({ url }, response) => {
      if (truth.isSilent) return;
      const isAsked =
        url === '/replica?lag=1024&stale=drain' || url === `/replica?lag=1024&site=${name}%27s+site&stale=drain`;
      const isReplica = truth.primary !== name && isAsked && !truth.lagging.includes(name);
      response.writeHead((url === '/primary' ? truth.primary === name : isReplica) ? 200 : 503).end();
    });
    const port = await listening(createServer((client) => client.on('error', () => undefined).end(name)));
    return member(name, { connUrl: `postgres://${host}:${port}/`, apiUrl: `https://${host}:${await listening(api)}/` });
  };
  const a = await mock('a');
  const b = await mock('b');
  const [writePort = 0, readPort = 0, statsPort = 0] = await freePorts(3);
  const members = routedMembers(view({ members: [a, b] }));
  const ports = { bind: '127.0.0.1', writePort, readPort, statsPort };
  const file = join(rig.dir, 'haproxy.cfg');
  writeFileSync(
    file,
    edit(
      haproxyConfig({
        scope: 'demo',
        members,
        ...ports,
        socket,
        caFile,
        clientCertFile,
        user: '',
        maxLagBytes: 1024,
        site,
      }),
    ),
  );
  const haproxy = await rig.start({ name: 'haproxy', file, port: statsPort });
  rig.show([a, b]);
  const driver = new HaproxyDriver({ socket, removeAfterMs: 0 }, rig.context);
  const reaches = (port: number, name: string) =>
    until(`port leads to ${name}`, async () => (await nameBehind(port)) === name);
  return { rig, truth, mock, a, b, haproxy, driver, reaches, ...ports };
}

const codeOf = (driver: HaproxyDriver) =>
  driver.sync().then(
    ({ problem }) => problem?.code,
    (error: { problem: { code: string } }) => error.problem.code,
  );

describe.skipIf(NEEDS_PROXIES[0])('HAProxy', () => {
  test('finds the primary without a router, and never sends a write to a replica that it has seen', async () => {
    const { truth, reaches, writePort, readPort, statsPort } = await setUp();
    const first = await Promise.all(Array.from({ length: 10 }, () => nameBehind(writePort)));
    expect(first).not.toContain('b');
    await Promise.all([reaches(writePort, 'a'), reaches(readPort, 'b')]);
    expect(await (await fetch(`http://127.0.0.1:${statsPort}/`)).text()).toContain('Statistics Report');
    Object.assign(truth, { primary: 'b', lagging: ['a'] });
    await reaches(writePort, 'b');
    await until('reads avoid the lagging replica', async () => {
      const names = await Promise.all(Array.from({ length: 6 }, () => nameBehind(readPort)));
      return names.every((name) => name === 'b');
    });
  });

  test('sends reads to its own site, then to other replicas, then to the primary', async () => {
    const { rig, truth, mock, a, b, driver, readPort } = await setUp(undefined, "c's site");
    rig.show([a, b, await mock('c')]);
    for (const name of ['c', 'b', 'a']) {
      await until(`reads go to ${name}`, async () => (await driver.sync()).readsFrom?.join() === name);
      const names = await Promise.all(Array.from({ length: 6 }, () => nameBehind(readPort)));
      expect(new Set(names)).toEqual(new Set([name]));
      truth.lagging.push(name);
    }
  });

  test("sends one machine's reads and cancel requests to one replica, and spreads the machines, also to an added one", async () => {
    const { rig, mock, a, b, driver, readPort } = await setUp();
    rig.show([a, b, await mock('c')]);
    await until('both replicas get reads', async () => (await driver.sync()).readsFrom?.join() === 'b,c');
    const reached: string[] = [];
    for (let machine = 1; machine <= 20; machine += 1) {
      const names = await Promise.all(Array.from({ length: 4 }, () => nameBehind(readPort, `127.0.1.${machine}`)));
      reached.push([...new Set(names)].join());
    }
    expect(new Set(reached)).toEqual(new Set(['b', 'c']));
  });

  test('switches with one sync, before any check has run', async () => {
    const { rig, a, b, driver, writePort, reaches } = await setUp((text) =>
      text.replace(/inter 2s downinter 500ms/, 'inter 1h'),
    );
    await reaches(writePort, 'a');
    await driver.sync();
    rig.isCurrent = false;
    rig.show([b, a]);
    expect(await driver.sync()).toMatchObject({ writesTo: 'a', isReady: false });
    rig.isCurrent = true;
    expect(await driver.sync()).toMatchObject({ writesTo: 'b', isReady: true });
    expect(await nameBehind(writePort)).toBe('b');
  });

  test.each(['etcd stops answering', 'it has answered 503'])('keeps a silent primary until %s', async (end) => {
    const { rig, truth, driver, reaches, writePort } = await setUp((text) =>
      text.replace('inter 2s', 'inter 500ms').replace('timeout check 2s', 'timeout check 500ms'),
    );
    const isDown = async () => (await driver.sync()).writesTo === undefined;
    await reaches(writePort, 'a');
    truth.isSilent = true;
    expect(await holdsWithin(isDown, 7_000)).toBe(false);
    if (end === 'etcd stops answering') rig.answersReads = false;
    else {
      Object.assign(truth, { isSilent: false, primary: '' });
      await until('it has', async () => (await readWorker(join(rig.dir, 'socket'))).servers[0]?.lastCheck === 'denied');
      truth.isSilent = true;
    }
    expect(await holdsWithin(isDown, 10_000)).toBe(true);
  });

  test('learns of added, moved and removed members without a reload, and again after a restart', async () => {
    const { rig, truth, mock, a, b, haproxy, driver, reaches, writePort } = await setUp();
    const c = await mock('c d', 'localhost');
    rig.show([a, b, c]);
    await until('it gets reads', async () => (await driver.sync()).readsFrom?.join() === 'b,c d');
    // Its checks use TLS like the others, so HAProxy finds it without the router.
    truth.primary = 'c d';
    await reaches(writePort, 'c d');

    const moved = await mock('c d');
    rig.show([moved, b]);
    const servers = async () =>
      (await readWorker(join(rig.dir, 'socket'))).servers.filter(({ backend }) => backend === 'primary');
    await until('a is removed', async () => (await codeOf(driver)) === undefined && (await servers()).length === 2);
    const [wanted] = routedMembers(view({ members: [moved] }));
    expect(await servers()).toMatchObject([
      { name: 'b' },
      { address: wanted?.postgres, checkAddress: { port: wanted?.api.port } },
    ]);

    const { pid } = await driver.sync();
    await haproxy.kill();
    expect(await codeOf(driver)).toBe('KN0440');
    await haproxy.start();
    await until('it is up to date', async () => (await driver.sync()).writesTo === 'c d');
    expect((await driver.sync()).pid).not.toBeOneOf([pid, undefined]);
  });

  test.each([
    [
      'a name that did not resolve at the start',
      /server a 127\.0\.0\.1(\S+)/g,
      'server a later.invalid$1 init-addr none',
    ],
    ['only another port for the check', /(server a .* port) \d+/g, '$1 1'],
  ])('corrects a server with %s', async (_, from, to) => {
    const { driver, reaches, writePort, truth } = await setUp((text) => text.replaceAll(from, to));
    expect(await codeOf(driver)).toBeOneOf([undefined, 'KN0444']);
    await reaches(writePort, 'a');
    truth.primary = 'b';
    await reaches(writePort, 'b');
  });

  test('replaces a server if HAProxy refuses to change its check, as 3.4 does', async () => {
    const { rig, reaches, writePort } = await setUp((text) => text.replaceAll(/(server a .* port) \d+/g, '$1 1'));
    const socket = join(rig.dir, 'strict');
    const strict = createServer((client) =>
      client.once('data', (line) => {
        if (line.includes('check-addr')) {
          client.end('Invalid port\n');
          return;
        }
        const upstream = connect(join(rig.dir, 'socket'));
        upstream.on('error', () => client.destroy()).pipe(client.on('error', () => undefined));
        upstream.write(line);
      }),
    ).listen(socket);
    onTestFinished(() => void strict.close());
    const driver = new HaproxyDriver({ socket, removeAfterMs: 0 }, rig.context);
    await until('it writes to a', async () => (await driver.sync()).writesTo === 'a');
    await reaches(writePort, 'a');
    expect((await readWorker(socket)).servers.map(({ checkAddress }) => checkAddress.port)).not.toContain(1);
  });

  test.runIf(process.getuid?.() === 0)('a socket without permission is reported', async () => {
    const { driver } = await setUp();
    expect(await asNobody(() => codeOf(driver))).toBe('KN0441');
  });

  test.each([
    ['level admin', 'level operator', 'KN0441'],
    ['stats socket /', '#', 'KN0440'],
    [/(?<!\/)primary\b/g, 'other', 'KN0442'],
    [/server a \S+/, '$& disabled', 'KN0444'],
  ])('replacing %s with %s is reported as %s', async (from, to, code) => {
    const { driver } = await setUp((text) => text.replace(from, to));
    await until(`it reports ${code}`, async () => (await codeOf(driver)) === code, 5_000);
  });
});
