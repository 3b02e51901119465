// The gate, HAProxy and nftables in a network namespace. The member is a mock outside it, and a plain relay stands in for PgBouncer.
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { connect, createServer } from 'node:net';
import { basename, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { namespacesMissing, Network } from '../../../lab/network/namespaces.ts';
import { haproxyConfig } from '../../../src/features/routing/haproxy/config.ts';
import { HaproxyDriver } from '../../../src/features/routing/haproxy/driver.ts';
import { routedMembers } from '../../../src/features/routing/members.ts';
import { machineMs, writePauseRecord } from '../../../src/features/routing/pgbouncer/pause-record.ts';
import { KORNAK } from '../../../src/local/cluster/product.ts';
import { findProgram } from '../../../src/local/process/launch.ts';
import { run, runChecked } from '../../../src/local/process/run.ts';
import { holdsWithin, until } from '../../../src/local/wait.ts';
import { member, view } from '../../support/core-builders.ts';
import { NEEDS_PROXIES } from '../../support/routing.ts';
import { DriverRig, listening } from './driver-rig.ts';

const WRITE = 5000;
const READ = 5001;
const POOL = 6432;
const OTHER = 5432;
const FLAGS = `--write-port ${WRITE} --read-port ${READ} --pool-port ${POOL}`.split(' ');

async function isRefused(host: string, port: number): Promise<boolean> {
  const socket = connect(port, host);
  return once(socket, 'connect')
    .then(
      () => false,
      ({ code }: NodeJS.ErrnoException) => code === 'ECONNREFUSED',
    )
    .finally(() => socket.destroy());
}

function cutRules(ports: readonly number[], verdict: string): string {
  return `table inet cut { chain out { type filter hook output priority 0; tcp dport { ${ports.join()} } ${verdict}; }; }`;
}

async function setUp() {
  const rig = new DriverRig();
  const path = (name: string): string => join(rig.dir, name);
  const network = await Network.createReachable(basename(rig.dir), 1);
  onTestFinished(() => network.remove());
  const [host = expect.unreachable()] = network.hosts;
  const outside = host.address.replace(/\d+$/, '254');
  const truth = { role: '/primary' };
  const api = createHttpServer(({ url }, response) =>
    response.writeHead(url?.split('?')[0] === truth.role ? 200 : 503).end(),
  );
  const apiPort = await listening(api, outside);
  const postgres = createServer((client) => client.on('error', () => undefined).pipe(client));
  const echo = await listening(postgres, outside);
  const a = member('a', { connUrl: `postgres://${outside}:${echo}/`, apiUrl: `http://${outside}:${apiPort}/` });
  rig.show([a]);
  const sockets = { socket: path('admin'), statusSocket: path('status') };
  const config = haproxyConfig({ scope: 'demo', members: routedMembers(view({ members: [a] })), ...sockets, user: '' });
  writeFileSync(path('haproxy'), config.replace('inter 2s', 'inter 500ms'));
  writeFileSync(
    path('relay'),
    `global\n maxconn 99\nlisten relay\n bind :${POOL},:${OTHER}\n server a ${outside}:${echo}\n`,
  );
  const startProxy = (name = 'haproxy') =>
    network.start(host, ['haproxy', '-db', '-f', path(name)], path(`${name}.log`));
  const log = (): string => readFileSync(path('gate.log'), 'utf8');
  const startGate = (socket = sockets.statusSocket, prefix: readonly string[] = []) =>
    network.start(
      host,
      [...prefix, ...KORNAK.agent('gate', '--socket', socket, ...FLAGS, '--pause-file', path('pause'))],
      path('gate.log'),
    );
  const refuses = (...wanted: readonly number[]) =>
    until(`exactly these ports refuse: ${wanted.join()}`, async () => {
      const ports = [WRITE, READ, POOL, OTHER];
      const refusals = await Promise.all(ports.map((port) => isRefused(host.address, port)));
      return ports.filter((_, index) => refusals[index]).join() === wanted.join();
    });
  const inside = (...command: readonly string[]) => runChecked([...host.enter, ...command]);
  startProxy('relay');
  const haproxy = startProxy();
  await refuses();
  return { rig, path, host, truth, postgres, echo, apiPort, haproxy, startProxy, startGate, log, refuses, inside };
}

describe.skipIf(NEEDS_PROXIES[0] || findProgram('nft') === undefined || namespacesMissing())('the gate', () => {
  test('closes only the ports without a route, and spares sessions and the loopback address', async () => {
    const { host, truth, startGate, refuses, inside, log } = await setUp();
    const session = connect(POOL, host.address).setEncoding('utf8');
    onTestFinished(() => void session.destroy());
    await once(session, 'connect');
    startGate();
    truth.role = '/replica';
    await refuses(WRITE, POOL);
    await until('it says why', () => log().includes('KN0471'));
    session.write('alive');
    expect(await once(session, 'data')).toEqual(['alive']);
    await inside('bash', '--norc', '-c', `: </dev/tcp/127.0.0.1/${POOL}`);
    await inside('nft', 'flush ruleset');
    await refuses(WRITE, POOL);
    truth.role = '/primary';
    await refuses();
  });

  test('closes all its ports while HAProxy is down or frozen', async () => {
    const { haproxy, startProxy, startGate, refuses } = await setUp();
    startGate();
    haproxy.signal('SIGKILL');
    await refuses(WRITE, READ, POOL);
    const next = startProxy();
    await refuses();
    next.signal('SIGSTOP');
    await refuses(WRITE, READ, POOL);
    next.signal('SIGCONT');
    await refuses();
  });

  test('leaves no port closed when it is killed or stopped', async () => {
    const { truth, startGate, refuses, inside } = await setUp();
    truth.role = '';
    for (const signal of ['SIGKILL', 'SIGTERM'] as const) {
      const gate = startGate();
      await refuses(WRITE, READ, POOL);
      gate.signal(signal);
      await gate.ended;
      await refuses();
    }
    expect(await inside('nft', 'list tables')).toBe('');
  });

  test('closes nothing until a planned pause has ended', async () => {
    const { path, truth, startGate, refuses, log } = await setUp();
    const pause = { id: '1', term: 1, pauseMs: 600_000, untilMs: machineMs() + 600_000, isOver: false };
    await writePauseRecord(path('pause'), pause);
    truth.role = '/replica';
    startGate();
    await until('it runs', () => log() !== '');
    expect(await holdsWithin(() => log().includes('KN0471'), 14_000)).toBe(false);
    await writePauseRecord(path('pause'), { ...pause, isOver: true });
    await refuses(WRITE, POOL);
  });

  test.each(['drop', 'reject with tcp reset'])(
    'closes although the router still sees the primary in etcd: %s',
    async (verdict) => {
      const { rig, path, postgres, echo, apiPort, startGate, refuses, inside, log } = await setUp();
      const driver = new HaproxyDriver({ socket: path('admin'), removeAfterMs: 0 }, rig.context);
      startGate();
      await until('both run', async () => (await driver.sync()).isReady === true && log() !== '');
      await inside('nft', cutRules([echo, apiPort], verdict));
      // The driver runs outside the namespace, so its own probe has to fail too.
      postgres.close();
      await until('it closes', async () => (await driver.sync()).isReady === false && log().includes('KN0471'));
      await refuses(WRITE, READ, POOL);
    },
  );

  test('keeps its route while only the agent refuses connections, as in an upgrade', async () => {
    const { rig, path, apiPort, inside } = await setUp();
    const driver = new HaproxyDriver({ socket: path('admin'), removeAfterMs: 0 }, rig.context);
    await inside('nft', cutRules([apiPort], 'reject with tcp reset'));
    expect(await holdsWithin(async () => (await driver.sync()).isReady !== true, 8_000)).toBe(false);
  });

  test('closes nothing with a wrong socket, and does not start without the privilege', async () => {
    const { path, startGate, refuses, log } = await setUp();
    startGate(path('wrong'));
    await until('it warns', () => log().includes('KN0473'));
    await refuses();
    const powerless = startGate(undefined, ['setpriv', '--bounding-set=-net_admin', '--inh-caps=-net_admin']);
    await powerless.ended;
    expect([powerless.exitCode, log()]).toEqual([1, expect.stringContaining('KN0472')]);
  });

  test.each([
    '--read-port 1',
    '--write-port 1;flush',
    '--write-port 65536',
    '--write-port 1 --pool-port 1',
    '--write-port 1 --pause-tolerance 31',
    'file',
  ])('refuses the arguments %s', async (args) => {
    const { code, stderr } = await run([
      'unshare',
      '--net',
      ...KORNAK.agent('gate', '--socket', 'none', ...args.split(' ')),
    ]);
    expect([code, stderr]).toEqual([2, expect.stringContaining('KN0470')]);
  });
});
