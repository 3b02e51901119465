// A local proxy and two proxy hosts in network namespaces. The members are mocks, and a relay stands in for PgBouncer.
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer as createHttpServer } from 'node:http';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Workspace } from '../../../lab/cluster/workspace.ts';
import { type NamespaceHost, namespacesMissing, Network } from '../../../lab/network/namespaces.ts';
import { httpStatus, startHaproxy } from '../../../lab/proxy/host-haproxy.ts';
import { WAYS_IN } from '../../../src/client/connect/haproxy-text.ts';
import { localProxyConfig } from '../../../src/client/connect/local-proxy.ts';
import { refusalRules, removalRules } from '../../../src/features/routing/gate/rules.ts';
import { haproxyConfig } from '../../../src/features/routing/haproxy/config.ts';
import { readWorker } from '../../../src/features/routing/haproxy/runtime-socket.ts';
import { findProgram } from '../../../src/local/process/launch.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { until, withTimeout } from '../../../src/local/wait.ts';
import { endpointsOf } from '../../../src/setup/render/endpoints-file.ts';
import { PATHS } from '../../../src/setup/render/layout.ts';
import { gateFiles } from '../../../src/setup/render/proxy-files.ts';
import { NEEDS_PROXIES } from '../../support/routing.ts';
import { blueprintOf, decode } from '../../unit/setup/fixtures.ts';
import { listening } from './driver-rig.ts';

const WRITE = 5000;
const POOL = 6432;
const CLIENTS = 50;
const ANSWER_MS = 5_000;
/** After this long, the local proxy takes a host's answers as evidence against another host. */
const STEADY_MS = 2_500;

/** The mock answers every message with the address of the proxy host that delivered it. */
async function via(session: Socket): Promise<string> {
  session.write('?');
  return String(await withTimeout(once(session, 'data'), ANSWER_MS));
}

async function mockMember(host: string, name: string, role: { isPrimary: boolean }) {
  const seen = { connections: 0 };
  const postgres = createServer((client) => {
    seen.connections += 1;
    client.on('error', () => undefined).on('data', () => client.write(String(client.remoteAddress)));
  });
  const api = createHttpServer(({ url }, response) =>
    response.writeHead(role.isPrimary && url?.startsWith('/primary') ? 200 : 503).end(),
  );
  return {
    name,
    role,
    seen,
    postgres: { host, port: await listening(postgres, host) },
    api: { host, port: await listening(api, host), isTls: false },
  };
}

interface Options {
  readonly ownAddress?: string | undefined;
  /** The proxy host that has the member. */
  readonly primaryOn?: string;
  readonly preferred?: readonly string[];
  /** Further lines of the cluster file. */
  readonly more?: string;
  /** The local proxy's file, for proxy hosts at 10.0.0.11 and 10.0.0.12. By default, this version writes it. */
  readonly printed?: string;
  /** Adds a member that fails every check until a test promotes it. */
  readonly hasSuccessor?: boolean;
}

async function setUp({ ownAddress, primaryOn, preferred, more = '', printed, hasSuccessor }: Options = {}) {
  const workspace = await Workspace.create(false);
  onTestFinished(() => workspace.remove());
  const network = await Network.createReachable(workspace.name, 3);
  const [a, b, app] = network.hosts as [NamespaceHost, NamespaceHost, NamespaceHost];
  const member = await mockMember(a.address.replace(/\d+$/, '254'), 'member', { isPrimary: true });
  const successor = await mockMember(member.api.host, 'successor', { isPrimary: false });
  const spec = decode(
    `cluster: shop\nnodes: {a: ${a.address}, b: ${b.address}, c: ${app.address}}\nproxy: {hosts: [a, b]}\n${more}`,
  );
  const startHost = async (host: NamespaceHost, name: string) => {
    const path = join(workspace.dir, host.address);
    if (ownAddress !== undefined) await runChecked([...host.enter, 'ip', 'addr', 'add', ownAddress, 'dev', 'lo']);
    const relay = `global\nmaxconn 99\nlisten pool\nbind [::]:${POOL}\nserver haproxy 127.0.0.1:${WRITE}`;
    const timeouts = ['client', 'server', 'connect'].map((kind) => `timeout ${kind} 1h`);
    const pool = await startHaproxy(host, [relay, ...timeouts].join('\n'), `${path}-pool`);
    const health = { ...spec.proxy, address: ownAddress ?? host.address, member: name };
    const options = {
      scope: 'shop',
      members: [{ ...member, name: primaryOn ?? member.name }, ...(hasSuccessor ? [successor] : [])],
      socket: `${path}.sock`,
      bind: ownAddress && '::',
      health,
    };
    return {
      pool,
      haproxy: await startHaproxy(host, haproxyConfig({ ...options, maxConnections: CLIENTS }), path),
      socket: options.socket,
    };
  };
  const reports = (wanted: string, { address } = a) =>
    until(
      `the health URLs answer ${wanted}`,
      async () => {
        const statuses = await Promise.all(WAYS_IN.map((way) => httpStatus(app, `http://${address}:5002/${way}`)));
        return statuses.join(' ') === wanted;
      },
      10_000,
    );
  const [onA] = await Promise.all([startHost(a, 'a'), startHost(b, 'b')]);
  for (const host of [a, b]) await reports('200 200 200', host);

  const config =
    printed?.replaceAll('10.0.0.11', a.address).replaceAll('10.0.0.12', b.address) ??
    localProxyConfig(endpointsOf({ spec }), { hosts: preferred });
  const local = config.replaceAll('bind 127.0.0.1', `bind ${app.address}`);
  await startHaproxy(app, local, join(workspace.dir, 'local'));
  const open = (port: number, { address } = app): Socket => {
    const session = connect(port, address).on('error', () => undefined);
    onTestFinished(() => void session.destroy());
    return session.resume();
  };
  const leadsTo = ({ address }: NamespaceHost, port = WRITE) =>
    until(
      `new connections go to ${address}`,
      async () => {
        const session = open(port);
        return (await withTimeout(via(session), 500).finally(() => session.destroy())) === address;
      },
      15_000,
    );
  await leadsTo((preferred?.[0] ?? primaryOn) === 'b' ? b : a);
  const nft = (rules: string) => runChecked([...a.enter, 'nft', rules]);
  return { network, a, b, app, member, successor, spec, onA, reports, open, leadsTo, nft };
}

