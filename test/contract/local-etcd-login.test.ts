import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { peerSocketDir } from '../../src/demo/peer-sockets.ts';
import { EtcdCluster, loopbackEtcdAddresses } from '../../src/local/etcd/etcd-cluster.ts';
import { freePorts } from '../../src/local/network/ports.ts';
import { PACKAGE_ROOT } from '../../src/local/paths.ts';
import { launch } from '../../src/local/process/launch.ts';
import { run } from '../../src/local/process/run.ts';
import { until } from '../../src/local/wait.ts';

const PASSWORD = 'a-generated-password';
const LOGIN = ['--user', `root:${PASSWORD}`];
const etcdctl = (endpoint: string, ...args: string[]) => run(['etcdctl', '--endpoints', endpoint, ...args]);

function temporaryDir(): string {
  const dir = mkdtempSync(join(tmpdir(), 'kornak-etcd-login-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}

async function expectClosed(endpoint: string): Promise<void> {
  expect(await etcdctl(endpoint, 'get', 'key')).toMatchObject({ code: 1, stdout: '' });
  expect(await etcdctl(endpoint, 'put', 'key', 'changed')).toMatchObject({ code: 1 });
  expect(await etcdctl(endpoint, ...LOGIN, 'get', 'key')).toMatchObject({ stdout: 'key\nkept\n' });
}

test("the demo's etcd needs its password, also with data from a run without one, and after a restart", async () => {
  const dir = temporaryDir();
  const addresses = await loopbackEtcdAddresses(3);
  const open = new EtcdCluster(dir, addresses);
  onTestFinished(() => open.stop());
  await open.heal();
  await etcdctl(open.endpoints.join(','), 'put', 'key', 'kept');
  await open.stop();
  const closed = new EtcdCluster(dir, addresses, { password: PASSWORD, socketDir: peerSocketDir(dir) });
  onTestFinished(() => closed.stop());
  for (let start = 0; start < 2; start += 1) {
    await closed.heal();
    for (const endpoint of closed.endpoints) await expectClosed(endpoint);
    await closed.stop();
  }
}, 90_000);

test("a new demo's etcd has no peer ports, also after a restart", async () => {
  const dir = temporaryDir();
  const addresses = await loopbackEtcdAddresses(3);
  for (let start = 0; start < 2; start += 1) {
    const etcd = new EtcdCluster(dir, addresses, { password: PASSWORD, socketDir: peerSocketDir(dir) });
    onTestFinished(() => etcd.stop());
    await etcd.heal();
    for (const { peer } of addresses)
      await expect(fetch(`http://127.0.0.1:${peer}/members`)).rejects.toThrow('fetch failed');
    await etcd.stop();
  }
}, 90_000);

test("the compose file's etcd needs its password from the first request on, and after a restart", async () => {
  const dir = temporaryDir();
  const [inner, outer, peer] = await freePorts(3);
  const endpoint = `http://127.0.0.1:${outer}`;
  writeFileSync(join(dir, 'etcd.password'), `${PASSWORD}\n`);
  const script = readFileSync(join(PACKAGE_ROOT, 'packaging/container/entrypoint'), 'utf8')
    .replace('/etc/kornak/secrets', dir)
    .replaceAll('/tmp/errors', join(dir, 'errors'))
    .replace(':2379', `:${inner}`);
  const env = {
    ETCD_DATA_DIR: join(dir, 'data'),
    ETCD_LISTEN_CLIENT_URLS: endpoint,
    ETCD_ADVERTISE_CLIENT_URLS: endpoint,
    ETCD_LISTEN_PEER_URLS: `http://127.0.0.1:${peer}`,
  };
  const logFile = join(dir, 'log');
  for (let start = 0; start < 2; start += 1) {
    const command = ['bash', '-c', script, 'entrypoint', 'etcd-with-login'];
    const etcd = launch({ command, env, logFile, orphanSignal: 'KILL' });
    onTestFinished(() => etcd.signal('SIGKILL'));
    await until('etcd serves', async () => (await fetch(`${endpoint}/health`)).ok);
    if (start === 0) await etcdctl(endpoint, ...LOGIN, 'put', 'key', 'kept');
    await expectClosed(endpoint);
    etcd.signal('SIGTERM');
    await etcd.ended;
  }
  expect(readFileSync(logFile, 'utf8')).not.toContain(PASSWORD);
}, 90_000);
