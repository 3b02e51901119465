import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { buildPackage, hasPrograms } from './build-package.ts';

const timeout = 900_000;
const canRun = process.getuid?.() === 0 && hasPrograms('lintian', 'systemd-analyze', 'micromamba', 'apt-get');
/** The script's changes to these directories go to an overlay in a private mount namespace. */
const OVERLAYS = `set -e; cd "$1"; mount -t tmpfs none layers
for dir in usr etc var/lib var/log var/cache; do
  mkdir -p layers/$dir/upper layers/$dir/work
  mount -t overlay none -o lowerdir=/$dir,upperdir=layers/$dir/upper,workdir=layers/$dir/work /$dir
done
mount -t tmpfs none /run; export DEBIAN_FRONTEND=noninteractive`;

let dir: string;

async function inSandbox(script: string): Promise<readonly string[]> {
  const args = ['--mount', 'bash', '-c', `${OVERLAYS}\n${script}`, 'bash', dir];
  return (await promisify(execFile)('unshare', args, { timeout })).stdout.trim().split('\n');
}

describe.skipIf(!canRun)('the Debian package', { timeout }, () => {
  beforeAll(async () => {
    dir = await mkdtemp(join(tmpdir(), 'kornak-package-'));
    await mkdir(join(dir, 'layers'));
    await buildPackage(dir, '0.1.0');
    await promisify(execFile)('apt-get', ['download', 'patroni'], { cwd: dir });
  }, timeout);
  afterAll(() => rm(dir, { recursive: true, force: true }));

  test('has no lintian errors', async () => {
    const lines = await inSandbox('lintian --fail-on none kornak_*.deb');
    expect(lines.filter((line) => line.startsWith('E:'))).toEqual([]);
  });

  test('installs valid units, and programs that run on their own Node.js', async () => {
    const lines = await inSandbox(`dpkg -i kornak_*.deb >&2
      systemd-analyze verify --recursive-errors=no --man=no /lib/systemd/system/kornak{.service,-router.service,-gate.service,-routing.target}
      PATH=/nowhere /usr/bin/kornak --version
      /usr/lib/kornak/node/bin/kornak-node -p 'process.versions.node.split(".")[0]'
      dpkg-deb -c kornak_*.deb | grep -cE 'man1/kornak(ctl)?.1.gz|completions/_?kornakctl|kornakctl.fish'`);
    expect(lines).toEqual([expect.stringMatching(/^kornak \d/), '24', '5']);
  });

  test("provides Patroni's names only while Patroni is absent", async () => {
    const lines = await inSandbox(`
      owners() { echo "$(readlink /usr/bin/patronictl || echo patroni) $(readlink /lib/systemd/system/patroni.service || echo patroni)"; }
      dpkg --force-depends -i patroni_*.deb kornak_*.deb >&2; owners
      dpkg --purge patroni >&2; owners
      dpkg --force-depends -i patroni_*.deb >&2; owners
      dpkg --purge kornak >&2; owners; dpkg --verify patroni | grep -cE 'patronictl$|patroni.service' || true`);
    expect(lines).toEqual([
      'patroni patroni',
      '../lib/kornak/bin/patronictl kornak.service',
      'patroni patroni',
      'patroni patroni',
      '0',
    ]);
  });
});
