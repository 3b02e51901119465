// What a neighbor in the network and an unprivileged local account get from every port and route of each kind of default cluster.
import { chmod, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { InstalledCluster, installedMissing } from '../../../lab/installed/cluster.ts';
import { type NamespaceHost, namespacesMissing, Network } from '../../../lab/network/namespaces.ts';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { until } from '../../../src/local/wait.ts';
import { type AccessTable, DASHBOARD_ROUTES, REST_ROUTES } from '../../support/access-table.ts';
import { type Protocol, type Reception, Stranger } from './stranger.ts';

/** A port, what it speaks, and what the neighbor and the local account get. A port with routes has those too. */
type Row = readonly [port: number, protocol: Protocol, neighbor: Reception, local: Reception, routes?: AccessTable];

interface Target {
  readonly address: string;
  readonly neighbor: Stranger;
  readonly local: Stranger;
  /** The files have no restapi.authentication. */
  readonly hasDerivedLogin?: boolean;
}

const KORNAK = [process.execPath, join(PACKAGE_ROOT, 'bin/kornak')];
const KORNAKCTL = [process.execPath, join(PACKAGE_ROOT, 'bin/kornakctl')];
const SOCKETS = '/var/run/postgresql';
const DEMO_PROXIES = [25_000, 25_001, 26_432];
const LONG = { timeout: 400_000 };
const WITHIN_MS = 180_000;

const page = (scheme: string, path: string): Protocol => ({ scheme, path });
const etcd = (scheme: string): Protocol => ({ scheme, path: '/v3/kv/range', body: '{"key":"Lw=="}' });
const rest = (scheme: string): Protocol => page(scheme, '/kornak/config');
const strangerOn = ({ enter }: NamespaceHost): Stranger => new Stranger((script) => [...enter, 'sh', '-c', script]);

async function expectTable({ address, neighbor, local, hasDerivedLogin }: Target, rows: readonly Row[]): Promise<void> {
  expect.soft(await local.listeningPorts()).toEqual(rows.map(([port]) => port).toSorted((a, b) => a - b));
  for (const [port, protocol, fromNeighbor, fromLocal, routes] of rows) {
    // A local account can try both addresses.
    const onLoopback = await local.reception('127.0.0.1', port, protocol);
    const [localHost, localGets] =
      onLoopback === 'nothing' ? [address, await local.reception(address, port, protocol)] : ['127.0.0.1', onLoopback];
    const got = { port, neighbor: await neighbor.reception(address, port, protocol), local: localGets };
    expect.soft(got).toEqual({ port, neighbor: fromNeighbor, local: fromLocal });
    if (routes === undefined || protocol === 'postgres') continue;
    const origin = (host: string): string => `${protocol.scheme}://${host}:${port}`;
    expect.soft(await local.receptions(origin(localHost), routes)).toEqual(stated(routes, hasDerivedLogin === true));
    if (got.neighbor !== 'nothing')
      expect.soft(await neighbor.receptions(origin(address), routes)).toEqual(stated(routes, false));
  }
}

function stated(routes: AccessTable, isHostAdmitted: boolean): Record<string, Reception> {
  const receptions = { anyone: 'open', login: 'login', hosts: isHostAdmitted ? 'open' : 'login' } as const;
  return Object.fromEntries(Object.entries(routes).map(([route, access]) => [route, receptions[access]]));
}

async function ownNetwork(addresses: readonly string[]): Promise<{ readonly network: Network; readonly dir: string }> {
  const dir = await mkdtemp(join(tmpdir(), 'kornak-strangers-'));
  await chmod(dir, 0o755);
  const network = await Network.create(`ks${process.pid}`, addresses);
  onTestFinished(async () => {
    await network.remove();
    await rm(dir, { recursive: true, force: true });
  });
  return { network, dir };
}

test.skipIf(namespacesMissing())("a cluster from the Patroni guide's file", LONG, async () => {
  const { network, dir } = await ownNetwork(['10.20.0.9', '10.20.0.10', '10.20.0.11']);
  const [outside, first, second] = network.hosts as [NamespaceHost, NamespaceHost, NamespaceHost];
  const url = 'http://10.20.0.10:2379';
  const urls = ['--listen-client-urls', url, '--advertise-client-urls', url];
  network.start(first, ['etcd', '--data-dir', join(dir, 'etcd'), ...urls], join(dir, 'etcd.log'));
  const guide = await readFile(join(PACKAGE_ROOT, 'test/fixtures/guide/patroni.yml'), 'utf8');
  for (const [index, host] of [first, second].entries()) {
    const own = (name: string): string => join(dir, `${name}-${index}`);
    const mounts = { [own('data')]: '/var/lib/postgresql', [own('sockets')]: SOCKETS };
    for (const path of Object.entries(mounts).flat()) await mkdir(path, { recursive: true });
    await runChecked(['chown', 'postgres:', ...Object.keys(mounts)]);
    const text = guide
      .replace('patroni-1', `patroni-${index + 1}`)
      .replaceAll('address: 10.20.0.10', `address: ${host.address}`);
    await writeFile(own('file'), text, { mode: 0o600 });
    network.start(host, [...KORNAK, own('file')], own('log'), mounts);
  }
  const ctl = (...args: string[]) => network.run(first, [...KORNAKCTL, '-c', join(dir, 'file-0'), ...args]);
  await until('the cluster is created', async () => (await ctl('bootstrap', 'saleor-cluster')).code === 0, WITHIN_MS);
  await until('the replica streams', async () => (await ctl('list')).stdout.includes('streaming'), WITHIN_MS);

  const local = strangerOn(first);
  await expectTable({ address: first.address, neighbor: strangerOn(outside), local, hasDerivedLogin: true }, [
    // The guide starts etcd without a login. Kornak cannot close it, so doctor reports it.
    [2379, etcd('http'), 'open', 'open'],
    [2380, page('http', '/members'), 'nothing', 'open'],
    [5432, 'postgres', 'login', 'login'],
    [8008, rest('http'), 'login', 'login', REST_ROUTES],
  ]);
  expect.soft(await local.reception(join(dir, 'sockets-0'), 5432, 'postgres')).toBe('login');
  const { stdout } = await ctl('doctor', '--json');
  expect(stdout).toContain('"etcd-open"');
  expect(stdout).not.toMatch(/"api-(admits-hosts|unauthenticated)"/);
});

test.skipIf(installedMissing())('a cluster from setup render', LONG, async () => {
  // As in the guide. The lab asks the REST API from that address.
  const cluster = await InstalledCluster.create('firewall: { admins: [10.0.0.5] }');
  onTestFinished(() => cluster.remove());
  const node = await cluster.primary();
  const local = new Stranger((script) => node.commandLine(script));
  // The neighbor is in the nodes' network, which is the default of allowed_clients.
  await expectTable({ address: node.address, neighbor: strangerOn(cluster.otherApp), local }, [
    [2379, etcd('https'), 'nothing', 'login'],
    [2380, page('https', '/members'), 'nothing', 'login'],
    [5000, 'postgres', 'login', 'login'],
    [5001, 'postgres', 'login', 'login'],
    [5002, page('http', '/write'), 'open', 'open'],
    [5432, 'postgres', 'login', 'login'],
    [6432, 'postgres', 'login', 'login'],
    // HAProxy's statistics, which are read-only.
    [7000, page('http', '/'), 'nothing', 'open'],
    [8008, rest('https'), 'nothing', 'login', REST_ROUTES],
  ]);
  expect(await local.reception(SOCKETS, 5432, 'postgres')).toBe('login');
});

test.skipIf(installedMissing())('the demo', LONG, async () => {
  const { network, dir } = await ownNetwork(['10.20.0.9', '10.20.0.10']);
  const [outside, host] = network.hosts as [NamespaceHost, NamespaceHost];
  const log = join(dir, 'demo.log');
  network.start(host, [...KORNAK, 'demo', '--dir', join(dir, 'demo'), '--script', 'wait 400; quit'], log);
  const printed = async () => /dashboard: http:\S+:(\d+)/.exec(await readFile(log, 'utf8'))?.[1];
  const dashboard = Number(await until('the demo has a dashboard', printed, WITHIN_MS));
  const local = strangerOn(host);
  for (const port of DEMO_PROXIES)
    await until(
      'the proxy leads to a server',
      async () => (await local.reception('127.0.0.1', port, 'postgres')) !== 'nothing',
    );
  await expectTable({ address: host.address, neighbor: strangerOn(outside), local }, [
    // It only reserves the demo's block of ports.
    [22_300, page('http', '/'), 'nothing', 'nothing'],
    ...[0, 1, 2].flatMap((index): Row[] => [
      [22_379 + index, etcd('http'), 'nothing', 'login'],
      [25_432 + index, 'postgres', 'nothing', 'login'],
      [28_008 + index, rest('http'), 'nothing', 'login', REST_ROUTES],
    ]),
    ...DEMO_PROXIES.map((port): Row => [port, 'postgres', 'nothing', 'login']),
    // HAProxy's statistics.
    [25_002, page('http', '/'), 'nothing', 'open'],
    [dashboard, page('http', '/api/session'), 'nothing', 'login', DASHBOARD_ROUTES],
  ]);
});
