// The arm64 package under QEMU's user-mode emulation. PostgreSQL, etcd and the kernel are this machine's.
import { spawn } from 'node:child_process';
import { chmodSync, existsSync, mkdtempSync, readdirSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { cached, downloadScript } from '../../../lab/debian/cache.ts';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { LONG_LEASE, ownCluster, START_MS_MAX, startPair, startWriter } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';
import { hasPrograms } from './build-package.ts';

const PACKAGE = 'kornak_0.1.0_arm64.deb';
const QEMU = 'qemu-aarch64-static';
/** Debian's Node.js with its libraries, and its program in an archive with the official layout. */
const UNPACK_NODE = `: > status
${downloadScript('nodejs', '', '$PWD/status', 'arm64')}
for file in archives/*.deb; do dpkg-deb --extract "$file" result; done
ln -sT usr/lib result/lib
name=node-v$(dpkg-deb --field archives/nodejs_*.deb Version | cut -d+ -f1)-linux-arm64
install -D result/usr/bin/node "$name/bin/node"
cp result/usr/share/doc/nodejs/copyright "$name/LICENSE"
tar -cf result/node.tar "$name"`;
/** Stands in for systemd's socket. The agent can write to it only through its native module. */
const PRINT_DATAGRAMS = `import os, socket, sys
os.umask(0)
server = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
server.bind(sys.argv[1])
while True: print(server.recv(4096).decode(), flush=True)`;
const canRun = process.getuid?.() === 0 && hasPrograms(QEMU, 'python3');
const timeout = 600_000;

describe.skipIf(!canRun)('the arm64 package', { timeout }, () => {
  let dir: string;
  let home: string;
  let node: string;

  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), 'kornak-arm64-'));
    chmodSync(dir, 0o755);
    const system = await cached('arm64-node', UNPACK_NODE, { codename: 'forky' });
    const build = [process.execPath, join(PACKAGE_ROOT, 'scripts/package.mjs'), '--fast', '--version', '0.1.0'];
    await runChecked([...build, '--node', join(system, 'node.tar'), '--out', dir], { timeoutMs: timeout });
    await runChecked(['dpkg-deb', '--extract', join(dir, PACKAGE), dir]);
    home = join(dir, 'usr/lib/kornak');
    // The kernel is not set up to start arm64 programs, so the agent's children go through this wrapper too.
    node = join(dir, 'node');
    writeFileSync(`${node}.cjs`, `process.execPath = ${JSON.stringify(node)};`);
    const emulated = `${QEMU} -cpu neoverse-n1 -L ${system} ${home}/node/bin/kornak-node --require ${node}.cjs`;
    writeFileSync(node, `#!/bin/sh\nexec ${emulated} "$@"\n`, { mode: 0o755 });
  }, timeout);
  afterAll(() => rmSync(dir, { recursive: true }));

  test("has the archive's architecture, and only its native module", async () => {
    expect(await runChecked(['dpkg-deb', '-f', join(dir, PACKAGE), 'Architecture'])).toBe('arm64\n');
    expect(readdirSync(join(home, 'node_modules/@koromix'))).toEqual(['koffi-linux-arm64']);
  });

  test('fails over without losing a commit, tells systemd, and lets the old primary rejoin', async () => {
    const socket = join(dir, 'notify');
    const receiver = spawn('python3', ['-c', PRINT_DATAGRAMS, socket]);
    onTestFinished(() => void receiver.kill());
    let received = '';
    receiver.stdout.on('data', (data) => (received += String(data)));
    await until('the socket exists', () => existsSync(socket));
    const cluster = await ownCluster({
      members: ['a', 'b'],
      dcs: { kornak: LONG_LEASE, synchronous_mode: true },
      command:
        () =>
        (...args) => ['env', `NOTIFY_SOCKET=${socket}`, node, join(home, 'bin/kornak'), ...args],
    });
    const { leader, replica } = await startPair(cluster);
    await cluster.synchronous();
    expect(readlinkSync(`/proc/${await leader.guardPid()}/exe`)).toContain('qemu-aarch64');
    const writer = await startWriter(cluster);
    await writer.acknowledges();

    await leader.killNode();
    received = '';
    await until('the replica is the primary', async () => (await replica.api('/primary')).status === 200, START_MS_MAX);
    await writer.acknowledges();
    await writer.stop();
    expect(await writer.lost()).toEqual([]);
    await expect.poll(() => received, { timeout: 20_000 }).toMatch(/^STATUS=(primary|leader)/im);

    leader.start();
    expect(await cluster.streaming(1, START_MS_MAX)).toBe(replica);
    const list = await runChecked([node, join(home, 'bin/kornakctl'), '-c', replica.file, 'list', '--json']);
    expect(JSON.parse(list)).toContainEqual(expect.objectContaining({ Member: replica.name, Role: 'Leader' }));
  });
});