describe.skipIf(NEEDS_PROXIES[0] || findProgram('nft') === undefined || namespacesMissing())(
  'with mock members',
  () => {
    test.each([undefined, 'fd00::1'])(
      'health URLs follow the ports, and spare PostgreSQL (address %s)',
      async (own) => {
        const { a, app, member, onA, reports, nft } = await setUp({ ownAddress: own });
        const before = member.seen.connections;
        await nft(refusalRules('gate', [WRITE, POOL], 60));
        await reports('503 200 503');
        onA.pool.signal('SIGKILL');
        await nft(removalRules('gate'));
        await reports('200 200 503');
        expect(await httpStatus(app, `http://${a.address}:5002/`)).toBe(404);
        expect(member.seen.connections).toBe(before);
      },
    );

    test('a full HAProxy keeps its sessions and its health URLs, and reports its usage', async () => {
      const { a, onA, reports, open } = await setUp();
      const first = open(WRITE);
      await via(first);
      const others = Array.from({ length: 300 }, (_, index) => open(WRITE + (index % 2), a));
      await until(
        'the surplus is disconnected',
        () => others.filter(({ closed }) => !closed).length < CLIENTS,
        ANSWER_MS,
      );
      await reports('200 200 200');
      expect(await via(first)).toBe(a.address);
      expect((await readWorker(onA.socket)).usage).toEqual({ clientLimit: CLIENTS, clientsUsedPercent: 100 });
    });

    test('a host that stops reports that first, and keeps its sessions', async () => {
      const { a, b, spec, reports, open, leadsTo } = await setUp();
      const files = gateFiles(spec.hosts[0] ?? expect.unreachable(), blueprintOf(spec));
      const script = files.find(({ path }) => path === PATHS.drainScript)?.content;
      const drain = (verb: string, state = 'running') =>
        runChecked([
          ...a.enter,
          'bash',
          '--norc',
          '-c',
          `systemctl() { echo ${state}; }; sleep() { :; }; MAINPID=1\n${script}`,
          'drain',
          verb,
        ]);
      const session = open(WRITE);
      await via(session);
      await drain('begin');
      await reports('200 200 503');
      await drain('begin', 'stopping');
      await reports('503 503 503');
      await leadsTo(b);
      await leadsTo(b, POOL);
      const direct = connect(WRITE, a.address);
      expect([await via(session), await via(direct), await via(open(POOL))]).toEqual([a.address, a.address, b.address]);
      direct.destroy();
      await drain('end');
      await leadsTo(a);
      await sleep(2_000);
      expect(await via(open(POOL))).toBe(b.address);
    });

    test('the local proxy ends the sessions of a silent host, also those that are sending or connecting', async () => {
      const { network, a, b, open } = await setUp();
      const sessions = [open(WRITE), open(5001), open(POOL)];
      expect(await Promise.all(sessions.map(via))).toEqual(sessions.map(() => a.address));
      await network.setCable(a, false);
      sessions[0]?.write(Buffer.alloc(32 * 2 ** 20));
      const late: Socket[] = [];
      while (late.length < 25) {
        late.push(open(WRITE));
        late.at(-1)?.write('?');
        await sleep(40);
      }
      // HAProxy 2.6 only half-closes the session that is blocked in a write.
      await until(
        'the sessions have ended',
        () => sessions.every((each) => each.closed || each.readableEnded),
        ANSWER_MS,
      );
      await until(
        'no new client waits',
        () => late.every(({ closed, bytesRead }) => closed || bytesRead > 0),
        ANSWER_MS,
      );
      expect(await via(open(POOL))).toBe(b.address);
    });

    test("the local proxy prefers the primary's host, but not for reads or over a host that was named", async () => {
      const { a, b, open } = await setUp({ primaryOn: 'b' });
      expect([await via(open(POOL)), await via(open(5001))]).toEqual([b.address, a.address]);
      const named = await setUp({ primaryOn: 'b', preferred: ['a'] });
      expect(await via(named.open(POOL))).toBe(named.a.address);
    });

    test('the local proxy keeps sessions and logins while all hosts are silent, even if theirs returns last', async () => {
      const { network, a, b, open } = await setUp();
      const session = open(WRITE);
      await via(session);
      await sleep(STEADY_MS);
      await Promise.all([a, b].map((host) => network.setCable(host, false)));
      const login = open(WRITE);
      await sleep(1_500);
      await network.setCable(b, true);
      await sleep(500);
      await network.setCable(a, true);
      expect(await via(login)).toBeOneOf([a.address, b.address]);
      await sleep(STEADY_MS);
      expect(await via(session)).toBe(a.address);
    });

    test('the local proxy sits out a tolerated pause of one host, but not a longer one', async () => {
      const { network, a, b, open, leadsTo } = await setUp({ more: 'pause_tolerance: 3s' });
      const session = open(WRITE);
      await via(session);
      await network.setCable(a, false);
      await Promise.all([sleep(3_000), leadsTo(b)]);
      await network.setCable(a, true);
      expect(await via(session)).toBe(a.address);
      await network.setCable(a, false);
      await until('the session has ended', () => session.closed, 15_000);
      await network.setCable(a, true);
      await leadsTo(a);
    });

    test.each(['0.5.0', '0.6.0'])(
      'the file of release %s routes, avoids a closed port, and follows a failover',
      async (version) => {
        const printed = await readFile(
          new URL(`../../fixtures/release-${version}/local-proxy.cfg`, import.meta.url),
          'utf8',
        );
        const { network, a, b, member, successor, reports, open, leadsTo, nft } = await setUp({
          printed,
          primaryOn: 'a',
          hasSuccessor: true,
        });
        const ports = [WRITE, 5001, POOL];
        const sessions = ports.map((port) => open(port));
        expect(await Promise.all(sessions.map(via))).toEqual(ports.map(() => a.address));

        await nft(refusalRules('gate', [WRITE], 60));
        await reports('503 200 200');
        expect(await via(open(WRITE))).toBe(b.address);
        expect(await Promise.all(sessions.map(via))).toEqual(ports.map(() => a.address));
        await nft(removalRules('gate'));
        await leadsTo(a);

        await network.setCable(a, false);
        await until('the sessions have ended', () => sessions.every(({ closed }) => closed), ANSWER_MS);
        const moved = ports.map((port) => open(port));
        expect(await Promise.all(moved.map(via))).toEqual(ports.map(() => b.address));

        member.role.isPrimary = false;
        await until('the former primary has lost its writer', () => moved[0]?.closed, 15_000);
        const before = successor.seen.connections;
        const login = open(WRITE);
        // The proxy host holds the login for longer than the file's own four attempts of 300 ms.
        await sleep(1_500);
        successor.role.isPrimary = true;
        expect([await via(login), successor.seen.connections]).toEqual([b.address, before + 1]);

        await network.setCable(a, true);
        await leadsTo(a);
      },
    );

    test('the local proxy keeps sessions through a short outage, a closed port and a frozen HAProxy', async () => {
      const { a, b, onA, open, leadsTo, nft } = await setUp();
      const session = open(WRITE);
      await via(session);
      await sleep(STEADY_MS);
      await nft(`table inet outage { set ports { type inet_service; timeout 350ms; elements = { 5002 }; }
      chain input { type filter hook input priority 0; tcp dport @ports drop; }; }`);
      await nft(refusalRules('gate', [WRITE], 60));
      expect(await via(open(WRITE))).toBe(b.address);
      await nft(removalRules('gate'));
      onA.haproxy.signal('SIGSTOP');
      await leadsTo(b);
      onA.haproxy.signal('SIGCONT');
      expect(await via(session)).toBe(a.address);
    });
  },
);
